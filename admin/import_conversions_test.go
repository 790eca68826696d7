package admin_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"turnout/admin/linkfile/entry"
	"turnout/api"
	"turnout/internal/sheet"
	"turnout/raftstore"
	"turnout/sales/salesapi"
)

// fakeImportConversions takes each row's result from its second column.
func fakeImportConversions(_ context.Context, src sheet.Source, o salesapi.ConversionTableOptions, out *salesapi.TableImportResult) error {
	return fakeImport(src, o.TableMapping, errors.New("txid: no such order"), out)
}

// fakeImport counts the rows of src in out, and rejects those marked "refused" with refusal.
func fakeImport(src sheet.Source, m salesapi.TableMapping, refusal error, out *salesapi.TableImportResult) error {
	table, err := sheet.Open(src, func([]string) (int, bool) { return 0, true })
	if err != nil {
		return err
	}
	defer table.Close()
	if table.Names[0] != "id" && m.Columns["click_id"] != table.Names[0] {
		return &entry.FormatError{Line: table.Line, Problem: "there is no column id", Header: table.Names}
	}
	outcomes := map[string]salesapi.RowResult{"booked": salesapi.RowBooked, "changed": salesapi.RowChanged, "duplicate": salesapi.RowDuplicate}
	for {
		row, err := table.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case row.Err != nil:
			out.Reject(row.Line, row.Err)
		case row.Cells[1].Text == "refused":
			out.Reject(row.Line, refusal)
		case row.Cells[1].Text == "down":
			return raftstore.ErrNoLeader
		default:
			out.Count(outcomes[row.Cells[1].Text], 1)
		}
	}
}

func TestImportConversions(t *testing.T) {
	a := newTestServer(t)
	post := func(query, body string) result {
		return a.do(call{method: "POST", path: "/v1/import/conversions" + query, body: body, header: map[string]string{"Content-Type": "text/csv"}})
	}
	var big strings.Builder
	for range 4999 {
		big.WriteString("1,booked\n")
	}
	body := "id,what\n" + big.String() + "2,changed\n3,duplicate\n4,ignored\n5,refused\n6,\"a\" b\n7,booked,more\n"
	var got salesapi.TableImportResult
	post("", body).want(t, 200, "").json(t, &got)
	errors := got.Errors
	got.Errors, got.Notices = nil, nil
	if fmt.Sprint(got) != fmt.Sprint(salesapi.TableImportResult{Booked: 4999, Changed: 1, Duplicates: 1, Ignored: 1, Rejected: 3}) {
		t.Errorf("got %+v", got)
	}
	if len(errors) != 3 || errors[0] != (api.LineError{Line: 5004, Error: "txid: no such order"}) || errors[1].Line != 5005 || errors[2].Line != 5006 {
		t.Errorf("got the errors %+v", errors)
	}
	post("?column=click_id=Ref&dry_run=true", "Ref;what\n1;booked\n").want(t, 200, "")
	if p := post("", "Ref;what\n1;booked\n").want(t, 400, "bad-file"); !strings.Contains(p.body, "line 1: there is no column id") {
		t.Errorf("got %s", p.body)
	}
	post("?dry_run=perhaps", "").want(t, 400, "bad-parameter")
	post("", "id,what\n1,down\n").want(t, 503, "no-leader")
}
