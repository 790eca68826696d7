package command

import (
	"os"
	"strings"
	"testing"
)

func TestOnlyATagIsARelease(t *testing.T) {
	const dev = nextRelease + "-dev"
	for recorded, want := range map[string]string{
		"":                                     dev,
		"(devel)":                              dev,
		"v0.0.0-20261228071644-ea54bff3aaaa":   dev,
		"v0.4.1-0.20261228071644-ea54bff3aaaa": dev,
		"v0.4.0+dirty":                         dev,
		"v0.4.0":                               "0.4.0",
		"v0.5.0-rc.1":                          "0.5.0-rc.1",
	} {
		if got := moduleVersion(recorded); got != want {
			t.Errorf("moduleVersion(%q) = %q, want %q", recorded, got, want)
		}
	}
}

func TestFilesNameTheNextRelease(t *testing.T) {
	for path, want := range map[string]string{
		"CHANGELOG.md":            "\n## " + nextRelease + " (",
		"README.md":               "scripts/release " + nextRelease,
		"deploy/chart/Chart.yaml": "version: " + nextRelease,
		"deploy/cloud-init.yaml":  "turnout_" + nextRelease,
		"deploy/compose.yaml":     "turnout:" + nextRelease,
		"docs/containers.md":      "turnout:" + nextRelease,
		"docs/kubernetes.md":      "turnout-" + nextRelease,
		"docs/operations.md":      "turnout-" + nextRelease,
		"scripts/release":         strings.ReplaceAll(nextRelease, ".", `\.`),
	} {
		text, err := os.ReadFile("../../" + path)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), want) {
			t.Errorf("%s lacks %q", path, want)
		}
	}
}
