package route

import "testing"

func TestObjectAt(t *testing.T) {
	o, err := ParseObject([]byte("\ufeff" + `{"a":1,"rules":[{},{"when":{"cidr":["x","y"]}}],"n":[[1,2],[3]],"null":null}`))
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		"a": "1", "rules[1].when.cidr[1]": `"y"`, "rules[0]": "{}", "n[0][1]": "2", "null": "null", "rules[1].when": `{"cidr":["x","y"]}`,
		"": "", "b": "", "a.b": "", "a[0]": "", "rules[2]": "", "rules[-1]": "", "rules[x]": "", "rules[1].when.asn[0]": "", "null.a": "",
	} {
		if got := string(o.lookup(path)); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}
