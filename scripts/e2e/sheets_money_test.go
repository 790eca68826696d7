//go:build e2e

package e2e

import (
	"encoding/json"
	"flag"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"turnout/internal/advice"
	"turnout/sales/salesapi"
)

var (
	moneySheets   = flag.Uint64("money-sheets", 400, "`number` of generated sheets of partners, earnings and costs")
	moneyPrograms = flag.String("money-programs", "", "comma-separated `paths` of the binaries to compare with (default: build the releases from the third on)")
)

// describeMoneyImport makes a dry run of s. It returns the result in the form of s.truth. If the file is
// refused or has rejected rows, it returns nil, and the choices of the first doubt.
func describeMoneyImport(n *node, s *moneySheet, answers url.Values) (result []string, choices []advice.Choice, response []byte) {
	response, status := n.try("POST", "/v1/import/"+s.kind+"?dry_run=true&"+answers.Encode(), s.text())
	var r struct {
		Rejected int
		Partners []salesapi.ImportedPartner
		Totals   []salesapi.TableTotal
		Advice   advice.Advice
	}
	if err := json.Unmarshal(response, &r); err != nil {
		n.t.Fatalf("%v: %s", err, response)
	}
	if status != http.StatusOK || r.Rejected > 0 {
		return nil, r.Advice.Choices, response
	}
	for _, p := range r.Partners {
		rate := ""
		if p.Commission != nil {
			rate = p.Commission.Rate()
		}
		result = append(result, strings.Join([]string{p.Label, strings.Join(p.Coupons, ","), rate, strings.TrimSuffix(p.Target, "?cid={click_id}")}, "|"))
	}
	for _, total := range r.Totals {
		result = append(result, total.Amount)
	}
	return result, nil, response
}

// answer adds the first choice that is true of s to answers, and reports whether there is one.
func (s *moneySheet) answer(choices []advice.Choice, answers url.Values) bool {
	for _, choice := range choices {
		field := strings.Replace(choice.Field, "campaign", "utm_campaign", 1)
		for _, c := range s.columns {
			switch {
			case choice.Parameter == "column" && c.field == field && (choice.Value == "" || choice.Value == c.name):
				answers.Add("column", choice.Field+"="+c.name)
				return true
			case choice.Parameter == "skip_column" && choice.Value == c.name && c.field == "":
				answers.Add("skip_column", c.name)
				return true
			}
		}
	}
	return false
}

func TestMoneySheetsGiveTheTruthOrAQuestion(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	n.putLink("deal", "https://shop.example/")
	const maxQuestions = 8
	var byQuestions [maxQuestions + 1]int
	for seed := range *moneySheets {
		s, answers := newMoneySheet(seed), url.Values{}
		got, choices, response := describeMoneyImport(n, s, answers)
		questions := 0
		for ; questions < maxQuestions && s.answer(choices, answers); questions++ {
			got, choices, response = describeMoneyImport(n, s, answers)
		}
		if !slices.Equal(got, s.truth) || got == nil && choices == nil {
			t.Errorf("seed %d with %v: got %q, want %q\n%s%.400s", seed, answers, got, s.truth, s.text(), response)
		}
		byQuestions[questions]++
	}
	t.Logf("sheets by number of questions: %v", byQuestions)
}

func TestMoneySheetsThatReleasesReadStillImport(t *testing.T) {
	t.Parallel()
	programs := strings.FieldsFunc(*moneyPrograms, func(r rune) bool { return r == ',' })
	if len(programs) == 0 {
		for _, rel := range since(thirdRelease) {
			programs = append(programs, rel.program(t))
		}
	}
	current := startNode(t)
	current.putLink("deal", "https://shop.example/")
	for _, program := range programs {
		old := &node{t: t, program: []string{program}, dir: filepath.Join(t.TempDir(), "data"), args: nodeArgs()}
		old.start()
		old.putLink("deal", "https://shop.example/")
		var right, asked int
		for seed := range *moneySheets {
			s := newMoneySheet(seed)
			was, _, _ := describeMoneyImport(old, s, nil)
			if was == nil || !slices.Equal(was, s.truth) {
				continue
			}
			right++
			switch got, choices, response := describeMoneyImport(current, s, nil); {
			case s.ambiguous && choices != nil:
				asked++
			case !slices.Equal(got, s.truth):
				t.Errorf("seed %d: got %q, but %s was right with %q\n%s%.400s", seed, got, program, was, s.text(), response)
			}
		}
		t.Logf("%s read %d sheets correctly; %d of them are ambiguous and now raise a question", program, right, asked)
		if right == 0 {
			t.Errorf("%s read no sheet correctly", program)
		}
	}
}
