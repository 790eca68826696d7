//go:build slow

package command

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/sales/salesapi"
)

func TestPayoutFromExportToPayment(t *testing.T) {
	t.Parallel()
	n, dir := startShopNode(t), t.TempDir()
	setAccount := func(email string) {
		n.call(200, "PUT", "/v1/partners/mia", `{"coupons":["MIA10"],"commission":{"percent":"10"},"payout":{"method":"paypal","email":"`+email+`"}}`)
	}
	manager := n.as(`{"scopes":["manage"],"name":"max"}`)
	create := func(wantChanged bool) string {
		t.Helper()
		var p salesapi.Payout
		if err := json.Unmarshal([]byte(manager.run("payouts", "create", "paypal", "--json").Want(t, exitOK).Out), &p); err != nil {
			t.Fatal(err)
		}
		if got := p.Items[0].Payee.Changed; got != wantChanged {
			t.Errorf("the details are marked as changed: %t, want %t", got, wantChanged)
		}
		return p.ID
	}
	setAccount("mia@example.com")
	order := n.placeOrder("shop", 1, "MIA10")
	manager.run("payouts", "create", "paypal", "--minimum", "11 USD").Want(t, exitFailure, "Below the minimum of 11 USD", "no payout was created")
	id := create(false)

	// Later events change neither the file nor the payment.
	n.refundOrder(order, 3000)
	n.placeOrder("shop", 2, "MIA10")
	manager.run("payouts", "create", "paypal").Want(t, exitFailure, "In the payout "+id)
	manager.run("statements", "pay", "mia", "--month", n.statements().Owed.Months[0], "--yes").Want(t, exitFailure, "waits for the payout "+id)
	backup := filepath.Join(dir, "turnout.backup")
	n.run("backup", "-o", backup).Want(t, exitOK)
	restored := &salesNode{t: t, flags: turnout.Start(t).Flags()}
	restored.run("restore", backup).Want(t, exitOK)
	restored.run("payouts", "show", id).Want(t, exitOK, "may already have been paid")
	for _, node := range []*salesNode{manager, restored} {
		node.run("payouts", "download", id, "--dir", dir).Want(t, exitOK)
		file, err := os.ReadFile(filepath.Join(dir, "paypal-"+id+"-USD.csv"))
		if diff := cmp.Diff("mia@example.com,10.00,USD,mia,Commission "+id+",PAYPAL\r\n", string(file)); diff != "" {
			t.Errorf("error %v (-want +got):\n%s", err, diff)
		}
	}
	setAccount("new@example.com")
	manager.run("payouts", "download", id, "--dir", dir).Want(t, exitFailure, "have changed since the export")
	for _, node := range []*salesNode{manager, manager, restored} {
		node.run("payouts", "pay", id).Want(t, exitOK, "10.00 USD through paypal is paid")
		if got := node.statements().Owed.Payable["USD"]; got != "7.00" {
			t.Errorf("%s USD is payable, want 7.00", got)
		}
	}
	manager.run("payouts", "download", id, "--dir", dir).Want(t, exitFailure, "must not be sent")
	manager.run("payouts", "cancel", id).Want(t, exitFailure, "was marked as paid by max")
	manager.run("payouts", "pay", "P0").Want(t, exitFailure, "there is no payout")

	// The new account is pointed out until money has gone to it.
	manager.run("payouts", "cancel", create(true)).Want(t, exitOK, "is canceled")
	manager.run("payouts", "pay", create(true)).Want(t, exitOK)
	n.placeOrder("shop", 3, "MIA10")
	create(false)
	manager.run("payouts", "list").Want(t, exitOK, id, "pending")
	manager.run("changes", "--what", "payout,payment").Want(t, exitOK, "payout "+id+" of 10.00 USD: exported", "of mia: paid 10.00 USD")

	for scope, sees := range map[string]bool{"manage": true, "clicks:read": false} {
		reader, list := n.as(`{"scopes":["`+scope+`"]}`), filepath.Join(dir, "list.csv")
		reader.run("statements", "-o", list).Want(t, exitOK)
		file, err := os.ReadFile(list)
		for _, text := range []string{string(file), reader.run("statements", "--json").Out, reader.run("statements", "mia", "--json").Out} {
			if err != nil || strings.Contains(text, "new@example.com") != sees {
				t.Errorf("the scope %s got %s, %v; want the account: %t", scope, text, err, sees)
			}
		}
	}
}

func TestAccountFollowsTheBank(t *testing.T) {
	t.Parallel()
	n := startShopNode(t)
	n.call(200, "PUT", "/v1/partners/mia", `{"coupons":["MIA10"],"commission":{"percent":"10"}}`)
	n.run("accounts", "adjust", "mia", "--amount", "30 EUR", "--note", "Travel").Want(t, exitOK, "30.00 EUR")
	n.run("accounts", "adjust", "mia", "--amount", strings.Repeat("9", 30)+" EUR", "--note", "Typo").Want(t, exitUsage, "at most 18 characters")
	n.run("payouts", "create", "bank", "--dry-run").Want(t, exitOK, "no account for these partners")
	var p salesapi.Payout
	for week := range 3 {
		n.placeOrder("shop", int64(week+1), "MIA10")
		n.run("payouts", "create", "bank", "--through", "2020-01-31").Want(t, exitFailure, "Earned after the cut-off date")
		if err := json.Unmarshal([]byte(n.run("payouts", "create", "bank", "--json").Want(t, exitOK).Out), &p); err != nil {
			t.Fatal(err)
		}
		n.run("payouts", "pay", p.ID).Want(t, exitOK)
		n.run("payouts", "return", p.ID, "mia", "EUR").Want(t, exitOK, "EUR returned")
	}
	list := n.statements()
	if diff := cmp.Diff(map[string]string{"EUR": "30.00"}, list.Owed.Payable); diff != "" {
		t.Errorf("payable (-want +got):\n%s", diff)
	}
	if got := list.Total.Sales; got != 3 {
		t.Errorf("the month has %d sales, want 3", got)
	}
	// A monthly script must not record what is left of a month that payouts pay.
	n.run("statements", "pay", "--month", list.Month, "--yes").Want(t, exitFailure, "other than those that payouts pay")
	n.run("accounts", "pay", "mia", "--amount", "40 EUR").Want(t, exitOK, "-10.00 EUR")
	n.run("statements", "mia").Want(t, exitOK, "closing balance: -10.00 EUR", "Travel")
	n.run("changes", "--what", "account").Want(t, exitOK, "returned transfer of -30.00 EUR", "bonus of 30.00 EUR")

	n.call(200, "PUT", "/v1/partners/mia", `{"coupons":["MIA10"],"payout":{"method":"paypal","email":"mia@example.com"}}`)
	n.run("accounts", "adjust", "mia", "--amount", "30000 USD", "--note", "Campaign").Want(t, exitOK)
	n.run("payouts", "create", "paypal", "--dry-run").Want(t, exitOK, "at most 20,000 USD")
	n.call(200, "PUT", "/v1/partners/mia", `{"coupons":["MIA10"],"payout":{"method":"wise","email":"mia@example.com"}}`)
	n.run("payouts", "create", "wise", "--dry-run").Want(t, exitOK, "needs a full name", "only to a bank in the US")
}
