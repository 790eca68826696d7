//go:build slow

package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"turnout/sales/salesapi"
)

func TestErasureRemovesSubIDsFromCostsByClickID(t *testing.T) {
	t.Parallel()
	a := turnout.Start(t, "--node-id", "a")
	openShop(a)
	a.Call(200, "PATCH", "/v1/settings", `{"copy_clicks":false}`)
	b := joinNode(a, "b", "replica")
	b.WaitFor("the link", func() bool { status, _ := b.Try("GET", "/v1/links/deal", ""); return status == 200 })
	// Only the other node knows that the value "shared" is not personal.
	first, second, shared := clickDeal(a, "sub1=jo"), clickDeal(a, "sub1=jo2"), clickDeal(a, "sub1=shared")
	bystander, other := clickDeal(b, "sub1=shared"), clickDeal(b, "sub1=other")
	importCosts := func(amount int) (change string) {
		file := "Click ID,Cost,Currency\n"
		for id, cost := range map[string]int{first: amount, second: 2, shared: 4, bystander: 8, other: 16} {
			file += fmt.Sprintf("%s,%d,USD\n", id, cost)
		}
		var result salesapi.CostImportResult
		if err := json.Unmarshal([]byte(a.Call(200, "POST", "/v1/import/costs", file)), &result); err != nil || result.Rejected > 0 {
			t.Fatalf("the import has the result %+v and the error %v", result, err)
		}
		return result.Change
	}
	importCosts(100)
	correction := importCosts(1)
	wantCosts(a, "at first", "sub1", "jo:1 jo2:2 other:16 shared:12")

	a.Call(200, "POST", "/v1/clicks/erase", fmt.Sprintf(`{"click_ids":[%q,%q,%q]}`, first, second, shared))
	a.WaitFor("the erasure", func() bool { return strings.Contains(a.Call(200, "GET", "/v1/erasures", ""), `"state":"erased"`) })
	wantCosts(a, "after the erasure", "sub1", "(none):3 other:16 shared:12")
	wantCosts(a, "after the erasure", "link", "deal:31")

	a.Call(200, "POST", "/v1/changes/"+correction+"/undo", "")
	wantCosts(a, "after an undo", "sub1", "(none):102 other:16 shared:12")

	importCosts(1)
	wantCosts(a, "after another import", "sub1", "(none):7 other:16 shared:8")
}
