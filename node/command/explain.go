package command

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/node/command/client"
	"turnout/node/command/table"
	"turnout/node/usage"
	"turnout/redirect/explain"
)

// explainOptions holds the flags of "turnout explain".
type explainOptions struct {
	client  client.Options
	query   url.Values
	domain  string
	headers []string
	head    bool
	bare    bool
	json    bool
}

func explainCommand() *cobra.Command {
	e := explainOptions{query: url.Values{}}
	cmd := &cobra.Command{
		Use:   "explain SLUG|URL",
		Short: "Show what a visitor would get, and why",
		Long: `Show what a visitor would get, and why. The steps of a redirect are listed in order, up to the one that decided, which is
marked >. Nothing is counted, used up or logged.

Everything you leave out defaults to Firefox on Linux in English; --bare --ua curl/8 is a script. --at changes the time
for the link and its rules, but fraud rules and limits use the node's current counts. --json also has each fraud signal
with its count and threshold. Tokens without the scope clicks:read get a result that ignores bans.

If no link is found, note that only the most specific wildcard domain with links or settings is searched, and that
/robots.txt, /favicon.ico and paths below /_/ and /.well-known/ have their own answers.`,
		Example: `  turnout explain go/summer-deal --country DE
  turnout explain https://go.example.com/summer --ip 203.0.113.7 --country US --header 'X-Plan: gold'`,
		Args: argsBetween(1, 1, "the slug of a link, or the URL that the visitor follows"),
		RunE: func(cmd *cobra.Command, args []string) error { return e.run(cmd, args[0]) },
	}
	e.client.Register(cmd)
	f := cmd.Flags()
	for name, usage := range explainFlagUsage {
		f.Func(name, usage, func(v string) error { e.query.Set(name, v); return nil })
	}
	f.StringVar(&e.domain, "domain", "", "`host` at which the visitor opens a SLUG (default: that of the public address, or localhost)")
	f.StringArrayVar(&e.headers, "header", nil, "another header, as `Name:value`; repeatable")
	f.BoolVar(&e.head, "head", false, "send a HEAD request")
	f.BoolVar(&e.bare, "bare", false, "send only what you specify here, without a browser's usual headers")
	f.BoolVar(&e.json, "json", false, "print the API's response as JSON")
	return cmd
}

// explainFlagUsage maps flag names to their help texts. Each of these flags is passed to the API as
// a query parameter with the same name.
var explainFlagUsage = map[string]string{
	"ip":       "`address` of the visitor",
	"country":  "`code` of the country, as a trusted proxy would say it",
	"ua":       "`User-Agent`; empty: none",
	"lang":     "`Accept-Language`",
	"referrer": "`URL` that the visitor comes from",
	"at":       "`time` of the visit, such as 2026-11-27T09:00:00Z (default: now)",
	"node":     "`id` of the node that answers (default: the node asked)",
}

// urlOf returns the URL that arg stands for. arg is a URL, with or without its scheme, or a slug. Each can
// have a query.
func (e *explainOptions) urlOf(ctx context.Context, c *client.Client, arg string) (string, error) {
	slug, _, _ := strings.Cut(arg, "?")
	if strings.Contains(slug, "://") {
		if e.domain != "" {
			return "", usage.Errorf("--domain: is only for a slug, but %q is a URL", arg)
		}
		return arg, nil
	}
	if first, _, ok := strings.Cut(slug, "/"); ok && strings.ContainsAny(first, ".:") && e.domain == "" {
		// This begins with a host, unless a link has that slug.
		if _, err := c.Send(ctx, http.MethodGet, "/v1/links/"+url.PathEscape(slug), nil); client.HasKind(err, api.KindNotFound) {
			return "https://" + arg, nil
		}
	}
	public, err := publicURL(ctx, c)
	if err != nil {
		return "", err
	}
	origin := linkOrigin(e.domain, cmp.Or(public, "http://localhost"))
	if origin == "" {
		return "", usage.Errorf("--domain: %q is a wildcard; want one of its hosts", e.domain)
	}
	return origin + pathOfSlug(slug) + arg[len(slug):], nil
}

func (e *explainOptions) run(cmd *cobra.Command, arg string) error {
	c, err := e.client.Client()
	if err != nil {
		return err
	}
	address, err := e.urlOf(cmd.Context(), c, arg)
	if err != nil {
		return err
	}
	e.query.Set("url", address)
	e.query["header"] = e.headers
	if e.head {
		e.query.Set("method", "HEAD")
	}
	if e.bare {
		e.query.Set("bare", "true")
	}
	body, err := c.Get(cmd.Context(), "/v1/explain?"+e.query.Encode())
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Field == "url" {
		return usage.Errorf("URL %q: %s", e.query.Get("url"), strings.TrimPrefix(p.Detail, "url: "))
	}
	if err != nil {
		return client.AsUsage(err)
	}
	defer body.Close()
	b, err := io.ReadAll(body)
	if err != nil {
		return fmt.Errorf("explain %s: %w", e.query.Get("url"), err)
	}
	if e.json {
		_, err := cmd.OutOrStdout().Write(b)
		return err
	}
	var a explain.Explanation
	if err := json.Unmarshal(b, &a); err != nil {
		return fmt.Errorf("explain %s: %w", e.query.Get("url"), err)
	}
	_, err = cmd.OutOrStdout().Write(printExplanation(&a))
	return err
}

// printExplanation formats a as a table. Untrusted text is escaped with [client.Printable].
func printExplanation(a *explain.Explanation) []byte {
	var out bytes.Buffer
	w := table.New(&out)
	v := &a.Visitor
	known := []string{v.IP, v.Country, v.Region, v.City, v.Device, v.OS, v.Browser, v.Language}
	if v.ASN != 0 {
		known = append(known, fmt.Sprintf("AS%d", v.ASN))
	}
	fmt.Fprintf(w, "visitor\t%s (%s, a %s)\n", client.Printable(joinKnown(known)), v.Agent, v.Kind)
	domains := choose(len(a.Lookup.Domains) == 0, "no domain", strings.Join(a.Lookup.Domains, ", "))
	fmt.Fprintf(w, "looked up\t%s%s on %s\n", a.Request.Host, client.Printable(a.Request.Path), client.Printable(domains))
	for _, s := range a.Steps {
		if s.Result == explain.NotReached {
			continue
		}
		fmt.Fprintf(w, "%s %s\t%s\n", choose(s.Result == explain.Decided, ">", " "), s.Step, client.Printable(s.Why))
		printDetails(w, a, s.Step)
	}
	fmt.Fprintf(w, "answer\t%s\n", client.Printable(formatResult(&a.Result)))
	for _, notice := range a.Notices {
		fmt.Fprintf(w, "notice\t%s\n", client.Printable(notice))
	}
	_ = w.Flush() // writing to a buffer cannot fail
	return out.Bytes()
}

// printDetails prints the signals, rules or split that belong to the given step.
func printDetails(w io.Writer, a *explain.Explanation, step string) {
	switch {
	case step == "fraud" && a.Fraud != nil:
		for _, s := range a.Fraud.Signals {
			if s.Triggered && s.Points > 0 {
				fmt.Fprintf(w, "\t  %s: %d points%s\n", s.Signal, s.Points, formatSignalCount(&s))
			}
		}
	case step == "rules":
		for _, r := range a.Rules {
			fmt.Fprintf(w, "\t  rule %d %s\n", r.Rule, choose(r.Matched, "matches", "does not match"))
			printChecks(w, r.Checks, "    ")
		}
	case step == "split" && a.Split != nil:
		fmt.Fprintf(w, "\t  by the %s %s\n", choose(a.Split.Sticky, "visitor's hash", "random number"), a.Split.Hash)
	}
}

// formatSignalCount formats the count and threshold of a rate-based signal. It returns "" for other
// signals.
func formatSignalCount(s *explain.Signal) string {
	if s.Count == nil || s.Over == nil {
		return ""
	}
	return fmt.Sprintf(", %d within %s where %d are allowed", *s.Count, s.Within, *s.Over)
}

func printChecks(w io.Writer, checks []explain.Check, indent string) {
	for _, c := range checks {
		got := "is " + choose(c.Got == "", "unknown", client.Printable(c.Got))
		if c.Not != nil {
			got = client.Printable(c.Got)
		}
		fmt.Fprintf(w, "\t%s%s %s: %s; %s\n", indent, choose(c.Holds, "+", "-"), client.Printable(c.Field), client.Printable(c.Wanted), got)
		printChecks(w, c.Not, indent+"    ")
	}
}

// formatResult returns a one-line summary of the response to the visitor.
func formatResult(r *explain.Result) string {
	line := fmt.Sprint(r.Status)
	if r.Target != nil {
		line += " " + *r.Target
	}
	if r.Counts {
		return line + " (counts)"
	}
	return line + " (does not count)"
}

// joinKnown joins the non-empty words with commas. It returns "unknown" if there are none.
func joinKnown(words []string) string {
	words = slices.DeleteFunc(words, func(w string) bool { return w == "" })
	return cmp.Or(strings.Join(words, ", "), "unknown")
}
