package filewatch_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"turnout/internal/filewatch"
)

func TestSnapshot(t *testing.T) {
	dir := t.TempDir()
	path, other, link := filepath.Join(dir, "file"), filepath.Join(dir, "other"), filepath.Join(dir, "link")
	now := time.Now()
	write := func(path, text string, at time.Time) {
		t.Helper()
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
	}
	write(other, "abc", now)
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	last := filewatch.Stat(other, link)
	for _, step := range []struct {
		name   string
		change func()
	}{
		{"made", func() { write(path, "abc", now) }},
		{"longer", func() { write(path, "abcd", now) }},
		{"newer", func() { write(path, "abcd", now.Add(time.Second)) }},
		{"another one", func() {
			write(path+"2", "abcd", now.Add(time.Second))
			if err := os.Rename(path+"2", path); err != nil {
				t.Fatal(err)
			}
		}},
		{"gone", func() { os.Remove(path) }},
	} {
		if !last.Equal(filewatch.Stat(other, link)) {
			t.Errorf("before it is %s: it has changed", step.name)
		}
		step.change()
		if now := filewatch.Stat(other, link); last.Equal(now) {
			t.Errorf("%s: it has not changed", step.name)
		} else {
			last = now
		}
	}
}

func TestPoll(t *testing.T) {
	for every, want := range map[time.Duration]int{time.Second: 10, 0: 2, -1: 0} {
		synctest.Test(t, func(t *testing.T) {
			looks := 0
			stop := filewatch.Poll(every, func() { looks++ })
			<-time.After(10*time.Second + time.Millisecond)
			stop()
			<-time.After(time.Minute)
			stop()
			if looks != want {
				t.Errorf("every %v: %d looks in 10 s, want %d", every, looks, want)
			}
		})
	}
}
