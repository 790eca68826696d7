package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/clicklog/click"
	"turnout/node/clickids"
	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
)

// clicksIDOptions holds the flags of "turnout clicks id".
type clicksIDOptions struct {
	client  client.Options
	offline bool
	json    bool
}

func clicksIDCommand() *cobra.Command {
	var c clicksIDOptions
	cmd := &cobra.Command{
		Use:   "id ID",
		Short: "Show the time, node and link of a click ID, and whether it is genuine",
		Long: `Show the time, node and link of a click ID, and whether it is genuine.

Letter case doesn't matter, but any other change invalidates an ID. The exit status is 1 unless its state is valid:

- valid: this cluster created it, and it can be used for conversions.
- too_old: this cluster created it, but its conversion window is over.
- forged: this cluster didn't create it, or it was changed.
- unknown_key: it is from another cluster, or forged, or its key was deleted after the window.
- unsigned: it has 26 characters, from a version that didn't sign IDs yet, and can't be verified.

After a crash, the time in an ID may be up to 10 s ahead. After the node's clock is set back, it stands still until the
clock has caught up, unless the clock returns to a time that it had jumped over.`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage.Errorf("%s wants one argument, a click id; it got %d", cmd.CommandPath(), len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return c.run(cmd, args[0]) },
	}
	c.client.Register(cmd)
	cmd.Flags().BoolVar(&c.offline, "offline", false, "don't contact a node, and don't verify the ID")
	cmd.Flags().BoolVar(&c.json, "json", false, "print as JSON")
	return cmd
}

// run prints the contents of a click ID. Unless --offline is set, it also asks a node to verify the
// ID, and returns an error if the ID is not valid.
func (c *clicksIDOptions) run(cmd *cobra.Command, text string) error {
	id, err := click.ParseID([]byte(text))
	if err != nil {
		return usage.Errorf("%w", err)
	}
	answer := clickids.Describe(id, text)
	if !c.offline {
		node, err := c.client.Client()
		if err != nil {
			return err
		}
		if err := node.GetJSON(cmd.Context(), "/v1/clicks/id/"+text, &answer); err != nil {
			return err
		}
	}
	if c.json {
		err = json.NewEncoder(cmd.OutOrStdout()).Encode(answer)
	} else {
		err = printClickID(cmd.OutOrStdout(), &answer)
	}
	if err == nil && !c.offline && answer.State != clickids.Valid {
		err = errors.New("the click id is not valid")
	}
	return err
}

func printClickID(out io.Writer, s *api.ClickID) error {
	w := table.New(out)
	fmt.Fprintf(w, "id\t%s\n", s.ID)
	fmt.Fprintf(w, "state\t%s: %s\n", s.State, s.Detail)
	fmt.Fprintf(w, "time\t%s\n", s.Time.Format("2006-01-02T15:04:05.000Z07:00"))
	if s.State == clickids.Unsigned {
		return w.Flush()
	}
	fmt.Fprintf(w, "node\t%s\n", withNumber(s.Node, uint64(s.NodeNumber)))
	name := ""
	if s.Link != nil {
		name = fmt.Sprintf("%s %s %s", s.Link.Domain, s.Link.Match, s.Link.Slug)
	}
	if s.LinkNumber == 0 {
		fmt.Fprintf(w, "link\tnone\n")
	} else {
		fmt.Fprintf(w, "link\t%s\n", withNumber(name, s.LinkNumber))
	}
	fmt.Fprintf(w, "key\t%d\n", s.KeyID)
	return w.Flush()
}

// withNumber formats a name and its number, or only the number if the name is empty.
func withNumber(name string, number uint64) string {
	if name == "" {
		return fmt.Sprintf("number %d", number)
	}
	return fmt.Sprintf("%s (number %d)", name, number)
}
