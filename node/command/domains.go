package command

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/internal/charset"
	"turnout/node/command/client"
	"turnout/node/usage"
	"turnout/raftstore/link"
)

func domainsCommand() *cobra.Command {
	return groupCommand("domains", "List, show, change and delete settings of individual domains",
		domainsListCommand(), domainsShowCommand(), domainsSetCommand(), domainsRmCommand(), domainsDNSCommand())
}

func domainPath(host string) string { return "/v1/domains/" + url.PathEscape(host) }

func domainsListCommand() *cobra.Command {
	return listCommand("List domains with their own settings", "/v1/domains", func(w io.Writer, v *api.DomainList) error {
		fmt.Fprintln(w, "HOST\tSETTINGS")
		for _, d := range v.Domains {
			var fields bytes.Buffer
			if err := printFields(&fields, d.Settings); err != nil {
				return err
			}
			lines := strings.Split(strings.TrimSuffix(fields.String(), "\n"), "\n")
			for i, line := range lines {
				fmt.Fprintf(w, "%s\t%s\n", choose(i == 0, d.Host, ""), line)
			}
		}
		return nil
	})
}

func domainsShowCommand() *cobra.Command {
	return showCommand("show HOST", "Show the settings of a domain", "the host of a domain", domainPath)
}

func domainsSetCommand() *cobra.Command {
	var o client.Options
	var asJSON bool
	changes := patch{}
	cmd := &cobra.Command{
		Use:   "set HOST",
		Short: "Change the settings of a domain",
		Long: `Change some settings of a domain. Use an empty value, as in --default-target '', to go back to the cluster's setting.

A host also serves the files of *.example.com and *; for the same path, the more specific domain wins. A domain's files
can total 256 KiB. JSON is sent as application/json, everything else as plain text. These visits aren't recorded, and
links can't use these paths.`,
		Example: `  turnout domains set go.example.com --default-target https://www.example.com/ --case fold
  turnout domains set go.example.com --file .well-known/assetlinks.json=assetlinks.json`,
		Args: argsBetween(1, 1, "the host of a domain"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(changes) == 0 {
				return usage.Errorf("%s: nothing to set: specify fields such as --default-target; see: %s --help", cmd.CommandPath(), cmd.CommandPath())
			}
			c, err := o.Client()
			if err != nil {
				return err
			}
			answer, err := c.Send(cmd.Context(), http.MethodPatch, domainPath(args[0]), changes)
			if err != nil {
				return withFlagNames(err)
			}
			if asJSON {
				_, err = cmd.OutOrStdout().Write(answer)
				return err
			}
			if err := printFields(cmd.OutOrStdout(), answer); err != nil || changes["https"] != link.HTTPSAuto.String() {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "\nOnce the certificate is issued, this DNS record saves first-time visitors a round trip:\n  %s\n", httpsRecord(args[0], 443))
			return printCertificateOrder(cmd.Context(), c, cmd.OutOrStdout(), args[0])
		},
	}
	o.Register(cmd)
	changes.fieldFlags(cmd.Flags(), link.DomainSettings{}, map[string]string{
		"default_target": "`URL` for visitors if no link matches",
		"default_status": "`status` of the redirect to the default target",
		"case":           "`fold`: a lowercase slug also matches other spellings; or exact",
		"slug_from":      "which part of a path is the slug: `path` or last_segment",
		"own_links_only": "`true` or false: true ignores links of all hosts and other less specific domains",
		"https":          "`auto`: get certificates for the domain and renew them; or off",
		"http":           "with --https auto, what visitors without TLS get: `redirect` to https, or answer",
		"hsts_max_age":   "`seconds` for which browsers use only https",
		"prefetch":       "how to answer browser prefetches: `deny` (503) or serve",
	}, "files")
	cmd.Flags().Func("file", "`PATH=FILE`: serve a text file at a path such as .well-known/assetlinks.json or robots.txt; without a FILE, stop serving it; repeatable", changes.addFile)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the API's response as JSON")
	return cmd
}

// addFile parses a --file value, PATH=FILE, and adds the contents of FILE to the patch. An empty
// FILE removes the path.
func (p patch) addFile(s string) error {
	path, name, ok := strings.Cut(s, "=")
	if !ok {
		return errors.New("want a path and a file, as robots.txt=robots.txt")
	}
	files, _ := p["files"].(map[string]any)
	if files == nil {
		files = map[string]any{}
		p["files"] = files
	}
	files[strings.TrimPrefix(path, "/")] = nil
	if name == "" {
		return nil
	}
	text, err := os.ReadFile(name)
	if err == nil {
		files[strings.TrimPrefix(path, "/")] = string(charset.ToUTF8(text))
	}
	return err
}

// httpsRecord returns the DNS record (RFC 9460) that announces HTTP/3 for host, in zone file syntax.
func httpsRecord(host string, port uint16) string {
	if canonical, err := link.CanonicalHost(host); err == nil {
		host = canonical
	}
	if port != 443 {
		return fmt.Sprintf(`_%d._https.%s. 3600 IN HTTPS 1 %[2]s. alpn="h3"`, port, host)
	}
	return host + `. 3600 IN HTTPS 1 . alpn="h3"`
}

func domainsDNSCommand() *cobra.Command {
	var port uint16
	cmd := &cobra.Command{
		Use:   "dns HOST...",
		Short: "Print the DNS records that let first-time visitors use HTTP/3",
		Long: `Print the HTTPS record for each host, to add next to its A and AAAA records. Browsers that see the record use HTTP/3
on their first visit, and go straight to https for an http:// link. Add it only once the host has a certificate.`,
		Example: "  turnout domains dns go.example.com",
		Args:    argsBetween(1, 1<<20, "the hosts of domains"),
		RunE: func(cmd *cobra.Command, hosts []string) error {
			var records strings.Builder
			for _, host := range hosts {
				_, err := link.CanonicalHost(host)
				switch {
				case err != nil:
					return usage.Errorf("%s: %v", cmd.CommandPath(), err)
				case port == 0:
					return usage.Errorf("%s: --port 0 is not between 1 and 65535", cmd.CommandPath())
				case host == link.AnyDomain || port != 443 && strings.HasPrefix(host, "*"):
					return usage.Errorf("%s: there is no record for %q on port %d: specify a host such as go.example.com", cmd.CommandPath(), host, port)
				}
				records.WriteString(httpsRecord(host, port) + "\n")
			}
			_, err := io.WriteString(cmd.OutOrStdout(), records.String())
			return err
		},
	}
	cmd.Flags().Uint16Var(&port, "port", 443, "the `port` in your links' URLs")
	return cmd
}

func domainsRmCommand() *cobra.Command {
	return rmCommand("rm HOST...", "Delete settings of domains; the cluster's apply again, and links stay", "the hosts of domains", domainPath)
}
