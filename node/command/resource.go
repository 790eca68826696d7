package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/command/table"
)

func formatDate(t *time.Time, none string) string {
	if t == nil {
		return none
	}
	return t.UTC().Format("2006-01-02 15:04")
}

// listCommand returns a "list" command that prints the response from path as a table.
func listCommand[T any](short, path string, printRows func(w io.Writer, v *T) error) *cobra.Command {
	return tableCommand("list", short, noArgs, func([]string) string { return path }, printRows)
}

// argsOrNamedList returns args, unless cmd is a "list" without arguments and there is an object named "list" at
// path. It then returns that name, which is what the command line meant in releases without that subcommand.
func argsOrNamedList(cmd *cobra.Command, c *client.Client, args []string, path string) ([]string, error) {
	if cmd.Name() != "list" || len(args) > 0 {
		return args, nil
	}
	switch _, err := c.Send(cmd.Context(), http.MethodGet, path, nil); {
	case client.HasKind(err, api.KindNotFound), client.HasKind(err, api.KindForbidden):
		return args, nil
	case err != nil:
		return nil, err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "note: this shows only the one named \"list\"; to see all, run: %s\n", cmd.Parent().CommandPath())
	return []string{"list"}, nil
}

// tableCommand returns a command that gets the resource at path(args), decodes it as a T, and
// prints it with table. With --json, it prints the response unchanged.
func tableCommand[T any](use, short string, validate cobra.PositionalArgs, path func(args []string) string, printRows func(w io.Writer, v *T) error) *cobra.Command {
	var o client.Options
	var asJSON bool
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  validate,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			answer, err := c.Send(cmd.Context(), http.MethodGet, path(args), nil)
			if err != nil {
				return err
			}
			if asJSON {
				_, err = cmd.OutOrStdout().Write(answer)
				return err
			}
			var v T
			if err := client.Decode(answer, &v); err != nil {
				return err
			}
			w := table.New(cmd.OutOrStdout())
			if err := printRows(w, &v); err != nil {
				return err
			}
			return w.Flush()
		}),
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

// showCommand returns a command that prints the resource at path(arg). want describes the argument
// in usage errors.
func showCommand(use, short, want string, path func(arg string) string) *cobra.Command {
	var o client.Options
	var asJSON bool
	cmd := &cobra.Command{
		Use:     use,
		Aliases: []string{"get"},
		Short:   short,
		Args:    argsBetween(1, 1, want),
		RunE:    func(cmd *cobra.Command, args []string) error { return printResource(cmd, &o, path(args[0]), asJSON) },
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

// showListedCommand is like showCommand, for objects that the API has only as the list at /v1/KIND. key is the
// field that identifies an object.
func showListedCommand(use, short, want, kind, key string) *cobra.Command {
	var o client.Options
	var asJSON bool
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  argsBetween(1, 1, want),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var response map[string]json.RawMessage
			if err := c.GetJSON(cmd.Context(), "/v1/"+kind, &response); err != nil {
				return err
			}
			var objects []json.RawMessage
			if err := client.Decode(response[kind], &objects); err != nil {
				return err
			}
			i := slices.IndexFunc(objects, func(object json.RawMessage) bool {
				var fields map[string]any
				return json.Unmarshal(object, &fields) == nil && fields[key] == args[0]
			})
			if i < 0 {
				return fmt.Errorf("none of the %s has the %s %q; see: turnout %[1]s list", kind, key, args[0])
			}
			var missing []string
			if json.Unmarshal(response["missing_nodes"], &missing) == nil && len(missing) > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "note: this may be outdated, because these nodes didn't respond: %s\n", strings.Join(missing, ", "))
			}
			if asJSON {
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s\n", objects[i])
				return err
			}
			return printFields(cmd.OutOrStdout(), objects[i])
		}),
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print it as JSON")
	return cmd
}

// rmCommand returns a command that deletes the resource at path(arg) for each argument. want
// describes the arguments in usage errors.
func rmCommand(use, short, want string, path func(arg string) string) *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:     use,
		Aliases: []string{"delete"},
		Short:   short,
		Args:    argsBetween(1, 1<<20, want),
		RunE:    o.WithClient(deleteResources(path)),
	}
	o.Register(cmd)
	return cmd
}

// printResource gets the JSON object at path and prints its fields, or the raw response if asJSON
// is true.
func printResource(cmd *cobra.Command, o *client.Options, path string, asJSON bool) error {
	c, err := o.Client()
	if err != nil {
		return err
	}
	answer, err := c.Send(cmd.Context(), http.MethodGet, path, nil)
	if err != nil {
		return withFlagNames(err)
	}
	if asJSON {
		_, err := cmd.OutOrStdout().Write(answer)
		return err
	}
	return printFields(cmd.OutOrStdout(), answer)
}

// deleteResources returns a function that deletes the resource at the path of each argument. It
// stops at the first error.
func deleteResources(path func(arg string) string) func(*cobra.Command, *client.Client, []string) error {
	return func(cmd *cobra.Command, c *client.Client, args []string) error {
		for _, arg := range args {
			if _, err := c.Send(cmd.Context(), http.MethodDelete, path(arg), nil); err != nil {
				return withFlagNames(err)
			}
			fmt.Fprintf(cmd.OutOrStdout(), "deleted %s\n", client.Printable(arg))
		}
		return nil
	}
}

// printFields prints the non-empty members of a JSON object, one per line, in their original order. It skips
// those in omit.
func printFields(out io.Writer, object []byte, omit ...string) error {
	w := table.New(out)
	d := json.NewDecoder(bytes.NewReader(object))
	if _, err := d.Token(); err != nil {
		return fmt.Errorf("read answer: %w", err)
	}
	for d.More() {
		name, err := d.Token()
		var value json.RawMessage
		if err == nil {
			err = d.Decode(&value)
		}
		if err != nil {
			return fmt.Errorf("read answer: %w", err)
		}
		var text string
		var list []string
		switch {
		case json.Unmarshal(value, &text) == nil:
		case json.Unmarshal(value, &list) == nil:
			text = strings.Join(list, ", ")
		default:
			text = string(value)
		}
		if text != "" && !slices.Contains(omit, fmt.Sprint(name)) {
			fmt.Fprintf(w, "%s\t%s\n", name, client.Printable(text))
		}
	}
	return w.Flush()
}

func choose(cond bool, a, b string) string {
	if cond {
		return a
	}
	return b
}
