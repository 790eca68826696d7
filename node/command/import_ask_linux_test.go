package command

import (
	"bytes"
	"io"
	"os"
	"strings"
	"testing"
	"time"
)

// runInTerminal runs a command in a pseudoterminal on which keys were typed. It returns the exit
// status and the contents of the screen.
func runInTerminal(t *testing.T, keys string, args ...string) (int, string) {
	t.Helper()
	terminal, screen := openTerminal(t)
	before := os.Stdin
	os.Stdin = terminal
	defer func() { os.Stdin = before }()
	if _, err := screen.WriteString(keys); err != nil {
		t.Fatal(err)
	}
	shown := make(chan string)
	go func() {
		var b bytes.Buffer
		_, _ = io.Copy(&b, screen) // Reading fails once the terminal is closed.
		shown <- b.String()
	}()
	status := Run(t.Context(), "test", args, terminal, terminal)
	terminal.Close()
	return status, <-shown
}

func TestImportAsksInTerminal(t *testing.T) {
	flags := startNode(t)
	const links = "Wort,Wohin genau\ntent,https://shop.example/a\n"
	for _, c := range []struct {
		name    string
		command []string
		file    string
		keys    string
		status  int
		want    []string
	}{
		{"canceled", []string{"import"}, links, "q\n", exitFailure, []string{`1) read "Wort" as the slug`, "nothing was changed"}},
		{"end of input", []string{"import"}, links, "\x04", exitFailure, []string{"nothing was changed"}},
		{"invalid numbers are asked again", []string{"import", "--column", "target=Wohin genau"}, links, "\n9\n1\n", exitOK,
			[]string{"next time, add: --column slug=Wort", "1 created"}},
		{"costs", []string{"import", "costs", "--dry-run"}, "Day,Campaign,Xyz,Currency\n" + time.Now().UTC().Format(time.DateOnly) + ",spring,12.50,EUR\n", "3\n", exitOK,
			[]string{`3) read "Xyz" as the cost`, "next time, add: --column cost=Xyz", "12.50 EUR"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			status, screen := runInTerminal(t, c.keys, append(append(c.command, tempFile(t, c.file)), flags...)...)
			if status != c.status {
				t.Errorf("exit status %d, want %d; the screen shows:\n%s", status, c.status, screen)
			}
			for _, want := range c.want {
				if !strings.Contains(screen, want) {
					t.Errorf("the screen lacks %q:\n%s", want, screen)
				}
			}
		})
	}
}
