package command

import (
	"encoding/json"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"turnout/api"
	"turnout/clicklog/click"
	"turnout/clicklog/sink/clickhouse"
	"turnout/node/command/client"
	"turnout/node/usage"
	"turnout/sales/salesapi"
)

func clickHouseCommand() *cobra.Command {
	return groupCommand("clickhouse", "Print SQL for the tables of the clickhouse sink", clickHouseSchemaCommand(), clickHouseEraseCommand())
}

const clickHouseDatabaseHelp = "`name` of the database, as in the sink's URL"

func clickHouseSchemaCommand() *cobra.Command {
	var setup clickhouse.Setup
	cmd := &cobra.Command{
		Use:   "schema",
		Short: "Print the SQL that creates the tables",
		Long: `Print the SQL that creates the database and the tables clicks, sales and gaps. Turnout never runs it itself. Running it
again changes nothing.

Without flags, it is for a single server. With --on-cluster, every server of that cluster gets a replica of each table, and
needs a different value for the macro {replica}.`,
		Example: `  turnout clickhouse schema | clickhouse-client --multiquery
  turnout clickhouse schema --on-cluster main >schema.sql`,
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("on-cluster") && setup.Cluster == "" {
				return usage.Errorf("--on-cluster is empty: want the name of a cluster in system.clusters")
			}
			sql, err := clickhouse.Schema(setup)
			if err != nil {
				return usage.Errorf("%w", err)
			}
			_, err = io.WriteString(cmd.OutOrStdout(), sql)
			return err
		},
	}
	f := cmd.Flags()
	f.StringVar(&setup.Database, "database", clickhouse.DefaultDatabase, clickHouseDatabaseHelp)
	f.StringVar(&setup.Cluster, "on-cluster", "", "for replicated tables on the ClickHouse cluster with this `name`")
	f.BoolVar(&setup.Cloud, "cloud", false, "for ClickHouse Cloud")
	return cmd
}

func clickHouseEraseCommand() *cobra.Command {
	var o client.Options
	var database string
	cmd := &cobra.Command{
		Use:   "erase RECEIPT",
		Short: "Print the SQL that repeats an erasure in the tables",
		Long: `Print the SQL that repeats an erasure in the tables. RECEIPT is a file with the output of "turnout clicks erase".

The statements clear the personal data of the receipt's clicks and of their sales, and keep the counts and the money. They
also keep the cost and the parameters that identify a partner, which the command gets from a node. They are the same for
one server, replicated tables and Cloud.

Run them once the erasure is no longer pending. Until then, a node can still ship the data.`,
		Example: `  turnout clicks erase --visitor d2ed611ff889f928 >receipt.json
  turnout clickhouse erase receipt.json | clickhouse-client --multiquery`,
		Args: argsBetween(1, 1, "the file of a receipt"),
		RunE: o.WithClient(func(cmd *cobra.Command, c *client.Client, args []string) error {
			receipt, err := readEraseReceipt(args[0])
			if err != nil {
				return err
			}
			var list salesapi.PartnerList
			if err := c.GetJSON(cmd.Context(), "/v1/partners", &list); err != nil {
				return err
			}
			var keep click.KeptParameters
			for _, p := range list.Partners {
				for name, value := range p.Settings.Params {
					keep = append(keep, click.Parameter{Name: name, Value: value})
				}
			}
			sql, err := clickhouse.Erasure(database, receipt.ClickIDs, keep)
			if err != nil {
				return usage.Errorf("%w", err)
			}
			if len(receipt.MissingNodes) > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "Some nodes are missing from this receipt, and may have more clicks. When they are back, repeat this with the output of: turnout clicks erasures %s\n",
					client.Printable(receipt.ID))
			}
			_, err = io.WriteString(cmd.OutOrStdout(), sql)
			return err
		}),
	}
	o.Register(cmd)
	cmd.Flags().StringVar(&database, "database", clickhouse.DefaultDatabase, clickHouseDatabaseHelp)
	return cmd
}

// readEraseReceipt reads a receipt from a file. It returns an error if the receipt has no click IDs.
func readEraseReceipt(path string) (receipt api.EraseReceipt, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return receipt, err
	}
	if err := json.Unmarshal(text, &receipt); err != nil {
		return receipt, fmt.Errorf(`%s: want the output of "turnout clicks erase": %w`, path, err)
	}
	if len(receipt.ClickIDs) == 0 {
		return receipt, fmt.Errorf(`%s has no click_ids: the erasure found no clicks, or was already complete; want the output of "turnout clicks erase"`, path)
	}
	return receipt, nil
}
