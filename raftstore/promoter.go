package raftstore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// reconcileEvery is how often the leader looks after the members.
	reconcileEvery = time.Second

	// promoteLag is how many entries a replica may be behind to count as caught up: what
	// a majority that needs its vote would wait for.
	promoteLag = 250

	// promoteAfter is how often in a row it must have caught up, so that it keeps pace
	// and did not only get a quiet moment.
	promoteAfter = 4

	// pairAfter is how often in a row a cluster must have had two voters to be told: one
	// that grows to three has two on the way.
	pairAfter = 60
)

// reconcileMembers does what the leader has to do for the members: it announces itself,
// and makes voters of the replicas that are to be some. Nothing else about members
// happens by itself. It ends with stop.
func (s *Store) reconcileMembers(stop <-chan struct{}) {
	p := &promoter{s: s}
	every := time.NewTicker(s.options.reconcileEvery)
	defer every.Stop()
	for {
		if s.raft.State() == raft.Leader {
			p.reconcile()
		} else {
			p.ready, p.pairs = nil, 0
		}
		select {
		case <-stop:
			return
		case <-every.C:
		}
	}
}

// A promoter belongs to the goroutine of reconcileMembers.
type promoter struct {
	s     *Store
	ready map[string]int // by node: how often in a row it had caught up
	said  string         // the last warning, which is not repeated
	pairs int            // how often in a row there were two voters and none to come
}

func (p *promoter) reconcile() {
	err := p.introduce()
	members := p.s.Members()
	if p.staysPair(members) {
		p.s.logger.Warn("the cluster has two voters: if either fails, writes stop; add a third")
	}
	for _, m := range members {
		if m.Role == Replica && m.Wanted == Voter {
			if promote := p.promote(m); promote != nil {
				err = errors.Join(err, fmt.Errorf("node %q is not a voter yet: %w", m.ID, promote))
			}
		}
	}
	p.warn(err)
}

// staysPair says once that the cluster has stopped at two voters.
func (p *promoter) staysPair(members []Member) bool {
	voters := 0
	for _, m := range members {
		if m.Role == Voter || m.Wanted == Voter {
			voters++
		}
	}
	if voters != 2 {
		p.pairs = 0
		return false
	}
	p.pairs++
	return p.pairs == pairAfter
}

// warn logs an error once, until there is another. To lose leadership is no error.
func (p *promoter) warn(err error) {
	if err == nil || errors.Is(err, ErrNoLeader) || errors.Is(err, ErrClosed) {
		p.said = ""
		return
	}
	if err.Error() != p.said {
		p.said = err.Error()
		p.s.logger.Warn("reconcile members", "error", err)
	}
}

// introduce tells the others what this leader is, if it is not alone.
func (p *promoter) introduce() error {
	s := p.s
	ctx, cancel := context.WithTimeout(s.ctx, writeTimeout)
	defer cancel()
	self, member := s.Member(s.options.NodeID)
	if !member {
		return nil
	}
	if s.options.Key == [32]byte{} && len(s.servers()) == 1 {
		return nil
	}
	_, err := s.announce(ctx, announce{id: self.ID, key: s.options.Key, version: s.options.Version, level: CommandLevel})
	return err
}

// promote makes a voter of m if it has caught up for long enough.
func (p *promoter) promote(m Member) error {
	s := p.s
	ctx, cancel := context.WithTimeout(s.ctx, writeTimeout)
	defer cancel()
	if s.options.Progress == nil {
		return errors.New("this node cannot tell whether it has caught up")
	}
	here := s.applied.Load()
	there, err := s.options.Progress(ctx, m)
	if p.ready == nil {
		p.ready = map[string]int{}
	}
	if err != nil || there+promoteLag <= here {
		p.ready[m.ID] = 0
		return err
	}
	if p.ready[m.ID]++; p.ready[m.ID] < promoteAfter {
		return nil
	}
	if err := s.options.BeforePromote(ctx, m); err != nil {
		return fmt.Errorf("prepare it: %w", err)
	}
	_, err = s.change(ctx, "promote", m.ID, func(c *configuration) (reconfiguration, error) {
		at, member := c.server(m.ID)
		switch {
		case !member || at.Suffrage == raft.Voter || s.control.Load().register.nodes[m.ID].wanted != Voter:
			return nil, nil // decided otherwise meanwhile
		case c.voters() >= maxVoters:
			return nil, ErrTooManyVoters
		}
		return func(prev uint64) raft.IndexFuture {
			return s.raft.AddVoter(at.ID, at.Address, prev, enqueueTimeout)
		}, nil
	})
	if err == nil {
		s.logger.Info("a replica has caught up and is a voter now", "node", m.ID)
	}
	return err
}
