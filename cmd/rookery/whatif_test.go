package main

import (
	"strings"
	"testing"

	"rookery/admin"
)

func TestWhatIfShowsTheSavingAfterNodes(t *testing.T) {
	for afterNodes, want := range map[float64]int{-145.11: 2, 29.89: 0, 0: 2} { // 29.89 is the saving if nodes have no price
		got := whatIfText(&admin.WhatIf{
			Capacities: []admin.Capacity{{SavedPerMonth: 29.89, SavedAfterNodesPerMonth: afterNodes}},
			Spreads:    []admin.SpreadCost{{SavedPerMonth: 29.89, SavedAfterNodesPerMonth: afterNodes}},
		})
		if strings.Count(got, "AFTER NODES\n") != want || want > 0 && strings.Count(got, " "+money(afterNodes)+"\n") != want {
			t.Errorf("%g after nodes: got\n%s\nwant the column in %d tables", afterNodes, got, want)
		}
	}
}
