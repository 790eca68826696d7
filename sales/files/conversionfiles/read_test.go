package conversionfiles

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"turnout/api"
	"turnout/clicklog/click"
	"turnout/internal/advice"
	"turnout/internal/money"
	"turnout/internal/sheet/sheettest"
	"turnout/internal/textfile"
	"turnout/sales/salesapi"
)

// someClick is a well-formed click ID. The files of the tests write it as CLICK.
var someClick = func() string {
	ids := click.NewIDs(click.IDOptions{})
	ids.Sign(1, click.Key{ID: 1})
	return string(ids.Append(nil, time.Date(2025, 6, 1, 0, 0, 0, 0, time.UTC), 7))
}()

// readSales describes the rows of file, or the reason why it is refused.
func readSales(file string, m salesapi.TableMapping, out *salesapi.TableImportResult) string {
	f, err := Open(sheettest.Source(strings.ReplaceAll(file, "CLICK", someClick)), m, "USD", out)
	if err != nil {
		return "refused: " + err.Error()
	}
	defer f.Close()
	var rows []string
	for s, err := range f.Sales() {
		if err != nil {
			return "failed: " + err.Error()
		}
		payout := ""
		if s.HasPayout {
			payout = money.Format(s.Payout)
		}
		text := fmt.Sprintln(strings.Replace(s.ClickID, someClick, "CLICK", 1), strings.Join(s.IDs, "+"), s.Item, s.Status, payout, s.Currency)
		if s.Err != nil {
			text = fmt.Sprintf("line %d: %v", s.Line, s.Err)
		}
		rows = append(rows, strings.Join(strings.Fields(text), " "))
	}
	return strings.Join(rows, " | ")
}

func columns(pairs ...string) salesapi.TableMapping {
	m := salesapi.TableMapping{Columns: map[string]string{}}
	for i := 0; i < len(pairs); i += 2 {
		m.Columns[pairs[i]] = pairs[i+1]
	}
	return m
}

func TestReadSales(t *testing.T) {
	var inferred salesapi.TableMapping
	payout := func(c sheettest.Cell, uncalculated bool) string {
		rows := [][]sheettest.Cell{sheettest.Texts("Order", "Payout"), {{Number: "42", Format: "00000"}, c}}
		return sheettest.Workbook{Rows: rows, Uncalculated: uncalculated}.String()
	}
	const noValue = `line 2: payout: the cell "B2" has a formula without a stored value…`
	for _, tt := range []struct {
		name, file string
		mapping    salesapi.TableMapping
		want       string // a prefix if it ends in "…"
	}{
		{"plain", "Click ID,Order Number,Commission,Date\nCLICK,K7,3.00,2026-12-01\n", inferred, "CLICK K7 3.00"},
		{"CJ", "Commission ID,Status,Sale Amount (USD),Publisher Commission (USD),SID,Order ID\n9001,locked,60.00,4.20,CLICK,K7\n", inferred, "CLICK K7+9001 sale 4.20 USD"},
		{"Awin", "id,commission,commission_status,click_ref\n555,4.00,deleted,CLICK\n", inferred, "CLICK 555 rejected 4.00"},
		{"Impact", "Action Id,Order Id,SubId1,Payout,State\n1.2.3,K7,CLICK,6.00,REVERSED\n1.2.4,K8,CLICK,0,N/A\n", inferred, "CLICK K7+1.2.3 rejected 6.00 | CLICK K8+1.2.4 0"},
		{"German", "Bestellnummer;SubID;Provision in €;Status\nK7;CLICK;1.100,50;bestätigt\nK8;CLICK;3.200;storniert\n", inferred, "CLICK K7 sale 1100.50 EUR | CLICK K8 rejected 3200 EUR"},
		{"a sign in the header", "Order,Commission (£)\nK7,3.00\n", inferred, "K7 3.00 GBP"},
		{"the currency is given", "Order,Commission\nK7,3.00\n", salesapi.TableMapping{Currency: "SEK"}, "K7 3.00 SEK"},
		{"only a status", "Order,Status\nK7,approved\n", inferred, "K7 sale"},
		{"a correction", "Order,Commission\nK7,9.00\nK7,-2.50\n", inferred, "K7 9.00 | K7 -2.50"},
		{"grouped items", "Order,SubID,Status,SKU,Commission\nK7,CLICK,pending,cup,2.00\n,,,pot,2.00\n,,,,4.00\n", inferred, "CLICK K7 cup lead 2.00 | CLICK K7 pot lead 2.00"},
		{"click IDs under any name", "Merki,Order,Payout\nCLICK,K7,1\n", inferred, "CLICK K7 1"},
		{"click IDs as transaction IDs", "Transaction ID,Payout\nCLICK,1\n", inferred, "CLICK 1"},
		{"row numbers are no IDs", "ID,Order,Payout\n1,K7,1\n2,K8,1\n", inferred, "K7 1 | K8 1"},
		{"a total of the approved sales", "Order,Status,Payout\nK7,approved,5.00\nK8,declined,2.00\nTotal,,5.00\nGenerated on 1 Dec 2026\n", inferred, "K7 sale 5.00 | K8 rejected 2.00"},
		{"a wrong total", "Order,Payout\nK7,5.00\nSumme,7.00\n", inferred, "refused: line 3: the file's total is 7.00, but its rows add up to 5.00…"},

		{"no IDs", "Name,Commission\n", inferred, "refused: line 1: there is no column with click IDs or order numbers; a report without them can be imported as earnings…"},
		{"no payout", "Click ID,Status,Your share\nCLICK,approved,2\n", inferred,
			`refused: line 1: there is no column with the payout; if it has another name, set column=payout=NAME (unused columns: "Your share")`},
		{"named columns", "Ref,Your share\nK7,2\n", columns("txid", "ref", "payout", "Your share"), "K7 2"},
		{"a named column is missing", "Click ID,Payout\n", columns("payout", "Share"), `refused: line 1: there is no column "Share" for payout`},
		{"an unknown field", "Click ID,Payout\n", columns("slug", "Payout"), `refused: line 1: column: "slug" is unknown…`},

		{"revenue and commission", "Order,Revenue,Commission (USD)\nK7,70.00,5.60\n", inferred, "K7 5.60 USD"},
		{"a network's revenue and payout", "Order,Revenue,Payout (USD)\nK7,7.00,5.60\n", inferred,
			`refused: line 1: the columns "Payout (USD)" and "Revenue" could both be the payout; choose one with column=payout='Payout (USD)' or column=payout=Revenue`},
		{"one of them is chosen", "Order,Revenue,Payout (USD)\nK7,7.00,5.60\n", columns("payout", "Payout (USD)"), "K7 5.60 USD"},
		{"revenue and no commission", "Order,Revenue,Commission\nK7,7.00,0\n", inferred, `refused: line 1: the columns "Commission" and "Revenue" could both be…`},
		{"an amount and a foreign name", "Order,Amount,Provision\nK7,70.00,5.60\n", inferred, "K7 5.60"},
		{"a qualified name", "Order,Amount,Est. Commission Earned\nK7,70.00,5.60\n", inferred, "K7 5.60"},
		{"Amazon", "ASIN,Price($),Revenue($),Ad Fees($),Returns,Sub Tag\nB01,18.50,37.00,0.74,0,CLICK\nB02,9.00,-9.00,-0.10,1,CLICK\n", inferred, "CLICK B01 0.74 USD | CLICK B02 -0.10 USD"},
		{"Shopee", "Order id,Item id,Model id,Item Seller Commission(RM),Refund Amount(RM),Affiliate Net Commission(RM)\nK7,263,256560000391,0.50,3.00,1.50\n", inferred, "K7 263 1.50 MYR"},
		{"the currency of a lead without a payout", "Order,Status,Commission,Currency\nK7,pending,,EUR\n", inferred, "K7 lead EUR"},
		{"no column names", "CLICK,70011,approved,5.00,EUR\nCLICK,70012,pending,2.50,EUR\n", inferred, "CLICK 70011 sale 5.00 EUR | CLICK 70012 lead 2.50 EUR"},
		{"no column names and two amounts", "CLICK,50.00,5.00\n", inferred, "refused: line 1: there is no column with the payout; the table has no column names, so give its position…"},
		{"columns by position", "K7,50.00,5.00\nK8,20.00,2.00\n", columns("txid", "#1", "payout", "#3"), "K7 5.00 | K8 2.00"},
		{"named columns by position", "Ref,Sum,Mine\nK7,50.00,5.00\n", columns("txid", "#1", "payout", "#3"), "K7 5.00"},
		{"revenue and an unknown amount", "Order,Revenue,Þóknun\nK7,70,5\n", inferred, `refused: line 1: the columns "Þóknun" and "Revenue" could both be the payout…`},
		{"three decimals aren't thousands", "Order,Revenue,Þóknun\nK7,2700.125,300.125\nK8,0.450,0.050\n", inferred, `refused: line 1: the columns "Þóknun" and "Revenue" could both be…`},
		{"only the revenue shows the decimal mark", "Order;Revenue;Commission (KWD)\nK7;2700,125;300,125\n", inferred, "K7 300.125 KWD"},
		{"thousands aren't decimals", "Order;Revenue;Commission\nK7;2.700;300,5\n", inferred, "K7 300.5"},
		{"revenue and a margin", "Order,Revenue,Booking margin\nK7,70.00,5.60\n", inferred, `refused: line 1: the columns "Revenue" and "Booking margin" could both be the payout…`},
		{"revenue and a rate", "Order,Revenue,Commission rate\nK7,70.00,8%\n", inferred, `refused: line 1: the column "Revenue" may not be the payout…`},
		{"a price", "Order,Price\nK7,70.00\n", inferred, `refused: line 1: the column "Price" may not be the payout, because a price is what the buyer paid…`},
		{"a price that is the payout", "Order,Price\nK7,7.00\n", columns("payout", "Price"), "K7 7.00"},
		{"an amount and a product", "Order,SKU,Amount\nK7,cup,70.00\n", inferred, `refused: line 1: the column "Amount" may not be the payout, because there is also a column "SKU"…`},
		{"only an amount", "Order,Amount\nK7,7.00\n", inferred, "K7 7.00"},
		{"a bonus", "Order,Commission,Order bonus\nK7,5.00,1.00\n", inferred, `refused: line 1: the columns "Commission" and "Order bonus" could both be…`},
		{"a bonus of zero", "Order,Commission,Bonus,Commission rate\nK7,5.00,0.00,8.5\n", inferred, "K7 5.00"},

		{"known statuses, unknown header", "Order,Payout,Ergebnis\nK7,5.00,storniert\n", inferred,
			`refused: line 1: the column "Ergebnis" would be skipped, but its values look like statuses, such as "storniert"; to use it, set column=status=Ergebnis, or else skip_column=Ergebnis`},
		{"unknown statuses, unknown header", "Order,Payout,Staða\nK7,5.00,samþykkt\nK8,2.00,hafnað\n", inferred, `refused: line 1: the column "Staða" would be skipped, but its values look like statuses…`},
		{"that column is skipped", "Order,Payout,Staða\nK7,5.00,samþykkt\nK8,2.00,hafnað\n", salesapi.TableMapping{SkipColumns: []string{"staða"}}, "K7 5.00 | K8 2.00"},
		{"its words are mapped", "Order,Payout,Staða\nK7,5.00,Samþykkt\nK8,2.00,hafnað\nK9,1.00,prófun\n",
			salesapi.TableMapping{Columns: map[string]string{"status": "Staða"}, Statuses: map[string]string{"samþykkt": "sale", "prófun": "ignore"}},
			`K7 sale 5.00 | line 3: status: "hafnað" is not a known status; set its meaning with sale_status=hafnað, lead_status=hafnað, rejected_status=hafnað or ignore_status=hafnað`},
		{"status codes", "Order,Payout,Status\nK7,5,1\nK8,2,-1\n", salesapi.TableMapping{Statuses: map[string]string{"1": "sale", "-1": "rejected"}}, "K7 sale 5 | K8 rejected 2"},
		{"a flag for refunds", "Order,Payout,Status,Refunded\nK7,5.00,approved,no\nK8,2.00,approved,yes\n", inferred,
			`K7 sale 5.00 | line 3: the row would count as revenue, but the column "Refunded" has "yes"; if the sale was taken back, set rejected_status=yes, or else skip_column=Refunded`},
		{"its meaning is given", "Order,Payout,Refunded\nK7,5.00,no\nK8,2.00,yes\n", salesapi.TableMapping{Statuses: map[string]string{"yes": "rejected"}}, "K7 5.00 | K8 rejected 2.00"},
		{"a second status that agrees", "Order,Payout,Status,Delivery\nK7,5.00,approved,done\nK8,2.00,declined,cancelled\n", inferred, "K7 sale 5.00 | K8 rejected 2.00"},
		{"a return with a negative amount", "Order,Type,Payout\nK7,Sale,5.00\nK7,Return,-5.00\n", inferred, "K7 5.00 | K7 -5.00"},
		{"a status as a heading", "Order,Payout\nK7,5.00\nDeclined\nK8,2.00\n", inferred, `refused: line 3: the heading "Declined" seems to apply…`},
		{"descriptions", "Order,Payout,Advertiser,Country,Customer type\nK7,5.00,Acme,DE,new\nK8,2.00,Globex,FR,returning\n", inferred, "K7 5.00 | K8 2.00"},
		{"unknown IDs", "SubID,Payout,Færsla\nCLICK,5.00,70011\nCLICK,5.00,70012\n", inferred, `refused: line 1: the column "Færsla" would be skipped, but its values look like transaction IDs…`},
		{"unknown IDs next to order numbers", "Order,Payout,Færsla\nK7,5.00,70011\n", inferred, "K7 5.00"},
		{"counts are no IDs", "SubID,Payout,Smellir\nCLICK,5.00,812\nCLICK,4.00,97\n", inferred, "CLICK 5.00 | CLICK 4.00"},

		{"an amount next to whole numbers", "Order,Amount,Your cut\nK7,49.99,4\n", inferred, `refused: line 1: the columns "Your cut" and "Amount" could both be…`},
		{"an amount next to a percentage", "Order,Amount,Rate\nK7,49.99,8%\n", inferred, `refused: line 1: the column "Amount" may not be the payout…`},
		{"a return with a positive amount", "Order,Type,Payout,Status\nK7,Sale,5.00,approved\nK7,Return,5.00,approved\n", inferred, `K7 sale 5.00 | line 3: the row would count as revenue, but the column "Type" has "Return"…`},
		{"unknown statuses of payments", "Order,Payout,Payment status\nK7,5.00,Clawed back\n", inferred, `refused: line 1: the column "Payment status" would be skipped…`},
		{"harmless statuses of payments", "Order,Payout,Status,Payment status\nK7,5.00,approved,unpaid\nK8,2.00,approved,paid\n", inferred, "K7 sale 5.00 | K8 sale 2.00"},
		{"a date of cancellation", "Order,Payout,Status,Cancellation date\nK7,5.00,approved,2025-06-02\n", inferred, `line 2: the row would count as revenue, but the column "Cancellation date" has…`},
		{"that date next to its status", "Order,Payout,Status,Cancellation date\nK7,5.00,declined,2025-06-02\n", inferred, "K7 rejected 5.00"},
		{"an order above its items", "Order,SKU,Payout\nK7,,16.25\nK7,cup,12.00\nK7,pot,4.25\n", inferred, "K7 cup 12.00 | K7 pot 4.25"},
		{"equal items, one with a coupon", "Order,Coupon,Payout\nK7,,4.25\nK7,SPRING,4.25\n", inferred, "K7 4.25 | K7 4.25"},
		{"a merchant's ID", "Order,MID,Payout\nK7,123,5.00\n", inferred, "K7 5.00"},
		{"the currency of the order", "Order,Currency,Commission,Commission currency\nK7,GBP,5.00,EUR\n", inferred, "K7 5.00 EUR"},
		{"a currency in a footnote", "Order,Payout\nK7,5.00\nAll amounts in EUR\n", inferred, `refused: line 1: the column "Payout" has no currency, but the file has the note "All amounts in EUR"…`},
		{"that currency is given", "Order,Payout\nK7,5.00\nAll amounts in EUR\n", salesapi.TableMapping{Currency: "EUR"}, "K7 5.00 EUR"},
		{"a currency by name", "Order,Payout,Paid in\nK7,5.00,Euro\n", inferred, `refused: line 1: the column "Paid in" would be skipped, but its values look like currencies…`},
		{"a Japanese correction", "注文番号,成果報酬額\nK7,▲400円\n", inferred, "K7 -400 JPY"},

		{"a rounded ID", "Order,Payout\n4.0512E+16,5.00\n", inferred, "line 2: txid: a spreadsheet rounded it to 4.0512E+16…"},
		{"IDs as programs write them", "Order,Payout\n1234.0,5\n\"=\"\"0077\"\"\",5\n", inferred, "1234 5 | 0077 5"},
		{"a formula with a value", payout(sheettest.Cell{Formula: "C2*0.1", Number: "12.300000000000001"}, false), inferred, "00042 12.3"},
		{"a formula without one", payout(sheettest.Cell{Formula: "C2*0.1"}, false), inferred, noValue},
		{"a formula with a placeholder", payout(sheettest.Cell{Formula: "C2*0.1", Number: "0"}, true), inferred, noValue},
		{"a percentage", payout(sheettest.Cell{Number: "0.08", Format: "0%"}, false), inferred, `line 2: payout: "0.08" is a percentage, not an amount`},
	} {
		got := readSales(tt.file, tt.mapping, &salesapi.TableImportResult{})
		if prefix, ok := strings.CutSuffix(tt.want, "…"); got != tt.want && (!ok || !strings.HasPrefix(got, prefix)) {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestRefusalHasAllDoubts(t *testing.T) {
	const file = "Order,Commission,Bonus,Ergebnis,Mynt\nK7,\"1,200\",1,offen,EUR\nK8,\"2,400\",2,hafnað,EUR\n"
	_, err := Open(sheettest.Source(file), salesapi.TableMapping{}, "USD", &salesapi.TableImportResult{})
	refusal, ok := errors.AsType[*textfile.FormatError](err)
	if !ok {
		t.Fatalf("got the error %v, want a refusal", err)
	}
	got := []advice.Choice{refusal.Advice().Choices[0]}
	for _, other := range refusal.Others {
		got = append(got, other.Advice().Choices[0])
	}
	want := []advice.Choice{
		advice.Column("status", "Ergebnis"), advice.Column("payout", "Commission"), advice.Column("currency", "Mynt"),
		advice.Set("decimal", "point"), advice.Set("sale_status", "hafnað"),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("first remedies (-want +got):\n%s", diff)
	}
}

func TestResultDescribesTheFile(t *testing.T) {
	const file = "Order,Advertiser,State,Commission,Currency\nK1,Acme,approved,5.00,EUR\nK2,Acme,approved,1.50,EUR\nK3,Acme,pending,2,GBP\nK4,Acme,trial,1,GBP\nTotal,,,6.50,EUR\n"
	var got salesapi.TableImportResult
	readSales(file, salesapi.TableMapping{Statuses: map[string]string{"trial": salesapi.StatusIgnore}}, &got)
	want := salesapi.TableImportResult{
		Ignored: 2,
		Notices: []api.Notice{{Notice: "total rows were skipped", Times: 1}},
		TableColumns: api.TableColumns{
			Columns:        []api.TableColumn{{Name: "Order", Field: "txid"}, {Name: "State", Field: "status"}, {Name: "Commission", Field: "payout"}, {Name: "Currency", Field: "currency"}},
			SkippedColumns: []string{"Advertiser"},
		},
		Totals: []salesapi.TableTotal{
			{Currency: "EUR", Status: "sale", Amount: "6.50", Rows: 2},
			{Currency: "GBP", Status: "ignore", Amount: "1", Rows: 1},
			{Currency: "GBP", Status: "lead", Amount: "2", Rows: 1},
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("result (-want +got):\n%s", diff)
	}
}
