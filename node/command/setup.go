package command

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/internal/retry"
	"turnout/node/command/client"
	"turnout/node/usage"
	"turnout/raftstore/link"
)

// certificateWait limits how long setup waits for a certificate, which usually takes a few seconds.
const certificateWait = 3 * time.Minute

// A setup holds the state of one run of the command.
type setup struct {
	// These fields are set by flags.
	acceptTerms, console, partnerPage, skipChecks bool
	directory                                     string

	cmd     *cobra.Command
	client  *client.Client
	answers *bufio.Reader
	out     io.Writer // for progress and questions
	host    string
}

func setupCommand(network network) *cobra.Command {
	var o client.Options
	var s setup
	cmd := &cobra.Command{
		Use:   "setup HOST",
		Short: "Put links and the console on your domain, with HTTPS",
		Long: `Put links and the console on your domain, with HTTPS.

First point the DNS records of HOST at this machine or your load balancer, and open ports 80 and 443. The command checks
both, asks its questions, gets a certificate, makes HOST the public address, and prints a link that signs you in. If
HOST already has working HTTPS, such as from a load balancer, no certificate is ordered.

In a cluster, run it on any one voter. You can run it again, for example to change an answer. A flag replaces its
question, and without any input, the current setting stays.`,
		Example: `  turnout setup go.example.com
  turnout setup go.example.com --accept-terms --console --partner-page=false`,
		Args: argsBetween(1, 1, "a host name such as go.example.com"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) (err error) {
			if s.host, err = parseSetupHost(args[0]); err != nil {
				return err
			}
			s.cmd = cmd
			s.client = c
			s.answers = bufio.NewReader(cmd.InOrStdin())
			s.out = cmd.ErrOrStderr()
			return s.run(cmd.Context(), network)
		}),
	}
	o.Register(cmd)
	f := cmd.Flags()
	f.BoolVar(&s.acceptTerms, "accept-terms", false, "accept the terms of the certificate authority")
	f.BoolVar(&s.console, "console", false, "publish the console at https://HOST"+link.ConsolePath+"/")
	f.BoolVar(&s.partnerPage, "partner-page", false, "publish the partner page at https://HOST"+link.PartnerPagePath+"/")
	f.StringVar(&s.directory, "acme-directory", "", "`URL` of another certificate authority than Let's Encrypt")
	f.BoolVar(&s.skipChecks, "skip-checks", false, "don't check DNS and the ports, if this machine can't reach its own public address")
	return cmd
}

// parseSetupHost returns the canonical form of a host name. It also accepts a URL without a port or path.
func parseSetupHost(text string) (string, error) {
	name := strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(text), "https://"), "http://"), "/")
	host, err := link.CanonicalHost(name)
	if err != nil || strings.ContainsAny(name, "*:/") || link.CheckCertificateName(host) != nil {
		return "", usage.Errorf("%q is not a public host name such as go.example.com, without a port or path", text)
	}
	return host, nil
}

func (s *setup) run(ctx context.Context, network network) error {
	var current struct {
		ACME        link.ACME `json:"acme"`
		PublicURL   string    `json:"public_url"`
		Console     bool      `json:"public_console"`
		PartnerPage bool      `json:"public_partner_page"`
		PartnerHost string    `json:"partner_page_host"`
	}
	err := s.client.GetJSON(ctx, "/v1/settings?consistent=true", &current)
	if err != nil {
		return err
	}
	if current.PartnerHost == s.host {
		return usage.Errorf("%s is the partner page's own host, where links don't work; choose another name, or remove the setting partner_page_host", s.host)
	}
	hasHTTPS := false
	if !s.skipChecks {
		if hasHTTPS, err = network.check(ctx, s.host, s.out); err != nil {
			return fmt.Errorf("%w\nNothing was changed. If only this machine can't reach %s, add --skip-checks", err, s.host)
		}
	}
	if !hasHTTPS {
		if err := s.askForTerms(ctx, current.ACME); err != nil {
			return err
		}
	}
	address := "https://" + s.host
	// The first run suggests publishing both pages, and later runs suggest what was chosen before.
	first := current.PublicURL != address
	s.ask(ctx, &s.console, "console", "Publish the console at "+address+link.ConsolePath+"/, for people who are signed in?", first || current.Console, current.Console)
	s.ask(ctx, &s.partnerPage, "partner-page", "Publish the partner page at "+address+link.PartnerPagePath+"/?", first && current.PartnerHost == "" || current.PartnerPage, current.PartnerPage)
	if ctx.Err() != nil {
		return errors.New("interrupted; nothing was changed")
	}
	if !hasHTTPS {
		if err := s.orderCertificate(ctx); err != nil {
			return err
		}
	}
	changes := patch{"public_url": address, "public_console": s.console, "public_partner_page": s.partnerPage}
	if _, err := s.client.Send(ctx, http.MethodPatch, "/v1/settings?wait=everywhere", changes); err != nil {
		return err
	}
	fmt.Fprintf(s.out, "\nLinks:        %s/\nConsole:      %s\nPartner page: %s\n\n", address,
		choose(s.console, address+link.ConsolePath+"/", "only on the admin port"),
		choose(s.partnerPage, address+link.PartnerPagePath+"/", cmp.Or(current.PartnerHost, "not published")))
	return printSignInLink(ctx, s.client, false, s.cmd.OutOrStdout(), s.out)
}

// ask sets *v to the answer to a question, unless its flag was given. An empty line means suggested, and the end of
// the input means current. It leaves *v unchanged if ctx is done.
func (s *setup) ask(ctx context.Context, v *bool, flag, question string, suggested, current bool) {
	for answered := s.cmd.Flags().Changed(flag); !answered && ctx.Err() == nil; {
		fmt.Fprintf(s.out, "%s %s ", question, choose(suggested, "[Y/n]", "[y/N]"))
		line, err := s.readLine(ctx)
		switch word := strings.ToLower(strings.TrimSpace(line)); {
		case ctx.Err() != nil:
			fmt.Fprintln(s.out)
		case word == "y", word == "yes", word == "n", word == "no":
			*v, answered = word[0] == 'y', true
		case err != nil:
			*v, answered = current, true
			fmt.Fprintln(s.out, choose(current, "yes", "no"))
		case word == "":
			*v, answered = suggested, true
		}
	}
}

// readLine returns the next line of the input. It gives up when ctx is done, because Ctrl-C doesn't interrupt a read.
func (s *setup) readLine(ctx context.Context) (string, error) {
	var line string
	done := make(chan error, 1)
	go func() {
		var err error
		line, err = s.answers.ReadString('\n')
		done <- err
	}()
	select {
	case err := <-done:
		return line, err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// askForTerms returns an error unless the terms of the certificate authority are accepted.
func (s *setup) askForTerms(ctx context.Context, current link.ACME) error {
	if s.directory = cmp.Or(s.directory, current.Directory); current.AcceptTerms && s.directory == current.Directory {
		return nil
	}
	authority := choose(s.directory == link.LetsEncrypt, "Let's Encrypt (https://letsencrypt.org/repository/)", s.directory)
	s.ask(ctx, &s.acceptTerms, "accept-terms", "The certificate comes from "+authority+". Do you accept its terms?", false, false)
	if !s.acceptTerms {
		return usage.Errorf("HTTPS needs a certificate, so nothing was changed; answer yes or add --accept-terms, or give the node your own with --tls-cert")
	}
	return nil
}

// orderCertificate turns on automatic certificates for the host, and waits for the first one.
func (s *setup) orderCertificate(ctx context.Context) error {
	before, err := s.certificate(ctx)
	if err != nil {
		return err
	}
	if _, err := s.client.Send(ctx, http.MethodPatch, "/v1/settings", patch{"acme": patch{"accept_terms": true, "directory": s.directory}}); err != nil {
		return err
	}
	if _, err := s.client.Send(ctx, http.MethodPatch, domainPath(s.host), patch{"https": link.HTTPSAuto.String()}); err != nil {
		return err
	}
	if before.State != api.CertificateValid && before.Problem != "" { // Don't wait for the next scheduled attempt.
		if _, err := s.client.Send(ctx, http.MethodPost, "/v1/certificates/"+s.host+"/renew", nil); err != nil {
			return err
		}
	}
	fmt.Fprintf(s.out, "Getting a certificate for %s …\n", s.host)
	for start := time.Now(); time.Since(start) < certificateWait && retry.Sleep(ctx, 250*time.Millisecond); {
		switch c, err := s.certificate(ctx); {
		case err != nil || c.State == api.CertificateValid:
			return err
		case c.Problem != "" && (c.NextTry == nil || c.NextTry.After(time.Now())): // Otherwise an attempt is in progress.
			return fmt.Errorf("there is no certificate: %s\n%s\nThen run this command again", client.Printable(c.Problem), client.Printable(c.Action))
		}
	}
	return cmp.Or(ctx.Err(), fmt.Errorf("the certificate for %s hasn't been issued yet; see turnout certificates list, and run this command again", s.host))
}

// certificate returns the state of the host's certificate, which is zero if none has been ordered.
func (s *setup) certificate(ctx context.Context) (api.Certificate, error) {
	var list api.CertificateList
	err := s.client.GetJSON(ctx, "/v1/certificates?consistent=true", &list)
	if i := slices.IndexFunc(list.Certificates, func(c api.Certificate) bool { return c.Domain == s.host }); i >= 0 {
		return list.Certificates[i], err
	}
	return api.Certificate{}, err
}
