package main

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"rookery/admin"
)

// unevenFrom is by what factor the disks of two nodes may differ, for each unit of weight, before status advises
// weights.
const unevenFrom = 1.5

// weightAdvice returns the advice to set cluster.weight in proportion to the disks, or "" if the weights fit them.
// Nodes that own nothing, or have not answered, do not count.
func weightAdvice(nodes []admin.NodeView) string {
	var owners []admin.NodeView
	smallest, least, most := math.Inf(1), math.Inf(1), 0.0
	for _, n := range nodes {
		if n.Status == nil || n.Weight == 0 || n.Status.Disk.CapacityBytes <= 0 {
			continue
		}
		disk := float64(n.Status.Disk.CapacityBytes)
		owners, smallest = append(owners, n), min(smallest, disk)
		least, most = min(least, disk/n.Weight), max(most, disk/n.Weight)
	}
	if most <= unevenFrom*least {
		return ""
	}
	var weights []string
	for _, n := range owners {
		weight := math.Round(10*float64(n.Status.Disk.CapacityBytes)/smallest) / 10
		weights = append(weights, strconv.FormatFloat(weight, 'f', -1, 64)+" on "+n.Name)
	}
	return fmt.Sprintf("the nodes' shares do not fit their disks, so some evict while others have room: "+
		"set cluster.weight to %s", strings.Join(weights, ", "))
}
