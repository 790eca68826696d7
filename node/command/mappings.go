package command

import (
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"turnout/node/command/client"
	"turnout/sales/salesapi"
)

func mappingPath(name string) string { return "/v1/mappings/" + url.PathEscape(name) }

func mappingsCommand() *cobra.Command {
	cmd := groupCommand("mappings", "List, show and remove the saved options for importing conversions, costs and earnings",
		listCommand("List the saved mappings", "/v1/mappings", printMappings),
		showCommand("show NAME", "Show a saved mapping", "the name of a mapping", mappingPath),
		rmCommand("rm NAME...", "Remove saved mappings", "the names of mappings", mappingPath),
	)
	cmd.Long = `A mapping holds the options for reading the files of one network or ad account. To save one, add --save-mapping NAME to
turnout import conversions, costs or earnings. To use it, add --mapping NAME. Other flags take precedence over it, so
using both flags changes a saved mapping.

Mappings are stored on all nodes and in backups. You can save up to 1,000.`
	cmd.Example = `  turnout import conversions november.csv --column payout='Your share' --currency EUR --save-mapping shop
  turnout import conversions december.csv --mapping shop`
	return cmd
}

// addMappingFlags adds the flags that use and save a mapping to the parameters of an import.
func addMappingFlags(params *pflag.FlagSet) {
	params.String("mapping", "", "use the options that were saved under this `name`; see turnout mappings")
	params.String("save-mapping", "", "after the import, save its options under this `name`")
}

func printMappings(w io.Writer, list *salesapi.MappingList) error {
	fmt.Fprintln(w, "NAME\tKIND\tOPTIONS")
	for _, m := range list.Mappings {
		var options []string
		for _, field := range slices.Sorted(maps.Keys(m.Columns)) {
			options = append(options, fmt.Sprintf("%s from %q", field, m.Columns[field]))
		}
		for _, column := range m.SkipColumns {
			options = append(options, fmt.Sprintf("skip %q", column))
		}
		for _, word := range slices.Sorted(maps.Keys(m.Statuses)) {
			options = append(options, fmt.Sprintf("%q is %s", word, m.Statuses[word]))
		}
		for _, label := range m.TotalLabels {
			options = append(options, fmt.Sprintf("%q is a total", label))
		}
		for _, text := range m.Assign {
			options = append(options, "assign "+text)
		}
		if m.IgnoreTotals {
			options = append(options, "ignore totals")
		}
		for _, o := range [][2]string{{"currency", m.Currency}, {"dates", m.Dates}, {"decimal", m.Decimal}, {"tz", m.Zone}, {"filter", m.Filter}, {"source", m.Source}} {
			if o[1] != "" {
				options = append(options, o[0]+" "+o[1])
			}
		}
		fmt.Fprintf(w, "%s\t%s\t%s\n", client.Printable(m.Name), m.Kind, client.Printable(strings.Join(options, ", ")))
	}
	return nil
}
