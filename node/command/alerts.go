package command

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/usage"
	"turnout/raftstore/link"
)

func alertsCommand() *cobra.Command {
	return withDefault(alertsListCommand(), groupCommand("alerts", "Show the cluster's problems, and set up where they are posted",
		alertsListCommand(),
		webhookCommand(),
		testWebhookCommand(),
		tableCommand("conditions", "List all kinds of alerts", noArgs, func([]string) string { return "/v1/alerts/conditions" }, printConditions),
		muteCommand("mute", "Stop posting some kinds of alerts, and keep them from failing turnout status", true),
		muteCommand("unmute", "Report muted alerts again", false),
	))
}

func alertsListCommand() *cobra.Command {
	cmd := listCommand("List the cluster's current problems", "/v1/alerts", printAlerts)
	cmd.Long = `List the cluster's current problems with what to do about them, and the load of each node. For scripts and cron, use
turnout status, which fails if there is a problem.`
	return cmd
}

func printAlerts(w io.Writer, list *api.AlertList) error {
	if len(list.Alerts) == 0 {
		fmt.Fprint(w, "no alerts\n\n")
	}
	for _, a := range list.Alerts {
		fmt.Fprintf(w, "%s: %s (%s%s%s), since %s\n  %s\n  %s\n\n", a.Severity, a.Title, a.Name, choose(a.Pending, ", pending", ""), choose(a.Muted, ", muted", ""),
			a.Since.UTC().Format(time.RFC3339), client.Printable(a.Message), client.Printable(a.Action))
	}
	fmt.Fprintln(w, "NODE\tREQUESTS/S\tCORES IN USE")
	for _, n := range list.Nodes {
		fmt.Fprintf(w, "%s\t%.0f\t%.1f of %.0f\n", n.Node, n.RequestsPerSecond, n.CPUCores, n.CPUCapacity)
	}
	for _, node := range list.MissingNodes {
		fmt.Fprintf(w, "%s\tunknown\tunknown, as are its own alerts\n", node)
	}
	switch hook := list.Webhook; {
	case !hook.Configured:
		fmt.Fprintln(w, "\nalerts are not posted; to change that, see: turnout alerts webhook --help")
	case hook.Format != "":
		fmt.Fprintf(w, "\nalerts are posted to a webhook, in the format %s\n", hook.Format)
	}
	return nil
}

func printConditions(w io.Writer, list *api.AlertConditionList) error {
	fmt.Fprintln(w, "NAME\tSEVERITY\tMEANING")
	for _, c := range list.Conditions {
		fmt.Fprintf(w, "%s\t%s\t%s\n", c.Name, c.Severity, c.Title)
	}
	return nil
}

// patchAlerts changes some of the settings of alerts.
func patchAlerts(cmd *cobra.Command, c *client.Client, fields map[string]any) error {
	_, err := c.Send(cmd.Context(), http.MethodPatch, "/v1/settings", map[string]any{"alerts": fields})
	return err
}

func webhookCommand() *cobra.Command {
	var o client.Options
	var format string
	cmd := &cobra.Command{
		Use:   "webhook URL",
		Short: "Set the URL that the cluster posts alerts to",
		Long: `Set the URL that the cluster posts to when a problem starts and when it ends. The URL is stored encrypted, and is never
shown again. To keep it out of your shell's history, give - and write it to standard input. To stop posting, give off.

A URL in a private network must be allowed by the setting private_networks.`,
		Example: `  turnout alerts webhook https://hooks.slack.com/services/T0/B0/XYZ
  turnout alerts webhook - --format teams <url.txt
  turnout alerts webhook off`,
		Args: argsBetween(1, 1, "a URL, - or off"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			url, done := args[0], "the webhook is set; try it with: turnout alerts test"
			switch url {
			case "off":
				url, done = "", "alerts are no longer posted"
			case "-":
				line, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n') // The last line needs no line break.
				if url = strings.TrimSpace(line); url == "" {
					return usage.Errorf("standard input has no URL in its first line")
				}
			}
			if err := patchAlerts(cmd, c, map[string]any{"webhook": url, "format": format}); err != nil {
				return err
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), done)
			return err
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&format, "format", "auto", "the `format` of the messages: "+strings.Join(link.WebhookFormats, ", ")+", or auto to recognize it from the URL")
	return cmd
}

func testWebhookCommand() *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:   "test",
		Short: "Post a test message to the webhook",
		Args:  noArgs,
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, _ []string) error {
			var result api.WebhookTestResult
			if err := c.SendJSON(cmd.Context(), http.MethodPost, "/v1/alerts/test", nil, &result); err != nil {
				return err
			}
			if !result.Delivered {
				return fmt.Errorf("the test message was not delivered: %s", client.Printable(result.Error))
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "the test message was delivered, in the format %s\n", result.Format)
			return err
		}),
	}
	o.Register(cmd)
	return cmd
}

// muteCommand returns a command that adds its arguments to the muted alerts, or removes them.
func muteCommand(name, short string, mute bool) *cobra.Command {
	var o client.Options
	cmd := &cobra.Command{
		Use:     name + " NAME...",
		Short:   short,
		Example: "  turnout alerts " + name + " TurnoutTwoVoters",
		Args:    argsBetween(1, 200, "the names of alerts, as turnout alerts conditions lists them"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var settings struct{ Alerts link.Alerts }
			if err := c.GetJSON(cmd.Context(), "/v1/settings?consistent=true", &settings); err != nil {
				return err
			}
			muted := settings.Alerts.Mute
			for _, arg := range args {
				switch i := slices.Index(muted, arg); {
				case mute && i < 0:
					muted = append(muted, arg)
				case !mute && i < 0:
					return fmt.Errorf("%q is not muted; muted alerts: %s", arg, choose(len(muted) == 0, "none", strings.Join(muted, ", ")))
				case !mute:
					muted = slices.Delete(muted, i, i+1)
				}
			}
			if err := patchAlerts(cmd, c, map[string]any{"mute": muted}); err != nil {
				return err
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "muted alerts:", choose(len(muted) == 0, "none", strings.Join(muted, ", ")))
			return err
		}),
	}
	o.Register(cmd)
	return cmd
}
