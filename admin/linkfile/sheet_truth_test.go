package linkfile_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"turnout/admin/linkfile"
	"turnout/admin/linkfile/entry"
	"turnout/api"
	"turnout/raftstore/link"
)

var (
	sheetCount = flag.Int("sheets", 300, "number of generated sheets of links")
	sheetDir   = flag.String("sheets-dir", "", "`directory` in which to save the generated sheets and their links")
)

const ownHost = "go.example.com"

// A madeSheet is a table that was built from known links.
type madeSheet struct {
	Text  string
	Links map[string]string // targets by slug
}

// makeSheet returns a sheet as people keep them: slugs or whole addresses, targets, and distracting
// columns, in any order and under ordinary, misleading or foreign names.
func makeSheet(seed uint64) madeSheet {
	rnd := rand.New(rand.NewPCG(seed, 0))
	pick := func(names string) string {
		list := strings.Split(names, ",")
		return list[rnd.IntN(len(list))]
	}
	words := strings.Fields("tent stove lamp mat rope boots")[:2+rnd.IntN(5)]
	var columns [][]string // each starts with its name
	add := func(names string, value func(i int) string) {
		column := []string{pick(names)}
		for slices.ContainsFunc(columns, func(c []string) bool { return c[0] == column[0] }) {
			column[0] += " 2"
		}
		for i := range words {
			column = append(column, value(i))
		}
		columns = append(columns, column)
	}
	prefix := pick(",,go/")
	target := func(i int) string { return fmt.Sprintf("https://shop%d.example/p/%d?ref=me", i%2, i) }
	add("Target,Destination URL,Long URL,Affiliate Link,Affiliate URL,Landing page,Redirect to,Ziel,Destino,Odkaz,リンク先", target)
	hasAddresses := prefix != "" || rnd.IntN(2) == 0
	if hasAddresses {
		add("Short URL,Short link,Pretty Link,Full URL,Cloaked URL,Public link,Kurzlink,短縮URL", func(i int) string { return "https://" + ownHost + "/" + prefix + words[i] })
	}
	if !hasAddresses || rnd.IntN(2) == 0 {
		add("Slug,Keyword,Alias,Path,Short name,Kürzel,Zkratka", func(i int) string { return words[i] })
	}
	if rnd.IntN(3) == 0 {
		add("Response,HTTP,Response code,Check", func(i int) string { return []string{"200", "301", "200"}[i%3] })
	}
	if rnd.IntN(3) == 0 {
		add("Type,Kind,Typ", func(i int) string { return []string{"Permanent", "Contract", "Permanent"}[i%3] })
	}
	if rnd.IntN(3) == 0 {
		add("Merchant,Website,Homepage,Händler", func(i int) string { return fmt.Sprintf("https://merchant%d.example", i) })
	}
	if rnd.IntN(3) == 0 {
		add("Clicks,Visits,Klicks", func(i int) string { return fmt.Sprint(301 + i) })
	}
	// Only a column of addresses can disprove that these are the slugs.
	if hasAddresses && rnd.IntN(2) == 0 {
		add("Source,Name,Code,ID,Medium,Quelle", func(i int) string { return fmt.Sprint("newsletter", i) })
	}
	rnd.Shuffle(len(columns), func(i, j int) { columns[i], columns[j] = columns[j], columns[i] })

	s := madeSheet{Links: map[string]string{}}
	for row := range len(words) + 1 {
		var cells []string
		for _, c := range columns {
			cells = append(cells, c[row])
		}
		s.Text += strings.Join(cells, ",") + "\n"
	}
	for i, word := range words {
		s.Links[prefix+word] = target(i)
	}
	return s
}

// readSheet returns the targets of a table's links by slug, or the first doubt about it. A rejected
// row and an unusual status appear in the result, so that it differs from the truth.
func readSheet(t *testing.T, text string, o linkfile.Options) (map[string]string, *api.Doubt) {
	items, err := readItems(open(t, linkfile.CSV, text, o))
	if format, ok := errors.AsType[*entry.FormatError](err); ok {
		if doubts := new(api.Problem).SetFormatError(format).Doubts; len(doubts) > 0 {
			return nil, &doubts[0]
		}
	}
	links := map[string]string{}
	if err != nil {
		links["error"] = err.Error()
	}
	for _, it := range items {
		switch {
		case it.Err != nil:
			links[fmt.Sprint("line ", it.Line)] = it.Err.Error()
		case it.Link.Status != 302 || it.Link.Domain != o.DefaultDomain():
			links[it.Slug] = describeLink(it.Link)
		default:
			links[it.Slug] = it.Link.Target
		}
	}
	return links, nil
}

// reachesTruth reports whether the sheet gives its links after at most the given number of answers.
func reachesTruth(t *testing.T, s madeSheet, o linkfile.Options, answers int) bool {
	links, doubt := readSheet(t, s.Text, o)
	if doubt == nil || answers == 0 {
		return maps.Equal(links, s.Links)
	}
	for _, answer := range doubt.Answers {
		next := o
		next.Columns = maps.Clone(o.Columns)
		for _, p := range answer.Parameters {
			switch p.Parameter {
			case "column":
				next.Columns[p.Field] = p.Value
			case "skip_column":
				next.SkipColumns = append(slices.Clone(next.SkipColumns), p.Value)
			case "prefix":
				next.Prefix = p.Value
			}
		}
		if reachesTruth(t, s, next, answers-1) {
			return true
		}
	}
	return false
}

func TestSheetsGiveTheirLinksOrAQuestion(t *testing.T) {
	asked := 0
	for seed := range uint64(*sheetCount) {
		s := makeSheet(seed)
		if *sheetDir != "" {
			b, _ := json.Marshal(s) // It has only strings.
			if err := os.WriteFile(filepath.Join(*sheetDir, fmt.Sprint(seed, ".json")), b, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		o := linkfile.Options{Absent: "keep", Columns: map[string]string{}, Defaults: entry.Defaults{Domain: ownHost}}
		o.Stored = func(link.Key) (*link.Link, error) { return nil, nil }
		links, doubt := readSheet(t, s.Text, o)
		if doubt != nil {
			asked++
		}
		if !reachesTruth(t, s, o, 3) {
			t.Errorf("seed %d:\n%sgives %v and the doubt %+v, and no answers lead to %v", seed, s.Text, links, doubt, s.Links)
		}
	}
	t.Logf("%d of %d sheets raised a question", asked, *sheetCount)
}
