package raftstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"turnout/internal/testwait"
	"turnout/raftstore/link"
)

// generation returns a set of links whose targets contain g. It has n links that are in every
// generation, and one that is unique to this one.
func generation(g, n int) []*link.Link {
	links := make([]*link.Link, 0, n+1)
	for i := range n {
		links = append(links, newLink(fmt.Sprintf("common/%04d", i), fmt.Sprintf("https://example.com/g%d/%d", g, i)))
	}
	return append(links, newLink(fmt.Sprintf("only-%d", g), fmt.Sprintf("https://example.com/g%d", g)))
}

func generationOf(target string) string { return strings.Split(target, "/")[3] }

func TestReplacementsAreOneAtATime(t *testing.T) {
	dir := t.TempDir()
	s := open(t, testOptions(t, dir))
	mustPut(t, s, "a", "https://example.com/old")
	first, err := s.Replace(t.Context(), ReplaceOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := s.Replace(t.Context(), ReplaceOptions{}); !errors.Is(err, ErrReplacing) {
		t.Errorf("a second one: %v, want ErrReplacing", err)
	}
	if _, err := first.Put(t.Context(), []*link.Link{newLink("a", "https://example.com/new")}); err != nil {
		t.Fatal(err)
	}
	// A new leader may replace the staging.
	second := &Replacement{s: s}
	s.replacement.Store(nil)
	if err := second.begin(t.Context(), stageBegin{}); err != nil {
		t.Fatal(err)
	}
	if _, err := first.Put(t.Context(), []*link.Link{newLink("b", "https://example.com/new")}); !errors.Is(err, ErrReplacementGone) {
		t.Errorf("put into the first: %v, want ErrReplacementGone", err)
	}
	if _, err := first.Commit(t.Context()); !errors.Is(err, ErrReplacementGone) {
		t.Errorf("commit of the first: %v, want ErrReplacementGone", err)
	}
	if err := first.Abort(); err != nil || stagingIn(t, s) == nil {
		t.Errorf("abort of the first: %v, the second is %+v", err, stagingIn(t, s))
	}
	if _, err := second.Commit(t.Context()); !errors.Is(err, ErrEmptyReplacement) {
		t.Errorf("commit of nothing: %v, want ErrEmptyReplacement", err)
	}
	for range 2 {
		if err := second.Abort(); err != nil || stagingIn(t, s) != nil {
			t.Errorf("abort: %v, leaves %+v", err, stagingIn(t, s))
		}
	}
	if s.staged != nil || fmt.Sprint(linkTargets(t, s)) != "map[*/a:https://example.com/old]" {
		t.Errorf("left behind: table %v, links %v", s.staged, linkTargets(t, s))
	}
}

// A staging left by a stopped process is discarded by the next leader.
func TestAbandonedReplacementIsRemoved(t *testing.T) {
	dir := t.TempDir()
	s := open(t, testOptions(t, dir))
	mustPut(t, s, "a", "https://example.com/old")
	r, err := s.Replace(t.Context(), ReplaceOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := r.Put(t.Context(), manyLinks(100)); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := r.Abort(); !errors.Is(err, ErrClosed) {
		t.Errorf("abort on a closed store: %v, want ErrClosed", err)
	}
	before := newFSM(t, copyDir(t, dir))
	if stagingIn(t, before) == nil || before.staged.Len() != 100 {
		t.Fatal("nothing is left behind, so this shows nothing")
	}
	s = open(t, testOptions(t, dir))
	testwait.True(t, "what was staged is gone", func() bool { return stagingIn(t, s) == nil })
	if got, err := replace(t, s, ReplaceOptions{}, newLink("a", "https://example.com/new")); err != nil || got.Updated != 1 {
		t.Errorf("the next one: %+v, %v", got, err)
	}
}

func TestReplaceEndsWithItsContext(t *testing.T) {
	s := open(t, testOptions(t, t.TempDir()))
	mustPut(t, s, "a", "https://example.com/old")
	r, err := s.Replace(t.Context(), ReplaceOptions{})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := r.Put(ctx, manyLinks(10)); !errors.Is(err, ErrReplacementGone) || errors.Is(err, ErrOutcomeUnknown) {
		t.Errorf("put: %v, want ErrReplacementGone: no link can have changed", err)
	}
	if _, err := r.Commit(t.Context()); !errors.Is(err, ErrReplacementGone) {
		t.Errorf("commit after a put that failed: %v, want its error", err)
	}
	if err := r.Abort(); err != nil || stagingIn(t, s) != nil {
		t.Errorf("abort: %v, leaves %+v", err, stagingIn(t, s))
	}
	if _, err := s.Replace(ctx, ReplaceOptions{}); !errors.Is(err, context.Canceled) && !errors.Is(err, ErrReplacementGone) {
		t.Errorf("begin: %v", err)
	}
	if _, err := replace(t, s, ReplaceOptions{}, newLink("a", "https://example.com/new")); err != nil {
		t.Errorf("the next one: %v", err)
	}
	var fe *link.FieldError
	for _, scope := range []Scope{{Domain: "UPPER.example"}, {Prefix: strings.Repeat("x", link.MaxSlug+1)}} {
		if _, err := s.Replace(t.Context(), ReplaceOptions{Scope: scope}); !errors.As(err, &fe) {
			t.Errorf("%s: %v, want a FieldError", scope, err)
		}
	}
}

func TestReplaceTellsRepeatedAndRefusedLinks(t *testing.T) {
	s := open(t, testOptions(t, t.TempDir()))
	r, err := s.Replace(t.Context(), ReplaceOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Abort()
	repeated, err := r.Put(t.Context(), []*link.Link{newLink("b", "https://example.com/1"), newLink("a", "https://example.com/"), newLink("b", "https://example.com/2")})
	if err != nil || fmt.Sprint(repeated) != "[2]" {
		t.Errorf("repeated %v, %v; want [2]", repeated, err)
	}
	repeated, err = r.Put(t.Context(), []*link.Link{newLink("c", "https://example.com/"), newLink("b", "https://example.com/3")})
	if err != nil || fmt.Sprint(repeated) != "[1]" {
		t.Errorf("repeated %v, %v; want [1]", repeated, err)
	}
	d, err := r.DryRun(t.Context(), 2)
	if err != nil || d.Created != 3 || len(d.CreatedKeys) != 2 || d.CreatedKeys[0].Slug != "a" {
		t.Errorf("dry run: %+v, %v", d, err)
	}
	regexes := make([]*link.Link, link.MaxRegexPerHost+1)
	for i := range regexes {
		regexes[i] = newLink(fmt.Sprintf("^/r%d$", i), "https://example.com/")
		regexes[i].Match = link.Regex
	}
	_, err = r.Put(t.Context(), regexes)
	var le *LinkError
	if !errors.Is(err, ErrTooManyRegexes) || !errors.As(err, &le) || le.Position != link.MaxRegexPerHost {
		t.Errorf("one regex too many: %v", err)
	}
	if _, err := r.Commit(t.Context()); !errors.Is(err, ErrTooManyRegexes) {
		t.Errorf("commit: %v, want the same", err)
	}
}

// Regex links outside the scope count toward the limit.
func TestReplaceRefusesACrowdedDomain(t *testing.T) {
	t.Parallel()
	s := open(t, testOptions(t, t.TempDir()))
	regexes := func(prefix string, n int) []*link.Link {
		out := make([]*link.Link, n)
		for i := range out {
			out[i] = newLink(fmt.Sprintf("%s%d$", prefix, i), "https://example.com/")
			out[i].Match = link.Regex
		}
		return out
	}
	if _, err := s.PutBatch(t.Context(), regexes("^/out", link.MaxRegexPerHost), NotValidated); err != nil {
		t.Fatal(err)
	}
	_, err := replace(t, s, ReplaceOptions{Scope: Scope{Prefix: "in"}}, regexes("^/in", 1)...)
	if !errors.Is(err, ErrTooManyRegexes) || !strings.Contains(err.Error(), "*") {
		t.Errorf("replace: %v, want ErrTooManyRegexes that names the domain", err)
	}
}

func TestDryRunSaysWhatCommitDoes(t *testing.T) {
	s := open(t, testOptions(t, t.TempDir()))
	if _, err := s.PutBatch(t.Context(), manyLinks(50), NotValidated); err != nil {
		t.Fatal(err)
	}
	r, err := s.Replace(t.Context(), ReplaceOptions{OverwriteNewer: true})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Abort()
	links := manyLinks(60)[5:]
	links[0] = newLink(links[0].Slug, "https://example.com/changed")
	links[1] = newLink(links[1].Slug, "https://example.com/changed")
	if _, err := r.Put(t.Context(), links); err != nil {
		t.Fatal(err)
	}
	mustPut(t, s, links[1].Slug, "https://example.com/changed") // someone else did it meanwhile
	d, err := r.DryRun(t.Context(), 3)
	want := ReplaceResult{Created: 10, Updated: 1, Unchanged: 44, Deleted: 5, Index: s.AppliedIndex()}
	if err != nil || d.ReplaceResult != want || len(d.CreatedKeys) != 3 || len(d.UpdatedKeys) != 1 || len(d.DeletedKeys) != 3 {
		t.Errorf("dry run: %+v, %v; want %+v", d, err, want)
	}
	got, err := r.Commit(t.Context())
	want.Index = got.Index
	if err != nil || got != want {
		t.Errorf("commit: %+v, %v; want %+v", got, err, want)
	}
}
