package command

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"turnout/node/command/client"
	"turnout/raftstore/link"
	"turnout/sales/salesapi"
)

func storesLinksCommand() *cobra.Command {
	var o client.Options
	var correct bool
	cmd := &cobra.Command{
		Use:   "links NAME",
		Short: "List the partners' links that can lose sales in a store, and correct them",
		Long: `List the partners' links whose click ID the store would miss without the shop script. WooCommerce needs a UTM parameter in
the destination, and Shopify needs the click ID within its first 255 characters.

--correct adds utm_source=affiliate, or moves the click ID to the front. The short links stay the same.`,
		Example: `  turnout stores links shop --correct`,
		Args:    argsBetween(1, 1, "the name of a store"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			var found salesapi.StoreLinks
			if err := c.GetJSON(cmd.Context(), storePath(args[0])+"/links", &found); err != nil {
				return err
			}
			out := cmd.OutOrStdout()
			if found.Total == 0 {
				fmt.Fprintln(out, "All partners' links with a click ID work with this store.")
			}
			for i := range found.Links {
				l := &found.Links[i]
				result := l.Problem
				if correct && l.Correction != nil {
					if err := correctStoreLink(cmd.Context(), c, l); err != nil {
						return fmt.Errorf("correct the link %s: %w", l.Slug, err)
					}
					result = "corrected"
				}
				fmt.Fprintf(out, "%s (%s): %s\n", l.Slug, l.Target, result)
			}
			if more := found.Total - len(found.Links); more > 0 {
				fmt.Fprintf(out, "%d more are listed once these are corrected.\n", more)
			}
			return nil
		}),
	}
	o.Register(cmd)
	cmd.Flags().BoolVar(&correct, "correct", false, "correct the links that can be corrected")
	return cmd
}

// correctStoreLink applies the correction of l. It fails if the link has changed since it was listed.
func correctStoreLink(ctx context.Context, c *client.Client, l *salesapi.StoreLink) error {
	body, err := json.Marshal(l.Correction)
	if err != nil {
		return err
	}
	query := url.Values{"domain": {l.Domain}}
	if l.Match == link.Regex {
		query.Set("match", "regex")
	}
	req, err := c.Request(ctx, http.MethodPatch, "/v1/links/"+url.PathEscape(l.Slug)+"?"+query.Encode(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("If-Match", fmt.Sprintf(`"%d"`, l.Revision))
	resp, err := c.Do(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
