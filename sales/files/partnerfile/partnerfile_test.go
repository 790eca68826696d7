package partnerfile

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"turnout/internal/sheet"
	"turnout/internal/sheet/sheettest"
	"turnout/internal/textfile"
	"turnout/raftstore"
	"turnout/raftstore/link"
	"turnout/sales/state/partners"
)

// fixedStore has the partner old, with the tag taken and the coupon OLD10, and the link shop.
type fixedStore struct {
	Store
}

func (fixedStore) PutPartner(context.Context, string, partners.Partner, raftstore.Precondition) (bool, uint64, error) {
	return false, 0, errors.ErrUnsupported
}

func (fixedStore) SettingsWithRevision() (link.Settings, uint64) { return link.DefaultSettings(), 0 }

func (fixedStore) Partners() map[string]partners.Entry {
	return map[string]partners.Entry{"old": {Name: "old", Value: partners.Partner{Tags: []string{"taken"}, Coupons: []string{"OLD10"}}}}
}

func (fixedStore) DomainWithRevision(host string) (link.DomainSettings, uint64, bool) {
	return link.DomainSettings{}, 0, host == "go.example"
}

func (fixedStore) Get(k link.Key) (*link.Link, error) {
	if k.Slug == "shop" {
		return &link.Link{Target: "https://other.example/"}, nil
	}
	return nil, raftstore.ErrNotFound
}

func (fixedStore) Scan(context.Context, raftstore.ListQuery, func(*link.Outline) error) error {
	return nil
}

func TestRead(t *testing.T) {
	var workbook bytes.Buffer
	book := sheet.NewWorkbookWriter(&workbook, "partners", []string{"Name", "Code", "Commission (%)"}, []sheet.CellType{sheet.TextCell, sheet.TextCell, sheet.NumberCell})
	if err := errors.Join(book.Write([]string{"Mia", "MIA", "12.5"}), book.Close()); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		file    string
		options Options
		want    []string // The errors follow the valid rows, and need only start with this text.
	}{
		"sloppy": {
			file: "Our creators\nInfluencer;E-mail;Discount code;Provision;Landing page\nZoë O'Neill;z@x.example;ZOE, zoe2;12,5 %;store.example/a?x=1#top\n" +
				"@mia.style;;;€5;https://store.example/?cid=7\nStraße;;S;$2.50;https://buy.stripe.com/x\nKai;;KAI;;\n",
			want: []string{
				"3 zoe-oneill [ZOE zoe2] 12.5% zoe-oneill https://store.example/a?x=1&cid={click_id}#top",
				"4 mia.style [] 5.00 EUR mia.style https://store.example/?cid=7&turnout_click_id={click_id}",
				"5 strasse [S] 2.50 USD strasse https://buy.stripe.com/x?client_reference_id={click_id}",
				"6 kai [KAI] none  ",
			},
		},
		"pasted without names": {
			file: "Mia\tTOP10\t10%\thttps://store.example/?c={click_id}\nLeo\t\t5%\thttps://store.example/\n",
			want: []string{"1 mia [TOP10] 10% mia https://store.example/?c={click_id}", "2 leo [] 5% leo https://store.example/?cid={click_id}"},
		},
		"pasted with an email address": {file: "@mia\tmia@x.example\tMIA\t10%\n", want: []string{"1 mia [MIA] 10%  "}},
		"mapped, with defaults": {
			file:    "Who,Path,Code\nMia,/go/m,X\n",
			options: Options{Columns: map[string]string{"name": "who", "slug": "Path"}, SkipColumns: []string{"Code"}, Commission: "8%", Target: "https://store.example/"},
			want:    []string{"2 mia [] 8% go/m https://store.example/?cid={click_id}"},
		},
		"a total and a repeated row": {
			file: "First name,Last name,Code,Commission (EUR),Hold days\nMia,Berg,MIA,5,30.0\nMia,Berg,MIA,5,30.0\nTotal,,1,5,\n",
			want: []string{"2 mia-berg [MIA] 5.00 EUR  "},
		},
		"a workbook without names": {
			file: sheettest.Workbook{Rows: [][]sheettest.Cell{{{Number: "1"}, {Text: "Mia"}, {Text: "MIA"}, {Number: "0.1", Format: "0%"}}}}.String(),
			want: []string{"1 mia [MIA] 10%  "},
		},
		"by position": {
			file: "MIA,Mia,10%\nLEO,Leo,5%\n", options: Options{Columns: map[string]string{"name": "#2", "coupon": "#1"}},
			want: []string{"1 mia [MIA] 10%  ", "2 leo [LEO] 5%  "},
		},
		"workbook": {file: workbook.String(), want: []string{"2 mia [MIA] 12.5%  "}},
		"invalid": {
			file: "name,coupon,commission,url\nmia,A,10%,\nMIA,B,10%,\nb,a,10%,\nc,old10,10%,\nd,D,10,\ne,E,110%,\nf,,10%,\n美亚,D,,\n" +
				"old,H,,\ntaken,I,,\nshop,J,,https://store.example/\nk,K,,javascript:alert(1)\nl,L,\"1,234 USD\",\n",
			want: []string{
				"2 mia [A] 10%  ", `3 the name "mia" is also in line 2`, `4 the coupon "a" is also in line 2`, `5 the coupon "old10" already belongs`,
				`6 the commission "10" is unclear`, `7 the commission "110" is not a percentage`, "8 the row has no destination", `9 the name "d" is also in line 6`,
				"10 the partner old already exists", "11 the links with the tag taken", "12 the link /shop already exists", "13 target:", `14 the commission "1,234 USD"`,
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			plan, err := Read(t.Context(), fixedStore{}, fixedStore{}, sheettest.Source(test.file), test.options)
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, v := range plan.Partners {
				rate := ""
				if v.Commission != nil {
					rate = v.Commission.Rate()
				}
				got = append(got, fmt.Sprintf("%d %s %v %s %s %s", v.Line, v.Name, v.Coupons, cmp.Or(rate, "none"), v.Slug, v.Target))
			}
			for _, e := range plan.Errors {
				text := fmt.Sprint(e.Line, " ", e.Error)
				if i := len(got); i < len(test.want) && strings.HasPrefix(text, test.want[i]) {
					text = test.want[i]
				}
				got = append(got, text)
			}
			if diff := gocmp.Diff(test.want, got); diff != "" {
				t.Errorf("rows (-want +got):\n%s", diff)
			}
		})
	}
}

func TestUnknownColumnsAreListed(t *testing.T) {
	_, err := Read(t.Context(), fixedStore{}, fixedStore{}, sheettest.Source("Who,What\nMia,10%\n"), Options{})
	if format, ok := errors.AsType[*textfile.FormatError](err); !ok || fmt.Sprint(format.Header) != "[Who What]" {
		t.Errorf("Read returned %#v, want an error with the header row", err)
	}
}
