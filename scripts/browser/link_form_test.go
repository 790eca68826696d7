package browser

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestCreateAndEditLink(t *testing.T) {
	const iPhone = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_5 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.5 Mobile/15E148 Safari/604.1"
	n := startNode(t)
	n.call("PUT", "/v1/links/summer-hats", `{"target":"https://shop.example/"}`)
	p := openPage(t)
	p.signIn(n)

	p.visit("link", "New link")
	p.fill("Destination URL", "shop.example/de/Summer_Hats.html?x={clik_id}#top")
	p.waitText("Turnout has no macro {clik_id}", "Sales can't be attributed")
	if got := p.value("Slug"); got != "summer-hats" {
		t.Errorf("the suggested slug is %q", got)
	}
	p.click("UTM parameters")
	p.fill("Campaign", "Hats & caps")
	p.click("Add macro")
	p.chooseMatch("Search macros", "{country}")
	p.checkAccessibility("link-new")
	p.fill("Tags", "summer, <i>tag</i>")
	p.fill("Note", xssPayload)

	p.click("Add rule")
	p.fill("Send to", "ftp://shop.example/alps")
	p.click("Create link")
	p.waitText("Enter a value, or remove this condition.")
	// The API must accept every country that the form offers.
	p.waitLoaded()
	countries := p.run(`return JSON.stringify([...find.control("Country").options].map((option) => option.value).filter(Boolean))`)
	if count := strings.Count(countries, ","); count < 240 {
		t.Errorf("only these countries are offered: %s", countries)
	}
	n.call("PUT", "/v1/links/all", `{"rules":[{"when":{"country":`+countries+`},"target":"https://shop.example/world"}]}`)
	p.fill("Country", "Switzerland")
	p.fill("Country", "Austria")
	p.fill("Add condition", "Device")
	p.fill("Device", "Mobile")
	p.fill("Add exception", "URL parameter")
	p.fill("URL parameter", "src")
	p.fill("Values", "mail")
	p.click("Create link")
	p.waitFor(`find.control("Send to").ariaInvalid === "true"`)
	p.fill("Send to", "https://shop.example/alps")
	p.click("Add click ID")
	p.waitGone("Sales can't be attributed")
	p.click("Create link")
	p.waitText("This slug is already taken.")
	p.fill("Slug", "hats")
	p.click("Create link")
	p.waitText("Link created. Destination URL: ", "Visitors from Switzerland or Austria on mobile, except those with src=mail")
	l := n.storedLink("hats")
	if want := "https://shop.example/de/Summer_Hats.html?cid={click_id}&x={{clik_id}}&utm_campaign=Hats%20%26%20caps&country={country}#top"; l.Target != want {
		t.Errorf("the target is\n%s, want\n%s", l.Target, want)
	}
	if l.Note != xssPayload || !slices.Equal(l.Tags, []string{"summer", "<i>tag</i>"}) {
		t.Errorf("the link has the note %q and the tags %q", l.Note, l.Tags)
	}
	if got := n.visit("/hats", "AT", "203.0.113.7", iPhone); !strings.HasPrefix(got, "https://shop.example/alps?cid=") {
		t.Errorf("an Austrian is sent to %q", got)
	}

	// An edit by someone else is shown and kept.
	p.click("Edit")
	p.fill("Note", "Mine")
	p.click("Remove rule 1")
	for _, leave := range []string{"Reports", "Sign out"} {
		p.click(leave)
		p.click("Keep editing")
		p.waitGone("Discard unsaved changes?")
	}
	p.waitFor(`location.hash.includes("edit=1")`)
	n.call("PATCH", "/v1/links/hats", `{"target":"https://shop.example/theirs","note":"Theirs"}`)
	p.click("Save")
	p.waitText("someone else has edited this link", "Theirs (saving replaces this with your value)")
	if got := n.storedLink("hats").Note; got != "Theirs" {
		t.Errorf("the note was overwritten with %q", got)
	}
	p.click("Save")
	p.waitText("Link saved.", "All visitors")
	if l := n.storedLink("hats"); l.Note != "Mine" || l.Target != "https://shop.example/theirs" {
		t.Errorf("after both edits, the link is %+v", l)
	}
}

func TestVariantsKeepTheirIDs(t *testing.T) {
	n := startNode(t)
	p := openPage(t)
	p.signIn(n)
	p.visit("link")
	p.fill("Slug", "summer")
	p.click("Split test")
	p.click("Start a split test")
	p.fill("URL", "https://shop.example/a", "Variant 1")
	p.fill("Weight", "150", "Variant 1")
	p.fill("URL", "https://shop.example/b", "Variant 2")
	p.fill("Name", "Blue", "Variant 2")
	p.waitText("75% of visitors")
	p.click("Create link")
	p.waitText("Link created.", "25% of visitors (Blue)")

	p.click("Edit")
	p.click("Add variant")
	p.fill("URL", "https://shop.example/c", "Variant 3")
	p.fill("Name", "Green", "Variant 3")
	p.click("Remove variant 1")
	p.fill("URL", "https://shop.example/blue", "Variant 1")
	p.click("Save")
	p.waitText("50% of visitors (Green)")
	if got, want := fmt.Sprint(n.storedLink("summer").Split), "[{1 50 Blue https://shop.example/blue} {2 50 Green https://shop.example/c}]"; got != want {
		t.Errorf("the split is %s, want %s", got, want)
	}

	p.click("Edit")
	p.click("Remove variant 1")
	p.click("Save")
	p.waitText("All visitors")
	if l := n.storedLink("summer"); len(l.Split) > 0 || l.Target != "https://shop.example/c" {
		t.Errorf("with one variant left, the link is %+v", l)
	}
}

// schemaProperties returns the names of the properties of a schema in openapi.yaml.
func schemaProperties(t *testing.T, spec []byte, schema string) (names []string) {
	t.Helper()
	block := regexp.MustCompile(`(?m)^    ` + schema + `:\n(?:      .*\n|\n)*?      properties:\n((?:        .*\n)+)`).FindSubmatch(spec)
	if block == nil {
		t.Fatalf("openapi.yaml has no schema %s", schema)
	}
	for _, match := range regexp.MustCompile(`(?m)^        (\w+):`).FindAllSubmatch(block[1], -1) {
		names = append(names, string(match[1]))
	}
	return names
}

// TestLinkFormCoversEveryField duplicates a link that uses every field. When the API gains a field,
// add it to this link and to the form.
func TestLinkFormCoversEveryField(t *testing.T) {
	n := startNode(t)
	n.call("POST", "/v1/links", `{"domain":"shop.example","slug":"^/a$","match":"regex","priority":3,"target":"https://shop.example/",
		"macros":false,"status":301,"enabled":false,"starts_at":"2030-01-01T10:00:30Z","expires_at":"2031-01-01T00:00:00Z",
		"expired_target":"https://shop.example/late","query":"append","referrer_policy":"origin","max_age":0,"sticky":false,"max_clicks":10,
		"over_target":"https://shop.example/over","fraud":{"action":"reroute","target":"https://shop.example/bots"},"honeypot":true,
		"fallback":"https://shop.example/fallback","tags":["a"],"note":"Two\nlines",
		"split":[{"name":"A","target":"https://shop.example/a","weight":1},{"target":"https://shop.example/b","weight":0}],
		"rules":[{"target":"https://shop.example/rule","when":{"country":["DE"],"region":["US-CA"],"city":["Washington, D.C."],"asn":[3320],
			"device":["tv"],"os":["iOS"],"browser":["Safari"],"language":["de"],"query":{"a":["*"],"b":null},"header":{"x-a":["","1"]},
			"cidr":["203.0.113.0/24"],"referrer_host":["","*.example.com"],"between":[null,"2030-06-01T00:00:01Z"],"weekday":["mon"],
			"hours":["09:00-17:00"],"tz":"Europe/Berlin","not":{"country":["AT"]}}}]}`)
	p := openPage(t)
	p.signIn(n)
	p.visit("link?slug=%5E%2Fa%24&domain=shop.example&match=regex")
	p.click("Duplicate")
	p.fill("Slug", "^/b$")
	p.checkAccessibility("link-form")

	var controls []string
	if err := json.Unmarshal([]byte(p.run(`return JSON.stringify([...document.forms[0].elements].map((control) => control.name ?? ""))`)), &controls); err != nil {
		t.Fatal(err)
	}
	spec := n.call("GET", "/openapi.yaml", "")
	readOnly := []string{"created_at", "updated_at", "revision", "limit", "broken", "notices", "split[0].id"}
	for schema, prefix := range map[string]string{
		"LinkInput": "", "RuleInput": "rules[0].", "Condition": "rules[0].when.", "Variant": "split[0].", "FraudActionInput": "fraud.",
	} {
		for _, name := range schemaProperties(t, spec, schema) {
			pattern := regexp.MustCompile(`^` + regexp.QuoteMeta(prefix+name) + `($|[.\[])`)
			if !slices.Contains(readOnly, prefix+name) && !slices.ContainsFunc(controls, pattern.MatchString) {
				t.Errorf("the form has no control for %s%s", prefix, name)
			}
		}
	}

	p.click("Create link")
	p.waitText("Link created.")
	var page struct{ Links []map[string]any }
	n.get("/v1/links", &page)
	if len(page.Links) != 2 {
		t.Fatalf("there are %d links, want 2", len(page.Links))
	}
	original, duplicate := page.Links[0], page.Links[1]
	for field := range original {
		if field != "slug" && !slices.Contains(readOnly, field) && !reflect.DeepEqual(duplicate[field], original[field]) {
			t.Errorf("the duplicate has %s %v, want %v", field, duplicate[field], original[field])
		}
	}
}
