package command

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/api"
	"turnout/internal/advice"
	"turnout/node/command/client"
)

// sendAndAsk calls send, which uploads file with the flags in params. In a terminal, it asks the
// user about each doubt that the node has, adds the answer to params, and sends the file again. It
// returns the last error of send.
func sendAndAsk(cmd *cobra.Command, file *client.Input, params *pflag.FlagSet, send func() error) error {
	in, _ := cmd.InOrStdin().(*os.File)
	out := cmd.ErrOrStderr()
	if file.Path == "" || in == nil || !client.IsTerminal(in) || !client.IsTerminal(out) {
		return send()
	}
	if _, err := file.Rewindable(); err != nil {
		return err
	}
	keyboard := bufio.NewScanner(in)
	var flags []string
	for {
		err := send()
		p, refused := errors.AsType[*client.Problem](err)
		if !refused || len(p.Doubts) == 0 {
			if len(flags) > 0 {
				fmt.Fprintf(out, "next time, add: %s\n", client.Printable(strings.Join(flags, " ")))
			}
			return err
		}
		// An answer can change the other doubts, so only the first one is asked.
		answer := ask(keyboard, out, file.Name, p.Doubts[0])
		if answer == nil {
			return err
		}
		for _, c := range answer {
			value := c.Value
			if c.Field != "" {
				value = c.Field + "=" + value
			}
			if err := params.Set(flagOf(c), value); err != nil {
				return fmt.Errorf("%s: %w", formatFlag(params, c), err)
			}
			flags = append(flags, formatFlag(params, c))
		}
	}
}

// ask prints a doubt about the named file, and returns the parameters of the answer that the user
// chooses. It returns nil if the user cancels. There is no default, so that a stray Enter decides nothing.
func ask(keyboard *bufio.Scanner, out io.Writer, name string, d api.Doubt) []advice.Choice {
	fmt.Fprintf(out, "\n%s:%d: %s\n", client.Printable(name), d.Line, client.Printable(d.Question))
	printSample(out, name, d.Sample)
	for i, a := range d.Answers {
		fmt.Fprintf(out, "%3d) %s\n", i+1, client.Printable(a.Label))
	}
	number := 0
	for number < 1 || number > len(d.Answers) {
		fmt.Fprintf(out, "Choose 1 to %d, or q to cancel: ", len(d.Answers))
		if !keyboard.Scan() || strings.TrimSpace(keyboard.Text()) == "q" {
			return nil
		}
		number, _ = strconv.Atoi(strings.TrimSpace(keyboard.Text())) // Other text gives 0, which is asked again.
	}
	parameters := d.Answers[number-1].Parameters
	for i := range parameters {
		for parameters[i].Value == "" {
			fmt.Fprintf(out, "Value of --%s: ", client.Printable(flagOf(parameters[i])))
			if !keyboard.Scan() {
				return nil
			}
			parameters[i].Value = strings.TrimSpace(keyboard.Text())
		}
	}
	return parameters
}

func flagOf(c advice.Choice) string { return strings.ReplaceAll(c.Parameter, "_", "-") }

// formatFlag returns c as it is typed on the command line.
func formatFlag(params *pflag.FlagSet, c advice.Choice) string {
	if c.Value == "true" && isSet(params, flagOf(c)) {
		return "--" + flagOf(c)
	}
	return "--" + flagOf(c) + " " + strings.TrimPrefix(c.String(), c.Parameter+"=")
}

// printSample prints the first rows of the named file as they would turn out.
func printSample(w io.Writer, name string, rows []string) {
	if len(rows) > 0 {
		fmt.Fprintf(w, "%s: the first rows would be:\n", client.Printable(name))
	}
	for _, row := range rows {
		fmt.Fprintf(w, "     %s\n", client.Printable(row))
	}
}
