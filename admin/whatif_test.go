package admin_test

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
)

// TestWhatIf predicts from 1,000 reads in two hours, of which 100 needed S3, each a GET.
func TestWhatIf(t *testing.T) {
	o := fixture()
	o.Forecasts = func(context.Context) (admin.Forecasts, error) {
		return admin.Forecasts{
			Ledgers: admin.Ledgers{
				Sum: savings.Sum{0: {{}: {savings.NodeSeconds: 2 * 7200}, {Bucket: "b"}: {
					savings.HotRequests: 900, savings.OriginRequests: 100, savings.S3Gets: 100, savings.S3Bytes: 100 << 20,
					savings.ConfirmedRequests: 450,
				}}},
				Nodes: []string{"rook-1", "rook-0"}, Missing: map[string]string{"rook-2": "the node has failed"},
				Prices: savings.Prices{Get: 1, Node: 0.25}, Currency: "USD",
			},
			From: noon.Add(-2 * time.Hour),
			Counts: forecast.Counts{
				Reads: 300, Part: forecast.Part{Misses: [6]float64{400, 250, 200, 100, 20, 0}, Bytes: [6]float64{4, 3, 2, 1, 0, 0}},
			},

			DiskBytes: 4 << 30,
		}, nil
	}
	srv := listen(t, o)
	_, body := request(t, http.MethodGet, srv.URL+"/admin/savings/what-if", "Bearer "+token)
	var got admin.WhatIf
	if err := json.Unmarshal([]byte(body), &got); err != nil {
		t.Fatal(err)
	}
	if got.Reads != 1000 || got.Currency != "USD" || len(got.Nodes) != 2 || len(got.Missing) != 1 || !got.To.Equal(noon) {
		t.Errorf("answer %+v", got)
	}
	// The simulation has two misses for each GET, so a miss more is half a GET more. Two hours of 1,000 reads
	// are 365,000 reads a month, for a thousandth of a dollar each.
	want := []admin.Capacity{
		{Factor: 0.25, DiskBytes: 1 << 30, HitRatio: 0.8, S3Gets: 200, SavedPerMonth: 292},
		{Factor: 0.5, DiskBytes: 2 << 30, HitRatio: 0.875, S3Gets: 125, SavedPerMonth: 319.375},
		{Factor: 1, DiskBytes: 4 << 30, HitRatio: 0.9, S3Gets: 100, SavedPerMonth: 328.5},
		{Factor: 2, DiskBytes: 8 << 30, HitRatio: 0.95, S3Gets: 50, SavedPerMonth: 346.75},
		{Factor: 4, DiskBytes: 16 << 30, HitRatio: 0.99, S3Gets: 10, SavedPerMonth: 361.35},
		{Factor: 8, DiskBytes: 32 << 30, HitRatio: 1, S3Gets: 0, SavedPerMonth: 365},
	}
	for i, c := range got.Capacities {
		want[i].ConfirmedRatio = want[i].HitRatio / 2 // S3 has confirmed half of the reads from the cache
		// Two nodes cost 365 a month.
		want[i].SavedAfterNodesPerMonth = []float64{-73, -45.625, -36.5, -18.25, -3.65, 0}[i]
		if c != want[i] {
			t.Errorf("%+v, want %+v", c, want[i])
		}
	}
	if len(got.Capacities) != len(want) {
		t.Errorf("%d capacities", len(got.Capacities))
	}
}

// TestWhatIfOfZones predicts other settings of cluster.spread in a cluster over two zones. 60 of 100 misses are
// those of small objects, and 10 of them are first reads.
func TestWhatIfOfZones(t *testing.T) {
	const gb = 1 << 30
	small := forecast.Part{Misses: [6]float64{100, 80, 60, 40, 20, 10}, Read: 2 * gb, Between: gb}
	all := forecast.Part{Misses: [6]float64{200, 160, 100, 70, 40, 20}, Read: 200 * gb, Between: 101 * gb}
	for _, c := range []struct {
		spread string
		zones  int
		want   []admin.SpreadCost
	}{
		{"cluster", 1, nil},
		// 1,000 reads for a dollar each are 365,000 a month, as are the costs of two hours.
		{"cluster", 2, []admin.SpreadCost{
			{Spread: "cluster", Today: true, S3Gets: 100, ZoneBytes: 101 * gb, SavedPerMonth: 365 * (1000 - 100 - 101)},
			{Spread: "zone", S3Gets: 180, ZoneBytes: 0, SavedPerMonth: 365 * (1000 - 180)},
			{Spread: "auto", S3Gets: 60 + 80 + 10, ZoneBytes: gb, SavedPerMonth: 365 * (1000 - 150 - 1)},
		}},
		{"zone", 2, []admin.SpreadCost{
			{Spread: "cluster", S3Gets: 70, ZoneBytes: 100 * gb, SavedPerMonth: 365 * (1000 - 70 - 100)},
			{Spread: "zone", Today: true, S3Gets: 100, ZoneBytes: 101 * gb, SavedPerMonth: 365 * (1000 - 100 - 101)},
			{Spread: "auto", S3Gets: 40 + 40, ZoneBytes: 101 * gb, SavedPerMonth: 365 * (1000 - 80 - 101)},
		}},
	} {
		for i := range c.want {
			c.want[i].SavedAfterNodesPerMonth = c.want[i].SavedPerMonth - 730
		}
		o := fixture()
		o.Forecasts = func(context.Context) (admin.Forecasts, error) {
			return admin.Forecasts{
				Ledgers: admin.Ledgers{
					Sum: savings.Sum{0: {{}: {savings.NodeSeconds: 7200}, {Bucket: "b"}: {
						savings.HotRequests: 900, savings.OriginRequests: 100, savings.S3Gets: 100, savings.ZoneBytes: 101 * gb,
					}}},
					Nodes: []string{"rook-0"}, Prices: savings.Prices{Get: 1000, Zone: 1, Node: 1}, Currency: "USD",
				},
				From: noon.Add(-2 * time.Hour), Counts: forecast.Counts{Reads: 300, Part: all, Small: small},
				Zones: c.zones, Spread: c.spread,
			}, nil
		}
		srv := listen(t, o)
		_, body := request(t, http.MethodGet, srv.URL+"/admin/savings/what-if", "Bearer "+token)
		var got admin.WhatIf
		if err := json.Unmarshal([]byte(body), &got); err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(got.Spreads, c.want) {
			t.Errorf("%s, %d zones:\n%+v, want\n%+v", c.spread, c.zones, got.Spreads, c.want)
		}
	}
}

func TestWhatIfWithoutReads(t *testing.T) {
	o := fixture()
	o.Forecasts = func(context.Context) (admin.Forecasts, error) { return admin.Forecasts{}, nil }
	srv := listen(t, o)
	res, body := request(t, http.MethodGet, srv.URL+"/admin/savings/what-if", "Bearer "+token)
	var got admin.WhatIf
	if err := json.Unmarshal([]byte(body), &got); err != nil || res.StatusCode != http.StatusOK ||
		got.Reads != 0 || got.Capacities == nil || len(got.Capacities) != 0 {
		t.Errorf("%d %s", res.StatusCode, body)
	}
}
