//go:build slow

package raftstore

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"math/rand/v2"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"turnout/raftstore/link"
	"turnout/raftstore/state/bans"
	"turnout/raftstore/state/datasets"
	"turnout/raftstore/state/history"
	"turnout/raftstore/state/limits"
	"turnout/raftstore/state/limits/leases"
	"turnout/raftstore/state/targets"
)

var recordingName = flag.String("record", "", "save the logs of TestScenario in testdata/logs under this `name`")

// TestScenario uses every kind of command that this version proposes, restores the backup in a second
// cluster and carries on there. It checks that replaying each log gives the state of its cluster.
//
// After adding a kind, add it to the scenario, and record the logs:
//
//	go test -tags slow ./raftstore -run '^TestScenario$' -record unreleased
//
// At a release, rename the files after its commit, and never change them again.
func TestScenario(t *testing.T) {
	first := newScenario(t, time.Date(2026, 9, 28, 6, 0, 0, 0, time.UTC))
	first.links()
	first.members()
	first.operations()
	first.salesBeforeTheLedger()
	first.partnersAndStores()
	first.repeatedPostbacks()
	first.salesAndOrders(200)
	first.laterOperations()
	check(first.s.UseLevel(first.ctx, levelAccounts))
	first.accounts()
	first.salesAndOrders(100)
	first.imports()
	first.erasure()
	saved := backup(t, first.s)
	second := newScenario(t, first.now())
	second.clicks, second.orders = first.clicks, first.orders
	first.expiry()
	first.finish("")

	check(second.s.UseLevel(second.ctx, levelAccounts))
	must(second.s.Restore(second.ctx, bytes.NewReader(saved)))
	second.salesAndOrders(60)
	second.finish("-restored")
}

// A scenario drives a store whose clock it controls.
type scenario struct {
	t     *testing.T
	s     *Store
	ctx   context.Context // has an author
	rnd   *rand.Rand
	clock atomic.Int64
	salesScenario
}

func newScenario(t *testing.T, start time.Time) *scenario {
	c := &scenario{t: t, rnd: rand.New(rand.NewPCG(uint64(start.Unix()), 1))}
	c.clock.Store(start.UnixMicro())
	o := testOptions(t, t.TempDir())
	o.Now, o.noSecrets = c.now, false
	c.s = open(t, o)
	c.ctx = WithAuthor(t.Context(), history.Author{Name: "ann", Address: "192.0.2.1", How: history.Console})
	must(c.s.propose(c.ctx, enableHistory{}))
	return c
}

func (c *scenario) now() time.Time { return time.UnixMicro(c.clock.Add(1)).UTC() }

func (c *scenario) wait(d time.Duration) { c.clock.Add(d.Microseconds()) }

func must[T any](v T, err error) T {
	check(err)
	return v
}

func must2[T, U any](_ T, _ U, err error) { check(err) }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func pick[T any](rnd *rand.Rand, choices ...T) T { return choices[rnd.IntN(len(choices))] }

// undoLast reverts the latest change in the history.
func (c *scenario) undoLast() {
	last := must(c.s.Changes(ChangeQuery{Limit: 1})).Changes[0]
	must(c.s.Undo(c.ctx, last.ID, UndoOptions{}))
}

// finish replays the store's log and compares the states. It saves the recording if that was requested.
func (c *scenario) finish(suffix string) {
	must(c.s.PauseWrites(c.ctx))
	var logs []*raft.Log
	var entries []byte
	for index := range c.s.AppliedIndex() {
		l := new(raft.Log)
		check(c.s.log.GetLog(index+1, l))
		logs = append(logs, l)
		entries = append(binary.AppendUvarint(append(entries, byte(l.Type)), uint64(len(l.Data))), l.Data...)
	}
	r := recording(*recordingName + suffix)
	if s, _ := r.replay(c.t, logs, checkpointInterval); !bytes.Equal(dump(c.t, s), dump(c.t, c.s)) {
		c.t.Fatal("replaying the log gives another state than the cluster has")
	}
	if *recordingName == "" {
		return
	}
	write := func(part string, data []byte) {
		var b bytes.Buffer
		z := must(gzip.NewWriterLevel(&b, gzip.BestCompression))
		must(z.Write(data))
		check(errors.Join(z.Close(), os.WriteFile(r.path(part), b.Bytes(), 0o644)))
	}
	write("log", entries)
	s, answers := r.replay(c.t, r.log(c.t), 1)
	write("answers", []byte(strings.Join(answers, "\n")))
	write("snapshot", dump(c.t, s))
	write("backup", backup(c.t, s))
}

func taggedLink(slug string, tags ...string) *link.Link {
	l := newLink(slug, "https://shop.example/"+slug+"?cid={click_id}")
	l.Tags = tags
	return l
}

func (c *scenario) links() {
	s, ctx := c.s, c.ctx
	for _, name := range []string{"mia", "leo", "ada", "tim", "own"} {
		must(s.Put(ctx, taggedLink(name, name), Precondition{}))
	}
	limited := taggedLink("limited")
	limited.MaxClicks = new(uint64(100))
	must(s.Create(ctx, limited, "key", [32]byte{1}))
	split := taggedLink("split")
	split.Split = []link.Variant{{Target: "https://a.example/", Weight: 1}, {Target: "https://b.example/", Weight: 2}}
	must(s.Put(ctx, split, Precondition{}))
	must(s.Put(ctx, taggedLink("split"), Precondition{}))
	c.undoLast()

	must(s.PutBatch(ctx, manyLinks(6), NotValidated))
	must(s.MergeBatch(ctx, manyLinks(8), NotValidated))
	must(s.Rename(ctx, must(s.Get(manyLinks(1)[0].Key())), "renamed", true))
	must(s.Delete(ctx, manyLinks(2)[1].Key(), Precondition{}))
	must(s.RestoreLink(ctx, manyLinks(2)[1].Key()))

	settings := s.Settings()
	settings.CheckTargets = new("24h")
	must(s.propose(ctx, putSettings{settings: settings}))
	must2(s.PutDomain(ctx, "go.example.com", link.DomainSettings{HSTSMaxAge: new(60)}, Precondition{}))
	must(s.DeleteDomain(ctx, "go.example.com", Precondition{}))
	c.undoLast()

	for _, commit := range []bool{false, true} {
		r := must(s.Replace(ctx, ReplaceOptions{Scope: Scope{Prefix: "go/"}}))
		must(r.Put(ctx, manyLinks(4)))
		check(r.PutDomain(ctx, "new.example.com", link.DomainSettings{}, Precondition{}))
		if commit {
			must(r.Commit(ctx))
		}
		check(r.Abort())
	}
	c.undoLast()

	must(s.CreateToken(ctx, Token{ID: "t1", Name: "ci", Scopes: []string{"links:write"}, Links: &LinkBinding{Tags: []string{"mia"}}}))
	must(s.CreateToken(ctx, Token{ID: "t2", Name: "mia", Scopes: []string{"partner"}, Links: &LinkBinding{Partner: "mia"}}))
	must(s.DeleteToken(ctx, "t1"))
}

func (c *scenario) members() {
	b := admission("b")
	b.Role = Replica
	for _, command := range []command{
		createJoinToken{JoinToken{ID: b.Token, Hash: b.Secret, Uses: 1, ExpiresAt: c.now().Add(time.Hour)}},
		admit{b},
		announce{id: "b", version: "v2", level: CommandLevel},
		setWanted{id: "a", role: Voter},
		forgetNode{id: "b"},
		setTrust{cas: [][]byte{[]byte("certificate")}},
		noop{},
	} {
		must(c.s.propose(c.ctx, command))
	}
}

func (c *scenario) operations() {
	s, ctx := c.s, c.ctx
	banned := netip.MustParsePrefix("203.0.113.7/32")
	must(bans.Of(s).AddBans(ctx, []bans.Ban{{Prefix: banned, Until: c.now().Add(time.Hour)}, {Prefix: banOf("203.0.113.8"), Until: c.now().Add(time.Hour)}}))
	must(bans.Of(s).LiftBan(ctx, banned, time.Hour))
	must(s.propose(ctx, limits.Report{From: "a", Statement: leases.Statement{Session: 1}}))
	check(targets.Of(s).MarkTarget(ctx, "https://shop.example/own", "status 404"))
	must(s.PutEncrypted(ctx, "certificate", []byte("sealed"), Precondition{}))
	check(datasets.Of(s).PutDataset(ctx, datasets.Dataset{Node: "a", Cluster: "0123456789abcdef", Number: 1, Owner: "a", Since: c.now()}))
	must2(s.RotateClickKey(ctx))
}
