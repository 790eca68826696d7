package reports

import (
	"sync"
	"testing"
	"time"
)

func TestClicksDuringAReportDontMakeItIncomplete(t *testing.T) {
	w := newTestEnv(t)
	w.append(newClick(5, 1, noon))
	w.start()
	q := Query{Since: noon, Until: noon.Add(time.Hour), By: "country"}
	w.report(q) // waits for the column files
	click := sync.OnceFunc(func() { w.append(newClick(5, 2, noon)) })
	q.Labels = func(uint64) []string {
		click()
		return []string{"deal"}
	}
	result, err := w.Report(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	if result.Behind != 0 {
		t.Errorf("Behind = %d, want 0", result.Behind)
	}
}
