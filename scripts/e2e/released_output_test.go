//go:build e2e

// This file pins what scripts see: the standard output and exit status of the commands in
// testdata/released/*.commands. A table may gain columns at its end, and JSON may gain fields.

package e2e

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// unreleased is the reason for a command or --json flag that the last release lacks.
const unreleased = "the last release doesn't have it"

// unpinned lists the commands whose output isn't compared, with the reasons. A key that ends in
// --json applies to that form only.
var unpinned = map[string]string{
	"turnout accounts pay":    unreleased,
	"turnout accounts adjust": unreleased,
	"turnout payouts return":  unreleased,

	"turnout stores links":       unreleased,
	"turnout help":               "prints prose; TestReleasedCommands pins the flags",
	"turnout serve":              "runs until it is stopped, and prints only a log",
	"turnout demo":               "runs until it is stopped",
	"turnout clicks tail":        "runs until it is stopped; the script reads pins the records that it passes on",
	"turnout setup":              "is a dialog that needs DNS and a certificate authority",
	"turnout recover":            "is a dialog; TestReleasedMember checks its exit status",
	"turnout join":               "needs a second, empty node, and prints only its progress",
	"turnout domains dns":        "prints what this machine's resolver answers",
	"turnout alerts test":        "prints only that a webhook has accepted a message",
	"turnout certificates renew": "needs a certificate authority",
}

// isCommandLine reports whether a line of a script, or a recorded request, runs the program.
func isCommandLine(line string) bool {
	return strings.HasPrefix(strings.TrimPrefix(line, "~"), "turnout ")
}

// pin runs a command line against n, and checks its exit status and standard output. The syntax is:
//
//	[~]turnout ARGUMENT... [<<< INPUT]
//
// $name is replaced as in [replay.call]. $dir is the node's data directory, $visitors its address,
// and $tmp an empty directory. A leading ~ is for output with new IDs or measurements: it compares
// only the field names of JSON, and the outline of other text.
func (r *replay) pin(n *node, request string) {
	r.t.Helper()
	r.values["dir"] = n.dir
	r.values["visitors"] = n.visitor
	if r.values["tmp"] == "" {
		r.values["tmp"] = r.t.TempDir()
		r.hide(r.values["tmp"], "TMP")
	}
	line, shapeOnly := strings.CutPrefix(r.expand(request), "~")
	line, input, _ := strings.Cut(line, " <<< ")
	cmd := exec.Command(r.program, strings.Fields(line)[1:]...)
	cmd.Env = append(os.Environ(), "TZ=UTC", "TURNOUT_ADMIN="+n.admin, "TURNOUT_DATA_DIR="+n.dir)
	cmd.Stdin = strings.NewReader(strings.ReplaceAll(input, `\n`, "\n"))
	var out, notes strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &notes
	try(r.t, startAhead(cmd, r.ahead))
	if err := cmd.Wait(); err != nil {
		r.t.Logf("%s: %v: %s", request, err, notes.String()) // The exit status is checked below.
	}
	text := replayClock.ReplaceAllString(out.String(), "${1}NOW")
	printed := parseOutput([]byte(text))
	if shapeOnly && strings.HasPrefix(strings.TrimLeft(text, "[ \n"), "{") {
		printed = jsonShape(parseOutput([]byte(out.String())))
	} else if shapeOnly {
		printed = outline(r.maskText(text))
	}
	r.check(request, map[string]any{"status": cmd.ProcessState.ExitCode(), "out": printed})
}

var (
	// replayClock matches a time during the replay, as tables show it.
	replayClock = regexp.MustCompile(`(2026-12-20 )11:[34]\d(:\d\d)?`)

	// varyingWord matches a number, a version, a commit, which may be unknown, or a generated ID.
	// IDs of tokens and payouts have eight characters, and may lack digits.
	varyingWord = regexp.MustCompile(`[\w.-]*\d[\w.-]*|\bunknown\b|\b[a-z]{8}\b|\b[A-Z]{8}\b`)
	columnGap   = regexp.MustCompile(`  +`)
)

// outline returns the lines of text without numbers, IDs and the widths of columns.
func outline(text string) []string {
	text = varyingWord.ReplaceAllString(text, masked)
	return strings.Split(columnGap.ReplaceAllString(text, "  "), "\n")
}

// howToCorrect explains what to do about a difference at path in the response to request.
func (rel *release) howToCorrect(request, path string) string {
	entry := "the reason"
	if isCommandLine(request) {
		entry = "a quotation from the line that you add to CHANGELOG.md"
	}
	return fmt.Sprintf("  This breaks programs that were written for %s. If it is intended, add this to that release's corrections in released_list_test.go:\n    %#q: %q,",
		rel.version, request+path, entry)
}

// TestReleasedCorrectionsAreInTheChangelog checks that users are told of each change to a command's output.
func TestReleasedCorrectionsAreInTheChangelog(t *testing.T) {
	t.Parallel()
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	try(t, err)
	for _, rel := range releases {
		later, _, ok := strings.Cut(string(changelog), "\n## "+rel.version+" ("+rel.name())
		if !ok {
			t.Errorf("CHANGELOG.md has no heading for %s (%s)", rel.version, rel.name())
		}
		for key, quotation := range rel.corrections {
			if isCommandLine(key) && (len(strings.Fields(quotation)) < 4 || !strings.Contains(later, quotation)) {
				t.Errorf("the correction %#q has the reason %q; describe the change in CHANGELOG.md above %s, and quote at least four words of it", key, quotation, rel.version)
			}
		}
	}
}

// TestReleasedOutputCoversEveryCommand checks that each command, and its form with --json, is pinned
// or listed in unpinned.
func TestReleasedOutputCoversEveryCommand(t *testing.T) {
	t.Parallel()
	last := releases[len(releases)-1]
	r := newReplay(t, last, "commands", "node")
	commands := r.flags("")
	forms := printingForms(commands)
	pinned := pinnedForms(t, last, commands)
	for _, form := range forms {
		if !pinned[form] && unpinned[form] == "" && unpinned[strings.TrimSuffix(form, " --json")] == "" {
			t.Errorf("the output of %[1]q isn't pinned. If it is new since %[2]s, add\n    %[1]q: unreleased,\n"+
				"to unpinned in released_output_test.go. Otherwise, add it to a file testdata/released/*.commands, and run\n"+
				"    go test -tags e2e ./scripts/e2e -run TestReleased -record-release %[3]s", form, last.version, last.name())
		}
	}
	if last.recording() {
		return
	}
	released := printingForms(r.recorded[0].Response.(map[string]any))
	for form, reason := range unpinned {
		if pinned[form] || !slices.Contains(forms, form) {
			t.Errorf("%q is pinned or doesn't exist; remove it from unpinned", form)
		}
		if reason == unreleased && slices.Contains(released, form) {
			t.Errorf("%s has %q; pin it, and remove it from unpinned", last.version, form)
		}
	}
}

// isDocument matches the commands that print no result: cobra's scripts for shells, and pages of the manual.
var isDocument = regexp.MustCompile(`^(completion|formats)\b`)

// printingForms takes the result of [replay.flags], and returns each command that isn't just a group
// of others, and its form with --json if it has one.
func printingForms(commands map[string]any) (forms []string) {
	names := slices.Sorted(maps.Keys(commands))
	for _, name := range names {
		flags := commands[name].(map[string]any)
		short := strings.TrimPrefix(name, "turnout ")
		isGroup := slices.ContainsFunc(names, func(other string) bool { return strings.HasPrefix(other, name+" ") })
		// Of the groups, only import has a job of its own.
		if short == "" || isGroup && short != "import" || formerSpellings[short] != "" || isDocument.MatchString(short) {
			continue
		}
		forms = append(forms, name)
		if flags["json"] != nil {
			forms = append(forms, name+" --json")
		}
	}
	return forms
}

// pinnedForms returns the forms of commands that have succeeded or printed something in the recordings of rel.
func pinnedForms(t *testing.T, rel *release, commands map[string]any) map[string]bool {
	t.Helper()
	pinned := map[string]bool{}
	files, err := filepath.Glob(rel.file("*.answers"))
	try(t, err)
	for _, file := range files {
		for _, e := range readExchanges(t, file) {
			if !isCommandLine(e.Request) {
				continue
			}
			response := e.Response.(map[string]any)
			if fmt.Sprint(response["status"]) != "0" && fmt.Sprint(response["out"]) == "[]" {
				continue
			}
			words := strings.Fields(strings.TrimPrefix(e.Request, "~"))
			form := strings.Join(words[:2], " ")
			if len(words) > 2 && commands[form+" "+words[2]] != nil {
				form += " " + words[2]
			}
			if slices.Contains(words, "--json") {
				form += " --json"
			}
			pinned[form] = true
		}
	}
	return pinned
}
