package command

import (
	"testing"
)

func TestWithPort(t *testing.T) {
	for in, want := range map[string]string{
		"10.0.0.1": "10.0.0.1:8082", "a.example": "a.example:8082", "fd00::1": "[fd00::1]:8082", "a.example:9": "a.example:9", "[fd00::1]:9": "[fd00::1]:9",
	} {
		if got := withPort(in); got != want {
			t.Errorf("%s: %s, want %s", in, got, want)
		}
	}
}

func TestVersion(t *testing.T) {
	version := turnout.Run(t, "version").Want(t, exitOK, "turnout test (commit ")
	if flag := turnout.Run(t, "--version").Want(t, exitOK); flag.Out != version.Out {
		t.Errorf("--version prints %q, version %q", flag.Out, version.Out)
	}
}
