package main

import (
	"strings"
	"testing"
	"time"

	"rookery/bench/s3sim"
)

func TestBars(t *testing.T) {
	straight := pass{100 * time.Second, s3sim.Counts{Gets: 2, Heads: 1, Bytes: 1000}}
	r := result{
		reads: 2, straight: straight,
		cold: pass{115 * time.Second, s3sim.Counts{Gets: 3, Bytes: 1100 + 256<<10}},
		warm: pass{Counts: s3sim.Counts{MissingGets: 1, Heads: 1}},
	}
	if missed := r.missed(); missed != nil {
		t.Errorf("at the bars: missed %v", missed)
	}
	r.cold.took++
	r.cold.Others++
	r.cold.Bytes++
	r.warm.Gets++
	r.warm.Heads++
	if got := strings.Join(r.missed(), ", "); got != "requests, time, bytes, warm GETs, warm HEADs" {
		t.Errorf("above the bars: missed %s", got)
	}
}
