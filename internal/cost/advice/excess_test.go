package advice

import (
	"strings"
	"testing"

	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

func TestAdviceNamesAnExcessOfFetchedBytes(t *testing.T) {
	const gb = 1 << 30
	link, all := savings.Prices{Egress: 1, Fetch: 1}, Settings{FinishesFetches: true, FillsChunks: true}
	for name, c := range map[string]struct {
		prices             savings.Prices
		settings           Settings
		fetched, prewarmed uint64
		want               string // "" for no advice
	}{
		"a loss":          {link, all, 5, 0, "sent 2048.0 MiB, so the cluster costs more than S3 alone. The excess costs 30"},
		"its settings":    {link, all, 5, 0, "read the excess so far. To save a part of it, set cache.finish_abandoned: 0 and"},
		"no setting left": {link, Settings{}, 5, 0, "cheaper directly at S3"},
		"variants":        {link, Settings{HasVariants: true}, 5, 0, "a month. Variants can explain that"},
		"some prewarming": {link, all, 5, 10, "fetched 5120.0 MiB"},
		"only prewarming": {link, all, 1, 10, ""},
		"no excess":       {link, all, 2, 0, ""},
		"no loss":         {savings.Prices{Egress: 9, Fetch: 1}, all, 5, 0, ""},
		"free bytes":      {savings.Prices{Serve: 1}, all, 5, 0, ""},
		"another cause":   {savings.Prices{Fetch: 1, Serve: 10}, all, 3, 0, ""},
	} {
		counts := savings.Counts{savings.DiskBytes: 2 * gb, savings.S3Bytes: (c.fetched + c.prewarmed) * gb}
		counts.AddCaused(object.CauseUncached, savings.Caused{Requests: 5, Bytes: c.fetched * gb})
		counts.AddCaused(object.CausePrewarm, savings.Caused{Bytes: c.prewarmed * gb})
		in := input(nil, 0, c.settings)
		in.Sum[0][savings.Account{Bucket: "b", Prefix: "bam/"}], in.Prices = counts, c.prices
		got, _ := Give(in)
		if len(got) != min(len(c.want), 1) || c.want != "" && !strings.Contains(got[0].Text, c.want) {
			t.Errorf("%s: got %+v, want %q", name, got, c.want)
		}
	}
}
