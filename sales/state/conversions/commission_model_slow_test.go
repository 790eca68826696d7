//go:build slow

package conversions

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

func TestStatementsMatchAModel(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			g := &commissionGame{
				payroll: newPayroll(t), Rand: rand.New(rand.NewPCG(seed, 1)), now: epoch,
				model: commissionModel{terms: map[string]modelTerms{}, paid: map[modelStatement]map[string]int64{}},
			}
			for _, partner := range modelPartners {
				g.changeTerms(partner)
			}
			for i := 1; i <= 300; i++ {
				g.now = g.now.Add(time.Second + time.Duration(g.IntN(30*60))*time.Minute)
				g.step()
				if i%10 == 0 {
					g.check()
				}
			}
			g.checkRecords()
		})
	}
}
