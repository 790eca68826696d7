package command

import (
	"fmt"
	"io"
	"net/http"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"turnout/node/command/client"
)

func date(t *time.Time, none string) string {
	if t == nil {
		return none
	}
	return t.UTC().Format("2006-01-02 15:04")
}

// listCommand returns a command that prints a list of the admin API as a table.
func listCommand(short, path string, table func(w io.Writer, answer []byte) error) *cobra.Command {
	return tableCommand("list", short, noArgs, func([]string) string { return path }, table)
}

// tableCommand returns a command that prints as a table what the admin API has at the path of its arguments.
func tableCommand(use, short string, takes cobra.PositionalArgs, path func(args []string) string, table func(w io.Writer, answer []byte) error) *cobra.Command {
	var o client.Options
	var asJSON bool
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  takes,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := o.Client()
			if err != nil {
				return err
			}
			answer, err := c.Send(cmd.Context(), http.MethodGet, path(args), nil)
			if err != nil {
				return err
			}
			if asJSON {
				_, err = cmd.OutOrStdout().Write(answer)
				return err
			}
			w := tabwriter.NewWriter(cmd.OutOrStdout(), 0, 0, 2, ' ', 0)
			if err := table(w, answer); err != nil {
				return err
			}
			return w.Flush()
		},
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

// getCommand returns a command that shows what the admin API has at the path of its argument, which want names.
func getCommand(use, short, want string, path func(arg string) string) *cobra.Command {
	var o client.Options
	var asJSON bool
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  arguments(1, 1, want),
		RunE:  func(cmd *cobra.Command, args []string) error { return show(cmd, &o, path(args[0]), asJSON) },
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

// rmCommand returns a command that deletes what the admin API has at the paths of its arguments, which want names.
func rmCommand(use, short, want string, path func(arg string) string) *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:     use,
		Aliases: []string{"delete"},
		Short:   short,
		Args:    arguments(1, 1<<20, want),
		RunE: func(cmd *cobra.Command, args []string) error {
			paths := make([]string, len(args))
			for i, arg := range args {
				paths[i] = path(arg)
			}
			return remove(cmd, &o, args, paths)
		},
	}
	o.Register(cmd)
	return cmd
}

// show prints the answer to a GET that is one object.
func show(cmd *cobra.Command, o *client.Options, path string, asJSON bool) error {
	c, err := o.Client()
	if err != nil {
		return err
	}
	answer, err := c.Send(cmd.Context(), http.MethodGet, path, nil)
	if err != nil {
		return typed(err)
	}
	if asJSON {
		_, err := cmd.OutOrStdout().Write(answer)
		return err
	}
	return printFields(cmd.OutOrStdout(), answer)
}

// remove deletes what the paths name. It ends with the first that can't be deleted.
func remove(cmd *cobra.Command, o *client.Options, names, paths []string) error {
	c, err := o.Client()
	if err != nil {
		return err
	}
	for i, path := range paths {
		if _, err := c.Send(cmd.Context(), http.MethodDelete, path, nil); err != nil {
			return typed(err)
		}
		fmt.Fprintf(cmd.OutOrStdout(), "deleted %s\n", client.Printable(names[i]))
	}
	return nil
}
