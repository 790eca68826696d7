//go:build e2e

package deploy

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"turnout/internal/testwait"
	"turnout/scripts/testnode"
	"turnout/scripts/torture/world"
)

var dist = flag.String("dist", "", "`directory` of the release to test, from scripts/release")

// timeout limits each wait. It is generous, because the machine may be overloaded.
const timeout = 3 * time.Minute

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// releaseFile returns the path of the one file of the release that matches pattern.
func releaseFile(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(*dist, pattern))
	if err != nil || len(files) != 1 {
		t.Fatalf("-dist %q has %d files named %s, want one; run \"scripts/test deploy\"", *dist, len(files), pattern)
	}
	return files[0]
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	check(t, os.WriteFile(path, []byte(text), 0o644))
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%v in:\n%s", err, text)
	}
	return v
}

// A workstation is a simulated host that runs tools. It can reach only the hosts of its world.
type workstation struct {
	t     *testing.T
	world *world.World
	host  *world.Host
	dir   string // working and home directory
}

// newWorkstation returns the first host of a new world.
func newWorkstation(t *testing.T) *workstation {
	t.Helper()
	w := &workstation{t: t, world: world.New(), dir: t.TempDir()}
	t.Cleanup(w.world.Close)
	w.host = w.addHost("workstation")
	return w
}

func (w *workstation) addHost(name string) *world.Host {
	w.t.Helper()
	host, err := w.world.AddHost(name)
	check(w.t, err)
	return host
}

func (w *workstation) command(script string) *exec.Cmd {
	cmd := exec.Command("bash", "-eu", "-o", "pipefail", "-c", script)
	cmd.Dir = w.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + w.dir}
	return cmd
}

// try runs a shell script and returns its standard output. An error includes its standard error.
func (w *workstation) try(format string, args ...any) (string, error) {
	return output(w.command(fmt.Sprintf(format, args...)), w.host.Start)
}

// run is like try, but fails the test on an error.
func (w *workstation) run(format string, args ...any) string {
	w.t.Helper()
	out, err := w.try(format, args...)
	check(w.t, err)
	return out
}

// serve runs a server until the test ends.
func (w *workstation) serve(line string) {
	w.t.Helper()
	startServer(w.t, w.command("exec "+line), w.host.Start)
}

// await waits until the script's output contains want, and returns the output.
func (w *workstation) await(want, format string, args ...any) (out string) {
	w.t.Helper()
	testwait.Within(timeout).NoError(w.t, fmt.Sprintf(format, args...), func() (err error) {
		if out, err = w.try(format, args...); err == nil && !strings.Contains(out, want) {
			err = fmt.Errorf("want %q in:\n%s", want, out)
		}
		return err
	})
	return out
}

// output runs cmd with start, and returns its standard output.
func output(cmd *exec.Cmd, start func(*exec.Cmd) error) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := start(cmd)
	if err == nil {
		err = cmd.Wait()
	}
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", cmd.Args, err, &stdout, &stderr)
	}
	return stdout.String(), err
}

// startServer starts cmd with start, and returns a function that kills it. At the end of the test,
// it kills the process, and logs the end of its output if the test failed.
func startServer(t *testing.T, cmd *exec.Cmd, start func(*exec.Cmd) error) (kill func()) {
	t.Helper()
	var log testnode.Log
	cmd.Stdout, cmd.Stderr = &log, &log
	check(t, start(cmd))
	kill = func() {
		_ = cmd.Process.Kill() // fails only if the process has exited
		_ = cmd.Wait()         // reports the signal
	}
	t.Cleanup(func() {
		kill()
		if text := log.String(); t.Failed() {
			t.Logf("%s:\n%s", cmd.Args, text[max(0, len(text)-4000):])
		}
	})
	return kill
}

// docBlock returns the code block of a page in docs/ that starts with prefix, for this release's
// version.
func docBlock(t *testing.T, page, prefix string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("../../docs", page))
	check(t, err)
	match := regexp.MustCompile("(?s)```\\w+\n(" + regexp.QuoteMeta(prefix) + ".*?)```").FindSubmatch(text)
	if match == nil {
		t.Fatalf("%s has no block that starts with %q", page, prefix)
	}
	return strings.ReplaceAll(string(match[1]), "0.5.0", releaseVersion(t))
}

func releaseVersion(t *testing.T) string {
	t.Helper()
	return strings.TrimSuffix(strings.TrimPrefix(filepath.Base(releaseFile(t, "turnout-*.tgz")), "turnout-"), ".tgz")
}
