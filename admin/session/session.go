// Package session keeps people signed in to the console, and makes their sign-in links.
//
// Sessions and links are stored as tokens of their own kinds, so they are valid on every node. Each has an
// [Owner], which is the token that it stands for. Single sign-on has its own sessions; see package sso.
//
// # Invariants
//
//   - N1. A session has no rights of its own. It has those of its owner, and ends with it.
//   - N2. A link is deleted from the replicated state before its session is created, so it works once.
//   - N3. Using and ending a session need no leader. Creating one does.
//   - N4. Sessions and links are in neither the history nor the list of tokens, and a restore omits them.
package session

import (
	"context"
	"errors"
	"slices"
	"time"

	"turnout/api"
	"turnout/internal/ratelimit"
	"turnout/internal/retry"
	"turnout/raftstore"
)

const (
	// IdleLifetime is how long a session lasts after its last use.
	IdleLifetime = 30 * 24 * time.Hour
	// LinkLifetime is how long a sign-in link can be used.
	LinkLifetime = 15 * time.Minute
	// maxPerOwner limits the sessions of one owner, and likewise its links.
	maxPerOwner = 50

	// An owner may create creationBurst sessions and links at once, and then one in each creationInterval. Each is
	// a write, and all nodes remember for a month that it has ended.
	creationBurst    = 200
	creationInterval = 5 * time.Minute

	sweepInterval = 2 * time.Second
)

// ErrUsed is returned for a link that has been used.
var ErrUsed = errors.New("the sign-in link has been used")

// Store is the subset of [raftstore.Store] that a [Service] uses.
type Store interface {
	Tokens() []raftstore.Token
	TokenByID(id string) (raftstore.Token, bool)
	CreateToken(ctx context.Context, t raftstore.Token) (uint64, error)
	DeleteToken(ctx context.Context, id string) (uint64, error)
}

// Times maps IDs to times, and is shared by all nodes. The methods are documented in gossip.Map.
type Times interface {
	Set(id string, t time.Time) (added bool)
	Get(id string) (t time.Time, ok bool)
	Sync(ctx context.Context) (missing []string)
	Flush(ctx context.Context)
}

// A Service manages the sessions of a cluster. All exported fields are required. It is safe for concurrent use.
type Service struct {
	NodeID   string
	Store    Store
	IsLeader func() bool
	// AdminTokens returns the SHA-256 hashes of this node's admin tokens.
	AdminTokens func() [][32]byte
	Used        Times // when each session was last used
	Ended       Times // the sessions that have been ended, until they would have expired
	Now         func() time.Time

	creations ratelimit.Limiter[Owner] // counted by the leader
}

// A Session is a signed-in browser, or a sign-in link that hasn't been used yet.
type Session struct {
	ID                string
	Owner             Owner
	IsLink            bool
	Device            string
	Created, LastUsed time.Time
	Expires           time.Time
}

func (s *Service) describe(t raftstore.Token) Session {
	v := Session{ID: t.ID, Owner: Owner(t.Name), IsLink: t.Scopes[0] == raftstore.ScopeSignInLink, Device: t.Note, Created: t.CreatedAt, LastUsed: t.CreatedAt}
	if used, ok := s.Used.Get(t.ID); ok && used.After(v.LastUsed) {
		v.LastUsed = used
	}
	v.Expires = t.ExpiresAt
	if !v.IsLink {
		v.Expires = v.LastUsed.Add(IdleLifetime)
	}
	return v
}

// all returns the stored sessions and links, valid or not, with the most recently used first.
func (s *Service) all() (list []Session) {
	for _, t := range s.Store.Tokens() {
		if t.IsSession() {
			list = append(list, s.describe(t))
		}
	}
	slices.SortStableFunc(list, func(a, b Session) int { return b.LastUsed.Compare(a.LastUsed) })
	return list
}

func (s *Service) ended(v Session) bool {
	_, ended := s.Ended.Get(v.ID)
	return ended || s.revoked(v.Owner)
}

func (s *Service) valid(v Session) bool { return !s.ended(v) && s.Now().Before(v.Expires) }

// Valid reports whether the session with the given ID can still be used.
func (s *Service) Valid(id string) bool {
	t, ok := s.Store.TokenByID(id)
	return ok && t.IsSession() && s.valid(s.describe(t))
}

// Open returns the session or link that has the given secret, if it is valid, and records its use.
func (s *Service) Open(ctx context.Context, secret string) (v Session, ok bool) {
	t, ok := api.FindSession(s.Store, secret)
	if !ok {
		return v, false
	}
	if v = s.describe(t); !v.IsLink && !s.Now().Before(v.Expires) {
		s.Used.Sync(ctx) // It may have been used on other nodes while this one was down.
		v = s.describe(t)
	}
	if !s.valid(v) {
		return Session{}, false
	}
	s.Used.Set(v.ID, s.Now())
	return v, true
}

// List returns the valid sessions and links of the person who is owner, with the most recently used first.
func (s *Service) List(owner Owner) []Session {
	return slices.DeleteFunc(s.all(), func(v Session) bool { return !v.Owner.samePerson(owner) || !s.valid(v) })
}

// End ends sessions or links on all nodes that can be reached, and on the others once they can.
func (s *Service) End(ctx context.Context, ids ...string) {
	for _, id := range ids {
		s.Ended.Set(id, s.Now().Add(IdleLifetime+24*time.Hour))
	}
	s.Ended.Flush(ctx)
}

// NewLink returns the secret of a new sign-in link, and the index of its write. It must be called on the leader.
func (s *Service) NewLink(owner Owner) (secret string, expires time.Time, index uint64, err error) {
	if err := s.countCreation(owner); err != nil {
		return "", time.Time{}, 0, err
	}
	expires = s.Now().Add(LinkLifetime).UTC().Truncate(time.Second)
	secret, index, err = s.create(owner, raftstore.ScopeSignInLink, "", expires)
	return secret, expires, index, err
}

// Start returns the secret of a new session, and the index of its write. If link is not empty, it is the ID of the
// link that the session replaces, and the error may be [ErrUsed]. Start must be called on the leader.
func (s *Service) Start(owner Owner, link, userAgent string) (secret string, index uint64, err error) {
	if err := s.countCreation(owner); err != nil {
		return "", 0, err
	}
	if link != "" {
		if err := s.delete(link); errors.Is(err, raftstore.ErrNotFound) {
			return "", 0, ErrUsed
		} else if err != nil {
			return "", 0, err
		}
	}
	return s.create(owner, raftstore.ScopeSession, describeDevice(userAgent), time.Time{})
}

// countCreation returns a problem if owner has created too many sessions and links lately.
func (s *Service) countCreation(owner Owner) error {
	wait := s.creations.Take(owner, creationInterval, creationBurst*creationInterval, s.Now())
	if wait == 0 {
		return nil
	}
	return api.NewProblem(api.KindTooManyRequests, "a token can start %d sessions and sign-in links at once, and then one every %.0f minutes",
		creationBurst, creationInterval.Minutes()).Retry(wait)
}

// create stores a session or link. It first deletes those that expired long ago, and the owner's oldest ones if there
// are too many.
func (s *Service) create(owner Owner, scope, device string, expires time.Time) (secret string, index uint64, err error) {
	own := 0
	for _, v := range s.all() {
		same := v.Owner == owner && v.IsLink == (scope == raftstore.ScopeSignInLink)
		if same {
			own++
		}
		if same && own >= maxPerOwner || s.Now().Sub(v.Expires) > IdleLifetime {
			if err := s.delete(v.ID); err != nil && !errors.Is(err, raftstore.ErrNotFound) {
				return "", 0, err
			}
		}
	}
	t, secret := api.NewToken()
	t.Name = string(owner)
	t.Scopes = []string{scope}
	t.Note = device
	t.ExpiresAt = expires
	// The context of a request has an author, which would put the write into the history. Writes have their own timeout.
	index, err = s.Store.CreateToken(context.Background(), t)
	return secret, index, err
}

func (s *Service) delete(id string) error {
	_, err := s.Store.DeleteToken(context.Background(), id)
	return err
}

// Run tells the other nodes about the sessions of admin tokens that this node no longer has, and deletes ended
// sessions while this node is the leader. It returns when ctx is done.
func (s *Service) Run(ctx context.Context) error {
	for retry.Sleep(ctx, sweepInterval) {
		for _, v := range s.all() {
			if _, announced := s.Ended.Get(v.ID); !announced && s.replaced(v.Owner) {
				s.End(ctx, v.ID)
			}
			if s.ended(v) && s.IsLeader() {
				_, _ = s.Store.DeleteToken(ctx, v.ID) // The next sweep tries again.
			}
		}
	}
	return nil
}
