package main

import (
	"strings"
	"testing"

	"rookery/admin"
)

func TestWhatIfShowsTheSavingAfterNodes(t *testing.T) {
	for afterNodes, want := range map[float64]int{-145.11: 2, 29.89: 0, 0: 0} { // with a price, without, and from 0.5.0
		got := whatIfText(&admin.WhatIf{
			Capacities: []admin.Capacity{{SavedPerMonth: 29.89, SavedAfterNodesPerMonth: afterNodes}},
			Spreads:    []admin.SpreadCost{{SavedPerMonth: 29.89, SavedAfterNodesPerMonth: afterNodes}},
		})
		if strings.Count(got, "AFTER NODES\n") != want || strings.Count(got, " -145.11\n") != want {
			t.Errorf("%g after nodes: got\n%s\nwant the column in %d tables", afterNodes, got, want)
		}
	}
}
