package admin_test

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"turnout/clicklog/dimension"
)

func TestSpecificationIsValid(t *testing.T) {
	spec := loadSpec(t)
	if err := spec.Validate(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestSpecificationListsTheDimensions(t *testing.T) {
	by := loadSpec(t).Paths.Value("/v1/reports").Get.Parameters.GetByInAndName("query", "by")
	if want := strings.Join(dimension.Summary(), ", "); !strings.Contains(by.Description, want) {
		t.Errorf("the parameter by is described as %q, want the list %q", by.Description, want)
	}
}

// The routes and the operations in the specification match, including their parameters.
func TestSpecificationAndRoutesAgree(t *testing.T) {
	spec := loadSpec(t)
	routed := map[string]bool{}
	for _, r := range allRoutes() {
		path := strings.ReplaceAll(r.Pattern, "...", "")
		name := r.Method + " " + path
		routed[name] = true
		item := spec.Paths.Value(path)
		if item == nil || item.GetOperation(r.Method) == nil {
			t.Errorf("%s is not in the specification", name)
			continue
		}
		op := item.GetOperation(r.Method)
		var query []string
		for _, p := range append(slices.Clone(item.Parameters), op.Parameters...) {
			if p.Value.In == "query" {
				query = append(query, p.Value.Name)
			}
		}
		if !strings.HasPrefix(r.Pattern, "/debug/") && !equalSets(query, r.Query) {
			t.Errorf("%s: the specification has the parameters %v, the route %v", name, query, r.Query)
		}
		if (op.RequestBody != nil) != r.TakesBody {
			t.Errorf("%s: the specification has a body: %v, the route: %v", name, op.RequestBody != nil, r.TakesBody)
		}
		if open := op.Security != nil && len(*op.Security) == 0; open != r.Open {
			t.Errorf("%s: open in the specification: %v, in the route: %v", name, open, r.Open)
		}
		for _, s := range r.Scopes {
			if !strings.Contains(op.Description, "`"+string(s)+"`") {
				t.Errorf("%s: the specification does not name the scope %s", name, s)
			}
		}
		if op.Responses.Default() == nil {
			t.Errorf("%s: the specification has no default answer", name)
		}
	}
	for path, item := range spec.Paths.Map() {
		for method := range item.Operations() {
			if name := method + " " + path; !routed[name] {
				t.Errorf("%s is no route", name)
			}
		}
	}
}

func equalSets(a, b []string) bool {
	a, b = slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b))
	return slices.Equal(a, b)
}

// The specification lists exactly the kinds of problems in package api.
func TestSpecificationListsAllProblems(t *testing.T) {
	source, err := os.ReadFile("../api/problem.go")
	if err != nil {
		t.Fatal(err)
	}
	var want []any
	for _, m := range regexp.MustCompile(`= Kind\{"([a-z-]+)"`).FindAllStringSubmatch(string(source), -1) {
		want = append(want, "urn:turnout:problem:"+m[1])
	}
	got := loadSpec(t).Components.Schemas["Problem"].Value.Properties["type"].Value.Enum
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the specification has\n%v\nproblem.go has\n%v", got, want)
	}
}

func TestRoutesGolden(t *testing.T) {
	var b strings.Builder
	for _, r := range allRoutes() {
		who := "any token"
		if r.Open {
			who = "everybody"
		} else if len(r.Scopes) > 0 {
			words := make([]string, len(r.Scopes))
			for i, s := range r.Scopes {
				words[i] = string(s)
			}
			who = strings.Join(words, " or ")
		}
		fmt.Fprintf(&b, "%-6s %-31s %s\n", r.Method, r.Pattern, who)
	}
	golden(t, "routes.golden", strings.Join(slices.Sorted(strings.Lines(b.String())), ""))
}

// Browsers get the specification as plain text, because they would download YAML.
func TestDescriptionInABrowser(t *testing.T) {
	a := newTestServer(t)
	for accept, want := range map[string]string{"text/html,*/*;q=0.8": "text/plain; charset=utf-8", "*/*": "application/yaml"} {
		got := a.do(call{method: "GET", path: "/openapi.yaml", token: "-", header: map[string]string{"Accept": accept}}).want(t, 200, "")
		if got := got.header.Get("Content-Type"); got != want {
			t.Errorf("%s gets %s, want %s", accept, got, want)
		}
	}
}
