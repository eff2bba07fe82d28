package demo

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/cost/savings"
)

func TestTheSyntheticMonthAddsUp(t *testing.T) {
	now := time.Date(2026, 3, 31, 23, 30, 0, 0, time.UTC)
	for _, nodes := range []int{1, 9} {
		var sum savings.Counts
		hours := syntheticMonth(now, nodes)
		for _, hour := range hours {
			for _, counts := range hour.Counts {
				sum.Add(&counts)
			}
		}
		seconds := now.Sub(hours[0].Start).Seconds()
		perSecond, misses := float64(sum.Reads())*float64(nodes)/seconds, float64(sum[savings.S3Gets])/float64(sum.Reads())
		if hours[0].Start.Month() != time.February || sum[savings.NodeSeconds] != uint64(seconds) ||
			perSecond < 6350 || perSecond > 7100 || misses < 0.03 || misses > 0.05 {
			t.Errorf("%d nodes: from %v, %.0f reads a second, %.3f misses: %v", nodes, hours[0].Start, perSecond, misses, sum)
		}
	}
}

func TestEachReadOfTheMonthHasAClient(t *testing.T) {
	hours := syntheticMonth(time.Date(2026, 3, 31, 23, 30, 0, 0, time.UTC), 3)
	readsOf := func(hour savings.PastHour) (reads uint64) {
		for _, counts := range hour.Counts {
			reads += counts.Reads()
		}
		return reads
	}
	clients := byClient(hours)
	for i, hour := range hours {
		if got, want := readsOf(clients[i]), readsOf(hour); got != want {
			t.Fatalf("at %v the clients have %d reads, want %d", hour.Start, got, want)
		}
	}
}

// onGreeting calls a function when the demo has printed its greeting.
type onGreeting func()

func (f onGreeting) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "Ctrl-C") {
		f()
	}
	return len(p), nil
}

func TestEveryNodeLabelsTheMonthAsSynthetic(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	o := Options{Nodes: 2, Port: freePort(t, 2), Month: true, Log: io.Discard}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	queried := 0
	o.Out = onGreeting(func() {
		defer stop()
		for i := range o.Nodes {
			request, _ := http.NewRequestWithContext(ctx, http.MethodGet,
				fmt.Sprintf("http://127.0.0.1:%d/admin/savings?by=day&from=2020-01-01", o.Port+adminOffset+i), nil)
			request.Header.Set("Authorization", "Bearer "+adminToken)
			response, err := client.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			var v admin.Savings
			err = json.NewDecoder(response.Body).Decode(&v)
			days := v.Total.NodeHours / 24 / 2
			if err != nil || !v.Synthetic || len(v.Rows) < 32 || days < 31 || days > 31.05 ||
				v.Total.Cost.SavedAfterNodes < 3000 || len(v.Warnings) > 0 {
				t.Errorf("node %d: %v, synthetic: %v, %d rows, %q, %+v", i, err, v.Synthetic, len(v.Rows), v.Warnings, v.Total)
			}
			queried++
		}
	})
	if err := Run(ctx, o); err != nil || queried != 2 {
		t.Errorf("%v, %d nodes were asked", err, queried)
	}
}

func TestTheMonthNeverGoesIntoADataDirectory(t *testing.T) {
	dir := t.TempDir()
	err := Run(t.Context(), Options{Nodes: 1, Port: freePort(t, 1), Dir: dir, Month: true, Out: io.Discard, Log: io.Discard})
	if files, _ := os.ReadDir(dir); err == nil || !strings.Contains(err.Error(), "--dir") || len(files) > 0 {
		t.Errorf("%v, files: %v", err, files)
	}
}
