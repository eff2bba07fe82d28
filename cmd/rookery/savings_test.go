package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
)

func TestSavingsTable(t *testing.T) {
	env := node(t, func(o *admin.Options) {
		o.Savings = func(context.Context, savings.Query) (admin.Ledgers, error) {
			return admin.Ledgers{
				Sum: savings.Sum{0: {
					{}: {savings.NodeSeconds: 36000},
					{Bucket: "b", Prefix: "a\x1b[31m/"}: {
						savings.HotRequests: 3, savings.OriginRequests: 1, savings.HotBytes: 2048, savings.S3Gets: 1, savings.S3Bytes: 512,
					},
					{Bucket: "b", Rest: true}: {savings.OriginRequests: 1000, savings.S3Gets: 2000},
				}},
				Nodes: []string{"rook-0", "rook-1"}, Missing: map[string]string{"rook-2": "the node has failed"},
				Prices: savings.Prices{Get: 0.4, Node: 0.01}, Currency: "EUR",
			}, nil
		}
	})
	at := time.Now().UTC().Format("2006-01-02")
	r := rookery(t, env, "savings", "--by", "prefix", "--from", at, "--to", at)
	if r.code != exitDone {
		t.Fatalf("exit code %d: %s", r.code, r.stderr)
	}
	_, table, _ := strings.Cut(r.stdout, "\n\n")
	want := `PREFIX              READS  HITS    SENT     S3 REQUESTS  FROM S3  S3 ALONE  PAID     SAVED
b (other prefixes)  1000   0.0 %   0 B      2000         0 B      0.40      0.80     -0.40
b/"a\x1b[31m/"      4      75.0 %  2.0 KiB  1            512 B    0.0016    0.00040  0.0012
total               1004   0.3 %   2.0 KiB  2001         512 B    0.40      0.80     -0.40

10.0 node hours cost 0.10. After that the cluster has saved -0.50.

The counts of rook-2 are missing: the node has failed

Prices and assumptions

- S3 charges 0.4 for 1,000 GETs and 0 for 1,000 listings.
- A GB costs 0 from S3 to the readers, 0 from S3 to the nodes, 0 between zones, and 0 from the nodes to the readers.
- No load balancer is priced (balancer_per_gb). Each reader counts as being in its node's zone (cross_zone_readers).
- A node costs 0.01 an hour.
`
	if table != want {
		t.Errorf("got\n%s\nwant\n%s", table, want)
	}
}

func TestEveryReportOfSavingsHasTheWarnings(t *testing.T) {
	const warning = "The zones are unknown."
	ledgers := admin.Ledgers{
		Sum:    savings.Sum{0: {{Bucket: "b"}: {savings.HotRequests: 1000}}},
		Prices: savings.Prices{Get: 0.4}, Currency: "EUR", Warnings: []string{warning},
	}
	env := node(t, func(o *admin.Options) {
		o.Savings = func(context.Context, savings.Query) (admin.Ledgers, error) { return ledgers, nil }
		o.Forecasts = func(context.Context) (admin.Forecasts, error) { return admin.Forecasts{Ledgers: ledgers}, nil }
	})
	for _, flags := range []string{"", "--json", "--csv", "--what-if", "--what-if --json"} {
		if r := rookery(t, env, strings.Fields("savings "+flags)...); r.code != exitDone || !strings.Contains(r.stdout, warning) {
			t.Errorf("%q: %+v", flags, r)
		}
	}
	r := rookery(t, env, "savings", "--csv")
	_, rows, _ := strings.Cut(r.stdout, "\n")
	if !strings.HasPrefix(rows, ",b,,false,1000,") || !strings.Contains(rows, ",0.4,0,0.4,0,0.4,EUR,") || r.stderr != warning+"\n" {
		t.Errorf("CSV: %+v", r)
	}
	if r := rookery(t, env, "savings", "--csv", "--json"); r.code != exitUsage {
		t.Errorf("two formats: %+v", r)
	}
}

func TestWhatIfTable(t *testing.T) {
	env := node(t, func(o *admin.Options) {
		o.Forecasts = func(context.Context) (admin.Forecasts, error) {
			return admin.Forecasts{
				Ledgers: admin.Ledgers{
					Sum: savings.Sum{
						0: {
							{}: {savings.NodeSeconds: 3600}, {Bucket: "b"}: {
								savings.DiskRequests: 900, savings.OriginRequests: 100, savings.S3Gets: 100,
							},
						},
					},
					Nodes: []string{"rook-0"}, Missing: map[string]string{"rook-1": "the node has failed"},
					Prices: savings.Prices{Get: 0.4}, Currency: "USD",
				},
				Counts:    forecast.Counts{Reads: 1000, Part: forecast.Part{Misses: [6]float64{300, 200, 100, 50, 20, 10}}},
				DiskBytes: 100 << 30, Zones: 2, Spread: "cluster",
			}, nil
		}
	})
	r := rookery(t, env, "savings", "--what-if")
	_, table, _ := strings.Cut(r.stdout, "\n\n")
	want := `DISKS   SIZE       HITS    S3 GETS  SAVED PER MONTH
x 0.25  25.0 GiB   70.0 %  300      204.40
x 0.5   50.0 GiB   80.0 %  200      233.60
x 1     100.0 GiB  90.0 %  100      262.80
x 2     200.0 GiB  95.0 %  50       277.40
x 4     400.0 GiB  98.0 %  20       286.16
x 8     800.0 GiB  99.0 %  10       289.08

CLUSTER.SPREAD   S3 GETS  BETWEEN ZONES  SAVED PER MONTH
cluster (today)  100      0 B            262.80
zone             210      0 B            230.68
auto             210      0 B            230.68

The figures of rook-1 are missing: the node has failed
`
	if r.code != exitDone || table != want {
		t.Errorf("%d %s\n%s\nwant\n%s", r.code, r.stderr, table, want)
	}
	if r := rookery(t, env, "savings", "--what-if", "--from", "2026-12-01"); r.code == exitDone || !strings.Contains(r.stderr, "--from") {
		t.Errorf("%d %s", r.code, r.stderr)
	}
}
