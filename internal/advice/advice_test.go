package advice

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"turnout/internal/strictjson"
)

func TestAdviceSurvivesWrapping(t *testing.T) {
	point := Set("decimal", "point")
	unclear := Newf("%q is unclear", "1,234").InText("; set decimal=point").Offer(point, Set("total_label", strings.Repeat("x", maxValue+1)))
	for _, test := range []struct {
		err  error
		text string
		want *Advice
	}{
		{errors.New("empty"), "empty", nil},
		{InField("cost", unclear), `cost: "1,234" is unclear; set decimal=point`, &Advice{Field: "cost", Summary: `"1,234" is unclear`, Choices: []Choice{point}}},
		{fmt.Errorf("a.csv: %w", unclear), `a.csv: "1,234" is unclear; set decimal=point`, &Advice{Summary: `a.csv: "1,234" is unclear`, Choices: []Choice{point}}},
		{strictjson.Errorf("target", "is empty"), "target: is empty", &Advice{Field: "target", Summary: "is empty"}},
	} {
		if got := test.err.Error(); got != test.text {
			t.Errorf("the text is %q, want %q", got, test.text)
		}
		if diff := cmp.Diff(test.want, Of(test.err)); diff != "" {
			t.Errorf("advice of %q (-want +got):\n%s", test.err, diff)
		}
	}
}
