package costfiles

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"turnout/internal/money"
	"turnout/internal/sheet/sheettest"
	"turnout/sales/salesapi"
)

// readRows describes the rows of file, or the reason why it is refused.
func readRows(file string, m salesapi.TableMapping) string {
	env := Environment{DefaultCurrency: "USD", Now: time.Date(2026, 12, 24, 12, 0, 0, 0, time.UTC)}
	f, err := Open(sheettest.Source(file), salesapi.CostTableOptions{TableMapping: m, Zone: time.UTC}, env, &salesapi.TableImportResult{})
	if err != nil {
		return "refused: " + err.Error()
	}
	defer f.Close()
	var rows []string
	for r, err := range f.Rows() {
		switch {
		case err != nil:
			return "failed: " + err.Error()
		case r.Err != nil:
			rows = append(rows, fmt.Sprintf("line %d: %v", r.Line, r.Err))
		default:
			rows = append(rows, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", r.Date.Format("Jan2"), r.Conditions[0].Value, money.Format(r.Amount), r.Currency)))
		}
	}
	return strings.Join(rows, " | ")
}

// A layoutTest is a file and what readRows returns for it. If want ends in "…", it is a prefix.
type layoutTest struct {
	name, file string
	mapping    salesapi.TableMapping
	want       string
}

func runLayoutTests(t *testing.T, tests []layoutTest) {
	t.Helper()
	for _, tt := range tests {
		got := readRows(tt.file, tt.mapping)
		if prefix, ok := strings.CutSuffix(tt.want, "…"); got != tt.want && (!ok || !strings.HasPrefix(got, prefix)) {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

var inferred salesapi.TableMapping

func TestTotalRows(t *testing.T) {
	const head, rows = "Campaign,Day,Cost\n", "Tea,2026-12-20,21.37\nCups,2026-12-20,4.11\n"
	const both = "Dec20 Tea 21.37 | Dec20 Cups 4.11"
	runLayoutTests(t, []layoutTest{
		{"totals that have a day", head + rows + "Total: Campaigns,2026-12-20,25.48\nTotal: Account,2026-12-20,25.48\n", inferred, both},
		{"the account has more campaigns", head + rows + "Total: Filtered,,25.48\nTotal: Account,,99.00\n", inferred, both},
		{"an unlabeled summary comes first", head + ",,25.48\n" + rows, inferred, both},
		{"a label in an unknown language", head + rows + "Samtals,,25.48\n", inferred, both},
		{"a row is missing above a cumulative total", head + rows + "누적,,31.48\n", inferred, "refused: line 4: the file's total is 31.48…"},
		{"computed before rounding", head + rows + "Total,,25.49\n", inferred, both},
		{"an average", head + rows + "Average,,12.74\n", inferred, both},
		{"an average in a skipped column", "Account," + head + "Shop,Tea,2026-12-20,21.37\nAverage,,,21.37\n", inferred, "Dec20 Tea 21.37"},
		{"an average of an account", "Account,Day,Campaign,Ad group,Cost\nShop,2026-12-20,Tea,a,21.37\nShop,2026-12-20,Cups,b,4.11\nShop,,,Average,12.74\n", inferred, both},
		{"a ranking is no average", "Day,Campaign,Cost,Quality ranking\n2026-12-20,Tea,21.37,Average\n,Cups,4.11,Average\n", inferred, both},
		{"subtotals", head + rows + ",2026-12-20,25.48\nTea,2026-12-21,1.00\n,2026-12-21,1.00\nGrand Total,,26.48\n", inferred, both + " | Dec21 Tea 1.00"},
		{"a row is missing", head + rows + "Total,,31.48\n", inferred, "refused: line 4: the file's total is 31.48, but its rows add up to 25.48; check that the file is complete and unfiltered, or set ignore_totals=true…"},
		{"a row is missing above an unlabeled total", head + rows + ",,31.48\n", inferred, "refused: line 4: the file's total is 31.48…"},
		{"a row is missing on purpose", head + rows + "Total,,31.48\n", salesapi.TableMapping{IgnoreTotals: true}, both},
		{"a total that looks like data", head + rows + "Samtals,2026-12-20,25.48\n", inferred, "refused: line 4: the amount 25.48 is the sum of other rows, so the row may be a total; if it is, remove it or set total_label=Samtals…"},
		{"the file's total counts that row", head + rows + "Pots,2026-12-20,25.48\nTotal,,50.96\n", inferred, "refused: line 4: the amount 25.48 is the sum of other rows, so the row may be a total; if it isn't, set ignore_totals=true…"},
		{"an unlabeled total counts that row", head + rows + "Pots,2026-12-20,25.48\n,,50.96\n", inferred, "refused: line 4: the amount 25.48 is the sum of other rows, so the row may be a total; if it isn't, set ignore_totals=true…"},
		{"a total that looks like data, on an ambiguous day", head + "Tea,3/4/2026,21.37\nCups,3/4/2026,4.11\nSamtals,3/4/2026,25.48\n,,25.48\n", inferred,
			"refused: line 4: the amount 25.48 is the sum of other rows, so the row may be a total; if it is, remove it or set total_label=Samtals…"},
		{"a header row that starts like a comment", "Report, all campaigns\n#;Day;Campaign;Cost\n1;2026-12-20;Tea;21,37\n", inferred, "Dec20 Tea 21.37"},
		{"its label is given", head + rows + "Samtals,2026-12-20,25.48\n", salesapi.TableMapping{TotalLabels: []string{"Samtals"}}, both},
		{"it is data", head + rows + "Pots,2026-12-20,25.48\n", salesapi.TableMapping{IgnoreTotals: true}, both + " | Dec20 Pots 25.48"},
		{"round budgets", head + "A,2026-12-20,10\nB,2026-12-20,20\nC,2026-12-20,30\n", inferred, "Dec20 A 10 | Dec20 B 20 | Dec20 C 30"},
		{"a campaign named like a total", head + rows + "Total Fitness,2026-12-20,3.00\n", inferred, both + " | Dec20 Total Fitness 3.00"},
		{"a cost without a campaign", head + "Tea,2026-12-20,21.37\n(not set),2026-12-20,2.00\nCups,2026-12-20,4.11\nTotal,,27.48\n", inferred,
			"Dec20 Tea 21.37 | line 3: the row has an amount, but no campaign, link or the like, and it isn't the total of other rows | Dec20 Cups 4.11"},
		{"joined files", head + rows + head + "Tea,2026-12-21,1.00\n", inferred, both + " | Dec21 Tea 1.00"},
		{"a second table", head + rows + "Cost,Day,Campaign\n1.00,2026-12-21,Tea\n", inferred, "refused: line 4: another table with other columns starts here…"},
	})
}

func TestSubtotalsThatHaveAllKeys(t *testing.T) {
	// file has a row on the same day for each of rows.
	file := func(names string, rows ...string) string {
		return "Day," + names + ",Cost\n2026-12-20," + strings.Join(rows, "\n2026-12-20,") + "\n"
	}
	const adSets, parts = "Campaign,Ad set", "Dec20 Tea 21.37 | Dec20 Tea 4.11"
	const green, black = "Tea,Green,21.37", "Tea,Black,4.11"
	const doubt = "refused: line 2: the row may be a subtotal of the rows that differ from it in the column "
	byAdSet := salesapi.TableMapping{Columns: map[string]string{"campaign": "Campaign", "sub1": "Ad set"}}
	runLayoutTests(t, []layoutTest{
		{"a label", file(adSets, green, black, "Tea,Total,25.48"), inferred, parts},
		{"all", file(adSets, "Tea,All,25.48", "Cups,All,8.00", green, black, "Cups,Big,8.00") + "Total,,,33.48\n", inferred, parts + " | Dec20 Cups 8.00"},
		{"an empty cell", file(adSets, "Tea,,25.48", green, black), inferred, parts},
		{"a used column", file(adSets, "Tea,All,25.48", green, black), byAdSet, "Dec20 Green 21.37 | Dec20 Black 4.11"},
		{"two levels", file(adSets+",Ad", "Tea,All,All,25.48", "Tea,Green,All,25.48", "Tea,Green,Photo,21.37", "Tea,Green,Video,4.11"), inferred, parts},
		{"a label with another amount", file(adSets, "Tea,Total,30.00", green, black), inferred, doubt + `"Ad set"…`},
		{"an empty cell with another amount", file(adSets, "Tea,,3.00", green, black), inferred, "Dec20 Tea 3.00 | " + parts},
		{"round amounts", file(adSets, "Tea,,30", "Tea,Green,10", "Tea,Black,20"), inferred, doubt + `"Ad set"…`},
		{"they are data", file(adSets, "Tea,,30", "Tea,Green,10", "Tea,Black,20"), salesapi.TableMapping{IgnoreTotals: true}, "Dec20 Tea 30 | Dec20 Tea 10 | Dec20 Tea 20"},
		{"all campaigns", file("Campaign", "All campaigns,30", "Tea,10", "Cups,20"), inferred, doubt + `"Campaign"; if it is, remove such rows or set total_label='All campaigns'…`},
		{"that label is given", file("Campaign", "All campaigns,30", "Tea,10", "Cups,20"), salesapi.TableMapping{TotalLabels: []string{"All campaigns"}}, "Dec20 Tea 10 | Dec20 Cups 20"},
		{"a total for each campaign", file("Campaign", "Tea Total,25.48", "Tea,21.37", "Tea,4.11", "Cups Total,8.00", "Cups,8.00"), inferred, parts + " | Dec20 Cups 8.00"},
		{"only one of the labels is given", file("Campaign", "All teas,30", "Tea,10", "Tea,20") + "2026-12-21,Sum of day,1\n2026-12-21,Tea,1\n",
			salesapi.TableMapping{TotalLabels: []string{"Sum of day"}}, doubt + `"Campaign"…`},
	})
}

func TestGroupedRows(t *testing.T) {
	text, number := sheettest.Texts, func(n string) sheettest.Cell { return sheettest.Cell{Number: n} }
	merged := sheettest.Workbook{Merged: []string{"B2:B4", "C3:C4"}, Rows: [][]sheettest.Cell{
		text("Campaign", "Day", "Cost"), append(text("Tea", "2026-12-20"), number("7")), append(text("Cups", ""), number("2")), text("Pots"),
	}}
	runLayoutTests(t, []layoutTest{
		{"the day is written once", "Day,Campaign,Cost,Currency\n2026-12-20,Tea,7.00,EUR\n,Cups,2.00,\n2026-12-20 Total,,9.00,\n2026-12-21,Tea,1.00,GBP\n", inferred,
			"Dec20 Tea 7.00 EUR | Dec20 Cups 2.00 EUR | Dec21 Tea 1.00 GBP"},
		{"the campaign is written once, with a subtotal", "Campaign,Day,Cost\nTea,,9.00\n,2026-12-20,7.00\n,2026-12-21,2.00\nCups,,1.00\n,2026-12-20,1.00\n", inferred,
			"Dec20 Tea 7.00 | Dec21 Tea 2.00 | Dec20 Cups 1.00"},
		{"a day is missing in a plain table", "Day,Campaign,Cost\n2026-12-20,Tea,7.00\n2026-12-20,Pots,1.00\n,Cups,2.00\n", inferred,
			"Dec20 Tea 7.00 | Dec20 Pots 1.00 | line 4: the row has an amount, but no day…"},
		{"a campaign is missing in a table of one day", "Campaign,Day,Cost\nTea,2026-12-20,7.00\n,2026-12-20,2.00\n", inferred, "Dec20 Tea 7.00 | line 3: the row has an amount, but no campaign…"},
		{"an unknown label below a group", "Day,Campaign,Cost\n2026-12-20,Tea,7.00\n,Cups,2.00\n,Samtals,9.00\n", inferred, "refused: line 4: the amount 9.00 is the sum of other rows…"},
		{"a merged amount counts once", merged.String(), inferred, "Dec20 Tea 7 | Dec20 Cups 2"},
	})
}

func TestCurrencyOfCosts(t *testing.T) {
	const head = "Day,Campaign,Cost\n2026-12-20,Tea,"
	formatted := func(format string) string {
		return sheettest.Workbook{Rows: [][]sheettest.Cell{
			sheettest.Texts("Day", "Campaign", "Cost", "CPC"),
			{{Number: "46376", Format: "ddd, mmm d"}, {Text: "Tea"}, {Number: "7.5", Format: format}, {Error: "#DIV/0!"}},
		}}.String()
	}
	runLayoutTests(t, []layoutTest{
		{"a dollar sign", head + "$8.00\n", inferred, "Dec20 Tea 8.00 USD"},
		{"a dollar sign in Australia", head + "$8.00\n", salesapi.TableMapping{Currency: "AUD"}, "Dec20 Tea 8.00 AUD"},
		{"longer signs", head + "CA$7.00\n2026-12-20,Cups,R$ 7.00\n", inferred, "Dec20 Tea 7.00 CAD | Dec20 Cups 7.00 BRL"},
		{"credits", head + "($7.00)\n2026-12-21,Tea,-2.00\n", inferred, "Dec20 Tea -7.00 USD | Dec21 Tea -2.00 USD"},
		{"crowns", head + "8 kr\n", inferred, "line 2: the currency could be SEK or NOK or DKK or ISK; set it, as in currency=SEK"},
		{"in a title", "All amounts in CHF\n" + head + "8.00\n", inferred, "Dec20 Tea 8.00 CHF"},
		{"a title about something else", "CAD software report\n" + head + "8.00\n", inferred, "Dec20 Tea 8.00"},
		{"full-width letters", "Day,Campaign,Cost,Currency\n2026-12-20,Tea,8,ＪＰＹ\n", inferred, "Dec20 Tea 8 JPY"},
		{"only in the total", head + "8.00\nTotal,,£8.00\n", inferred, "Dec20 Tea 8.00 GBP"},
		{"a Spanish header", "Día;Campaña;Código de moneda;Coste\n2026-12-20;Té;MXN;80,25\n", inferred, "Dec20 Té 80.25 MXN"},
		{"an unknown header", "Day,Campaign,Cost,Mynt\n2026-12-20,Tea,8.00,EUR\n", inferred,
			`refused: line 1: the column "Mynt" would be skipped, but its values look like currencies, such as "EUR"; to use it, set column=currency=Mynt, or else skip_column=Mynt`},
		{"that column is named", "Day,Campaign,Cost,Mynt\n2026-12-20,Tea,8.00,EUR\n", salesapi.TableMapping{Columns: map[string]string{"currency": "mynt"}}, "Dec20 Tea 8.00 EUR"},
		{"a column without a name", "Day,Campaign,Cost,\n2026-12-20,Tea,8.00,EUR\n", salesapi.TableMapping{Columns: map[string]string{"currency": "#4"}}, "Dec20 Tea 8.00 EUR"},
		{"only another column has one", "Day,Campaign,Cost,Budget (EUR)\n2026-12-20,Tea,8.00,20\n", inferred, `refused: line 1: the column "Cost" has no currency, but the column "Budget (EUR)" is in EUR…`},
		{"name and column disagree", "Day,Campaign,Cost (USD),Currency\n2026-12-20,Tea,8.00,EUR\n", inferred, `refused: line 1: the amounts are in the column "Cost (USD)", but…`},
		{"sign and column disagree", "Day,Campaign,Cost,Currency\n2026-12-20,Tea,£8.00,EUR\n", inferred, "line 2: the amount has the sign of GBP, but its currency is given as EUR"},
		{"a heading", head + "8.00\nEUR\n2026-12-20,Cups,1.00\n", inferred, `refused: line 3: the heading "EUR" seems to apply to the rows below it…`},
		{"a currency format", formatted(`#,##0.00\ [$€-407]`), inferred, "Dec20 Tea 7.50 EUR"},
		{"a Canadian format", formatted(`[$$-1009]#,##0.00`), inferred, "Dec20 Tea 7.50 CAD"},
		{"padding is no date and no currency", formatted(`_-* #,##0.00\ _C_H_F_-`), inferred, "Dec20 Tea 7.50"},
	})
}

func TestAmountsAreReadByColumn(t *testing.T) {
	const english, german = "Day,Campaign,Cost,Currency\n2026-12-20,Tea,", "Tag;Kampagne;Kosten;CTR\n20.12.2026;Tee;"
	runLayoutTests(t, []layoutTest{
		{"yen have no decimals", english + "\"4,100\",JPY\n", inferred, "Dec20 Tea 4100 JPY"},
		{"dinars have three", english + "4.100,KWD\n2026-12-21,Tea,2,KWD\n", inferred, "Dec20 Tea 4.100 KWD | Dec21 Tea 2 KWD"},
		{"a later row", german + "4.100;\n21.12.2026;Tee;0,5;\n", inferred, "Dec20 Tee 4100 | Dec21 Tee 0.5"},
		{"another column", german + "4.100;1,5%\n", inferred, "Dec20 Tee 4100"},
		{"the separator", german + "4.100;\n21.12.2026;Tee;900;\n", inferred, "Dec20 Tee 4100 | Dec21 Tee 900"},
		{"no evidence", german + "4.100;\n", inferred, `line 2: cost: "4.100" has a point that could separate decimals or thousands; set decimal=comma or decimal=point`},
		{"the mapping", german + "4.100;\n21.12.2026;Tee;1,50;\n", salesapi.TableMapping{Decimal: "point"}, `Dec20 Tee 4.100 | line 3: cost: "1,50" doesn't fit decimal=point`},
		{"micros", "segments.date,campaign.name,metrics.cost_micros\n2026-12-20,Tea,1250000\n", inferred, "Dec20 Tea 1.250000"},
		{"a second amount", "Day,Campaign,Cost,Þóknun\n2026-12-20,Tea,$8.00,$1.20\n", inferred, `refused: line 1: the columns "Cost" and "Þóknun" could both be the cost; choose one with column=cost=Cost or column=cost=Þóknun`},
		{"counts with decimals", "Date,Campaign,Spend,Adds to Cart,Assists\n2026-12-20,Tea,8.00,20.0,1.25\n", inferred, "Dec20 Tea 8.00"},
		{"customers are no custo", "Day,Campaign,Spend,New customers,Custom events\n2026-12-20,Tea,8.00,3,5\n", inferred, "Dec20 Tea 8.00"},
		{"a second custo", "Dia,Campanha,Gasto,Custos extras\n2026-12-20,Tea,8.00,3\n", inferred, `refused: line 1: the columns "Gasto" and "Custos extras" could both be…`},
		{"ratios", "Day,Campaign,Spend,eCPSU,CAC,Return on ad spend\n2026-12-20,Tea,$8.00,$0.20,$4.00,2.55\n", inferred, "Dec20 Tea 8.00 USD"},
		{"revenue in Portuguese", "data,nome_campanha,Gasto (R$),Receita (R$)\n2026-12-20,Tea,8.00,30.00\n", inferred, "Dec20 Tea 8.00 BRL"},
		{"a sales tax in Spanish", "Día,Campaña,Gasto,Impuesto sobre ventas\n2026-12-20,Tea,$8.00,$1.28\n", inferred, `refused: line 1: the columns "Gasto" and "Impuesto sobre ventas" could both be…`},
		{"a platform's name", "Day,Campaign,Amount spent (USD),Messaging cost\n2026-12-20,Tea,8.00,1.25\n", inferred, "Dec20 Tea 8.00 USD"},
		{"no column names", "2026-12-20,Tea,8.00\n2026-12-21,Tea,1.50\n", inferred, "Dec20 Tea 8.00 | Dec21 Tea 1.50"},
		{"a quote that isn't closed", "Day,Campaign,Cost\n2026-12-20,\"Tea,8\n2026-12-20,9\" pots,2\n2026-12-20,\"Cups, big\",1\n", inferred,
			"line 2: a quote starts a cell here and is not closed; remove it, or close it | Dec20 9\" pots 2 | Dec20 Cups, big 1"},
		{"a cell with two lines", "Day,Campaign,Cost,Note\n2026-12-20,Tea,8,\"a\nb,c,d,e\nf\"\n", inferred, "Dec20 Tea 8"},
		{"counts with separators", "Day,Campaign,Cost,Engagements\n2026-12-20,Tea,8.00,\"1,200\"\n", inferred, "Dec20 Tea 8.00"},
		{"the same in yen", "日,キャンペーン,表示回数,費用\n2026/12/20,茶,\"1,000\",\"4,100円\"\n", inferred, "Dec20 茶 4100 JPY"},
		{"metrics", "Day,Campaign,Cost,Avg. CPC,Conversions,Cost / conv.,Conv. value\n2026-12-20,Tea,8.00,0.25,2.00,4.00,55.10\n", inferred, "Dec20 Tea 8.00"},
	})
}

func TestDaysAndIDsOfCosts(t *testing.T) {
	const period = "Start date,End date,Campaign,Cost\n"
	const times, ambiguous = "Start Time,End Time,Campaign,Spend\n", "Day,Campaign,Cost\n3/4/2026,Tea,1\n"
	runLayoutTests(t, []layoutTest{
		{"a weekday", "Day,Campaign,Cost\n\"Sun, Dec 20, 2026\",Tea,1\n", inferred, "Dec20 Tea 1"},
		{"no day", "Report\n\"December 1, 2026 - December 20, 2026\"\nCampaign,Cost\nTea,9.00\n", inferred, "refused: line 3: there is no column with the day; export the report with a row for each day…"},
		{"a period", period + "2026-12-01,2026-12-20,Tea,9.00\n", inferred, "refused: line 2: the row covers all days from 2026-12-01 to 2026-12-20; export the report with a row for each day…"},
		{"an open period", period + "2026-12-01,,Tea,9.00\n", inferred, "refused: line 2: the row covers all days from 2026-12-01 to an unknown end…"},
		{"months", "Date,Campaign,Cost\n2026-11-01,Tea,9.00\n2026-12-01,Tea,8.00\n", inferred, `refused: line 1: the column "Date" may hold the start of a longer period…`},
		{"weeks", "Date,Campaign,Cost\n2026-11-30,Tea,9\n2026-12-07,Tea,8\n2026-12-14,Tea,7\n", inferred, `refused: line 1: the column "Date" may hold the start of a longer period…`},
		{"only a start", "Start date,Campaign,Cost\n2026-12-01,Tea,9.00\n", inferred, `refused: line 1: the column "Start date" may hold the start of a longer period…`},
		{"periods of one day", period + "2026-12-01,2026-12-20,,9.00\n2026-12-20,2026-12-20,Tea,9.00\n", inferred, "Dec20 Tea 9.00"},
		{"the campaign's dates", "Day," + period + "2026-12-20,2026-01-01,2026-12-31,Tea,9.00\n", inferred, "Dec20 Tea 9.00"},
		{"a period with unknown names", "Awal,Akhir,Campaign,Cost\n2026-11-03,2026-11-30,Tea,9\n", inferred, "refused: line 2: the row covers all days from 2026-11-03 to 2026-11-30…"},
		{"its start is named", "Awal,Akhir,Campaign,Cost\n2026-11-03,2026-11-30,Tea,9\n", salesapi.TableMapping{Columns: map[string]string{"day": "Awal"}}, "refused: line 2: the row covers all days…"},
		{"days with unknown names", "Awal,Akhir,Campaign,Cost\n2026-11-03,2026-11-03,Tea,9\n", inferred, "Nov3 Tea 9"},
		{"a week", "Week,Campaign,Cost\n2026-11-02,Tea,9\n", inferred, `refused: line 1: the column "Week" may hold the start of a longer period; ` + new(File).exportByDay()},
		{"one period among days", period + "2026-12-01,2026-12-01,Tea,1\n2026-12-02,2026-12-03,Tea,2\n2026-12-04,2026-12-04,Tea,4\n", inferred,
			"Dec1 Tea 1 | line 3: the row covers all days from 2026-12-02 to 2026-12-03; " + new(File).exportByDay() + " | Dec4 Tea 4"},
		{"one date in another order", "Day,Campaign,Cost\n12/3/2026,A,1\n12/13/2026,A,2\n14/12/2026,A,3\n12/15/2026,A,4\n12/16/2026,A,5\n", inferred,
			`Dec3 A 1 | Dec13 A 2 | line 4: "14/12/2026" has day and month in another order than the other dates | Dec15 A 4 | Dec16 A 5`},
		{"the likelier order comes first", "Day,Campaign,Cost\n3/4/2026,A,1\n3/5/2026,A,1\n", inferred, `line 2: "3/4/2026" is ambiguous; set dates=month-first or dates=day-first…`},
		{"the title has the period", "Report from 2026-03-01 to 2026-03-07\n" + ambiguous, inferred, "Mar4 Tea 1"},
		{"the title has another order", "Report period: 4/1/2026 - 4/20/2026\n" + ambiguous, inferred, "Apr3 Tea 1"},
		{"both orders fit the title", "Report from 2026-03-01 to 2026-04-30\n" + ambiguous, inferred, `line 3: "3/4/2026" is ambiguous…`},
		{"the title is ambiguous too", "Report period: 3/1/2026 - 3/7/2026\n" + ambiguous, inferred, `line 3: "3/4/2026" is ambiguous…`},
		{"the date of the export ends no period", "\"March 1 - March 31, 2026\"\nCreated on 2026-12-20\n" + ambiguous, inferred, `line 4: "3/4/2026" is ambiguous…`},
		{"one month", "Report Aggregation: Monthly\nTimePeriod,CampaignName,Spend\n2026-11-01,Tea,9\n", inferred, `refused: line 2: the column "TimePeriod" may hold the start of a longer period…`},
		{"one day", "Report Name: Monthly\nReport Aggregation: Daily (last month)\nTimePeriod,CampaignName,Spend\n2026-11-01,Tea,9\n", inferred, "Nov1 Tea 9"},
		{"periods that start on consecutive days", times + "2026-11-03,2026-11-30,Tea,9\n2026-11-04,2026-11-30,Tea,8\n", inferred, "refused: line 2: the row covers all days…"},
		{"days that end at midnight", times + "2026-11-03 00:00,2026-11-04 00:00,Tea,9\n2026-11-04 00:00,2026-11-05 00:00,Tea,8\n", inferred, "Nov3 Tea 9 | Nov4 Tea 8"},
		{"a campaign's ID and type", "date,campaign_id,campaign_type,spend\n2026-12-20,1001,Search,1\n", inferred, "Dec20 1001 1"},
		{"a rounded ID", "Day,Ad ID,Cost\n2026-12-20,1.2398E+17,1\n", salesapi.TableMapping{Columns: map[string]string{"sub1": "Ad ID"}}, "line 2: sub1: a spreadsheet rounded it to 1.2398E+17…"},
		{"an unused rounded ID", "Day,Campaign,Ad ID,Cost\n2026-12-20,Tea,1.2398E+17,1\n", inferred, "Dec20 Tea 1"},
	})
}
