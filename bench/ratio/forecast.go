package ratio

import (
	"context"
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/zeebo/xxh3"

	"rookery/internal/cost/forecast"
	"rookery/internal/lib/eviction"
)

// maxWrong is by how many percentage points a prediction may differ from the full simulation.
const maxWrong = 2.0

// compareForecasts runs a load through the disk tier with each of shares, and compares what the store predicts
// for other capacities with a full simulation of the same policy. It reports whether all are close enough.
func compareForecasts(ctx context.Context, w io.Writer, l *load, dir string) (bool, error) {
	ok := true
	fmt.Fprintf(w, "\n%s: hit ratio in %%, predicted and fully simulated\n%-20s", l.name, "disk")
	for _, factor := range forecast.Factors {
		fmt.Fprintf(w, "%18s", fmt.Sprintf("x %g", factor))
	}
	fmt.Fprintf(w, "%12s\n", "measured")
	for _, share := range shares {
		capacity := l.distinct() * share / 100
		f := forecast.New(capacity*diskScale(l, capacity), nil)
		measured, err := runObservedDisk(ctx, l, dir, capacity, f.Read)
		if err != nil {
			return false, err
		}
		counts, _ := f.Counts()
		fmt.Fprintf(w, "%-20s", fmt.Sprintf("%d %% = %.1f MB", share, float64(capacity)/1e6))
		for i, factor := range forecast.Factors {
			predicted := 100 * (1 - counts.Misses[i]/counts.Reads)
			bytes := int64(factor * float64(capacity))
			full := simulate(l, modelled{eviction.NewModel[struct{}](bytes, bytes/diskSegments)}).objectRatio()
			outcome := ""
			if math.Abs(predicted-full) > maxWrong {
				outcome, ok = "!", false
			}
			fmt.Fprintf(w, "%18s", fmt.Sprintf("%.1f %.1f%s", predicted, full, outcome))
		}
		fmt.Fprintf(w, "%12.1f\n", measured.objectRatio())
	}
	return ok, nil
}

// modelled is the policy of the store, without a sample.
type modelled struct{ *eviction.Model[struct{}] }

func (m modelled) read(id int, size int64) bool {
	hash := xxh3.HashString(strconv.Itoa(id))
	if m.Read(hash) {
		return true
	}
	m.Put(eviction.Chunk{Hash: hash, Bytes: size, Weight: 1}, struct{}{}, true)
	return false
}
