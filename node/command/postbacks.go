package command

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/usage"
	"turnout/redirect/postback"
)

func postbacksCommand() *cobra.Command {
	return withDefault(postbacksListCommand(), groupCommand("postbacks", "Connect affiliate networks, and see what they have reported",
		postbacksListCommand(), postbacksURLCommand(), postbacksTestCommand(), postbacksRetryCommand()))
}

func postbacksURLCommand() *cobra.Command {
	var o client.Options
	var network, host, token string
	cmd := &cobra.Command{
		Use:   "url",
		Short: "Print the URL to paste into a network, so that it reports sales",
		Long: `Print the URL to paste into a network, with its macros, so that it reports sales. This creates a new token for the URL,
unless you set --token. Any remaining steps are printed to standard error.`,
		Example: `  turnout postbacks url --network awin --host go.example.com`,
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			n := postback.Network{Query: "click_id=CLICK_ID&txid=ORDER&payout=AMOUNT&currency=CURRENCY&status=STATUS"}
			var err error
			if network != "" {
				if n, err = postback.FindNetwork(network); err != nil {
					return usage.Errorf("--network: %v", err)
				}
			}
			var c *client.Client
			if host == "" || token == "" {
				if c, err = o.Client(); err != nil {
					return err
				}
			}
			if host == "" {
				if host, err = defaultHost(cmd.Context(), c); err != nil {
					return err
				}
			}
			base, err := postbackBase(host)
			if err != nil {
				return err
			}
			if token == "" {
				if token, err = newPostbackToken(cmd.Context(), c, n.Name); err != nil {
					return err
				}
			}
			address := base + "?token=" + url.QueryEscape(token) + "&" + n.Query
			if _, err := fmt.Fprintln(cmd.OutOrStdout(), address); err != nil {
				return err
			}
			printURLInstructions(cmd.ErrOrStderr(), &n, address)
			return nil
		},
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&network, "network", "", "`name` of the network: "+strings.Join(postback.NetworkNames(), ", "))
	cmd.Flags().StringVar(&host, "host", "", "`host` of your links, such as go.example.com, or http://HOST:PORT (default: the setting public_url, or the host with most links)")
	cmd.Flags().StringVar(&token, "token", "", "`token` that allows postbacks (default: a new one)")
	_ = cmd.RegisterFlagCompletionFunc("network", cobra.FixedCompletions(postback.NetworkNames(), cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// postbackBase returns the URL of the postback endpoint on host.
func postbackBase(host string) (string, error) {
	origin, err := originOf(host)
	return origin + "/_/postback", err
}

// originOf returns the scheme and host that the flag --host specifies. The scheme is https unless host
// includes one.
func originOf(host string) (string, error) {
	address := host
	if !strings.Contains(host, "://") {
		address = "https://" + host
	}
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http" || strings.Trim(u.Path, "/") != "" {
		return "", usage.Errorf("--host: %q is not a host; want one such as go.example.com or http://127.0.0.1:8080", host)
	}
	return u.Scheme + "://" + u.Host, nil
}

// hostPlaceholder stands in for the host in a postback URL if no link has a specific host.
const hostPlaceholder = "YOUR-HOST"

// defaultHost returns the default for the flag --host, which is the setting public_url. If that is
// unset, it returns the most common host among the first 1,000 links, ignoring wildcards, or else
// hostPlaceholder.
func defaultHost(ctx context.Context, c *client.Client) (string, error) {
	var settings struct {
		PublicURL string `json:"public_url"`
	}
	if err := c.GetJSON(ctx, "/v1/settings", &settings); err != nil || settings.PublicURL != "" {
		return settings.PublicURL, err
	}
	var page api.LinkPage[linkSummary]
	if err := c.GetJSON(ctx, "/v1/links?limit=1000", &page); err != nil {
		return "", err
	}
	host, links := hostPlaceholder, map[string]int{}
	for _, l := range page.Links {
		if strings.HasPrefix(l.Domain, "*") {
			continue
		}
		links[l.Domain]++
		if links[l.Domain] > links[host] {
			host = l.Domain
		}
	}
	return host, nil
}

// newPostbackToken creates a token with the scope postback and returns its plaintext. The token's
// note includes the name of the network.
func newPostbackToken(ctx context.Context, c *client.Client, network string) (string, error) {
	var made api.Token
	if err := c.SendJSON(ctx, http.MethodPost, "/v1/tokens", map[string]any{
		"scopes": []string{"postback"}, "note": strings.TrimSpace("postbacks " + network),
	}, &made); err != nil {
		return "", err
	}
	return made.Token, nil
}

// printURLInstructions prints the remaining steps for setting up the postback URL.
func printURLInstructions(w io.Writer, n *postback.Network, address string) {
	if strings.Contains(address, hostPlaceholder) {
		fmt.Fprintf(w, "Put the host of your links in place of %s, or name it with --host.\n", hostPlaceholder)
	}
	if n.Name == "" {
		fmt.Fprintln(w, "Put the network's macros in place of the words in capitals.")
	} else {
		fmt.Fprintf(w, "Links to %s carry the click id there as %s={click_id}.\n", n.Name, n.ClickParam)
	}
	for _, note := range n.Notes() {
		fmt.Fprintln(w, note)
	}
	fmt.Fprintf(w, "Try it out with a sale that is never counted: turnout postbacks test '%s'\n", address)
}

func postbacksTestCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "test URL",
		Short: "Send a test sale to the URL that you gave a network; it is never counted",
		Long: `Send a test sale to the URL that you gave a network, with values in place of its macros. It is checked like the network's
reports, but never counted. A network can test the URL itself with the click ID "test".`,
		Example: `  turnout postbacks test "$(turnout postbacks url --network awin --host go.example.com)"`,
		Args:    argsBetween(1, 1, "the URL that turnout postbacks url prints, in quotes"),
		RunE: func(cmd *cobra.Command, args []string) error {
			address, query, _ := strings.Cut(strings.TrimSpace(args[0]), "?")
			if u, err := url.Parse(address); err != nil || u.Scheme != "http" && u.Scheme != "https" || !strings.HasSuffix(u.Path, "/_/postback") {
				return usage.Errorf("%q is not a postback URL; want one from turnout postbacks url, in quotes", address)
			}
			return sendTestPostback(cmd.Context(), cmd.OutOrStdout(), address+"?"+postback.Sample(query))
		},
	}
}

// sendTestPostback sends a test postback to address and prints how the node interpreted it.
func sendTestPostback(ctx context.Context, w io.Writer, address string) error {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	var failed *url.Error
	if errors.As(err, &failed) {
		return fmt.Errorf("report to %s: %w", req.URL.Host, failed.Err) // omit the URL, which contains the token
	} else if err != nil {
		return err
	}
	defer res.Body.Close()
	var v struct {
		Result, TxID, Status, Payout, Currency, Detail string
	}
	body, err := io.ReadAll(io.LimitReader(res.Body, 64<<10))
	if err != nil {
		return fmt.Errorf("read answer of %s: %w", req.URL.Host, err)
	}
	// Ignore the error: in a problem, "status" is a number, but the other fields are still decoded.
	_ = json.Unmarshal(body, &v)
	switch {
	case v.Result == "test":
		_, err := fmt.Fprintf(w, "It works: %s of %s %s, order %q. Nothing was counted.\n", v.Status, v.Payout, v.Currency, client.Printable(v.TxID))
		return err
	case v.Detail != "":
		return fmt.Errorf("the test sale was refused with %d: %s", res.StatusCode, client.Printable(v.Detail))
	}
	return fmt.Errorf("%s answered %s, which is not a response from Turnout: does the host point to your nodes?", req.URL.Host, res.Status)
}
