package main

import (
	"context"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/cost/advice"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

func TestSavingsExplainTheRestOfTheBill(t *testing.T) {
	counts := savings.Counts{
		savings.DiskRequests: 199, savings.OriginRequests: 1, savings.ConfirmedRequests: 199, savings.S3Gets: 230,
	}
	counts.AddCaused(object.CauseUncached, savings.Caused{Requests: 1})
	counts.AddCaused(object.CauseNoCache, savings.Caused{Requests: 199, Avoidable: 199})
	env := node(t, func(o *admin.Options) {
		o.Savings = func(context.Context, savings.Query) (admin.Ledgers, error) {
			sum := savings.Sum{0: {{Bucket: "b", Prefix: "\x1b[2J/"}: counts}}
			return admin.Ledgers{Sum: sum, Prices: savings.Prices{Get: 1000}, Currency: "USD"}, nil
		}
		o.AdviceSettings = func(string) (advice.Settings, bool) { return advice.Settings{}, true }
	})
	for flags, wanted := range map[string][]string{
		"": {
			"total 200 0.0 %", "199 reads of cached objects were revalidated at S3 (99.5 %)",
			`The largest cause of requests to S3 is "revalidated because of its own header": 199 requests, which cost 199.00.`,
		},
		"--why": {
			"b revalidated because of its own header 199 0 B 199.00", "an older release has counted it 30 0 B 30.00",
			"total 230 0 B 230.00", `under "\x1b[2J/"`, "override.fresh: 24h", "What it gives up: ",
		},
	} {
		r := rookery(t, env, strings.Fields("savings "+flags)...)
		for _, want := range wanted {
			if r.code != exitDone || !strings.Contains(strings.Join(strings.Fields(r.stdout), " "), want) {
				t.Errorf("savings %s: got %+v, want %q", flags, r, want)
			}
		}
	}
	if r := rookery(t, env, "savings", "--why", "--csv"); r.code != exitUsage {
		t.Errorf("--why --csv: got %+v, want a usage error", r)
	}
}

func TestSavingsSayThatStaleHitsCostRequests(t *testing.T) {
	for cause, want := range map[string]bool{"expired": true, "max_age": true, "no_cache": false, "uncached": false} {
		got := causesText(&admin.SavingsRow{Causes: &[]admin.CauseRow{{Cause: cause, Requests: 80}}})
		if strings.Contains(got, "cost 80 requests. HITS includes stale reads") != want {
			t.Errorf("%s: got %q, want a sentence on stale reads: %t", cause, got, want)
		}
	}
}

func TestWhatIfLeavesConfirmedReadsOutOfHits(t *testing.T) {
	got := whatIfText(&admin.WhatIf{Capacities: []admin.Capacity{{HitRatio: 0.99, ConfirmedRatio: 0.9}}})
	if !strings.Contains(got, " 9.0 %") {
		t.Errorf("got %s, want 9.0 %% of hits", got)
	}
}

func TestTheRowsOfWhyAddUpToWhatIsPaid(t *testing.T) {
	const gb = 1 << 30
	counts := savings.Counts{savings.HotBytes: 90 * gb, savings.OriginBytes: 10 * gb, savings.ZoneBytes: 7 * gb, savings.S3Gets: 3}
	counts.AddCaused(object.CauseUncached, savings.Caused{Requests: 3})
	env := node(t, func(o *admin.Options) {
		o.Savings = func(context.Context, savings.Query) (admin.Ledgers, error) {
			sum := savings.Sum{0: {{Bucket: "b"}: counts, {Bucket: "hits"}: {savings.DiskBytes: gb}}}
			return admin.Ledgers{Sum: sum, Prices: savings.Prices{Get: 1000, Serve: 1, Balancer: 2, Zone: 8, CrossZoneReaders: 0.5}}, nil
		}
	})
	for flags, wanted := range map[string][]string{
		"": {" 766.00 "},
		"--why": {
			"b 100.0 GiB from the nodes to readers - - 100.00", "b 100.0 GiB through the load balancer - - 200.00",
			"b 50.0 GiB to readers in other zones - - 400.00", "b 7.0 GiB between nodes in different zones - - 56.00",
			"hits 1.0 GiB through the load balancer - - 2.00", "total 3 0 B 766.00", "cluster.spread: auto",
		},
		"--why --json": {`"paid": 766`, `"way": "balancer"`},
	} {
		r := rookery(t, env, strings.Fields("savings "+flags)...)
		for _, want := range wanted {
			if !strings.Contains(strings.Join(strings.Fields(r.stdout), " "), want) {
				t.Errorf("savings %s: got %+v, want %q", flags, r, want)
			}
		}
	}
}
