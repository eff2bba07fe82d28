package main

import (
	"fmt"
	"strings"
	"testing"

	"rookery/admin"
)

func TestWeightAdvice(t *testing.T) {
	for _, c := range []struct {
		gib, weights []float64
		want         string
	}{
		{[]float64{1, 1, 1.5}, []float64{1, 1, 1}, ""},
		{[]float64{0.5, 0.5, 4}, []float64{1, 1, 1}, "set cluster.weight to 1 on n0, 1 on n1, 8 on n2"},
		{[]float64{0.5, 0.5, 4}, []float64{1, 1, 8}, ""},
		{[]float64{1, 1.6}, []float64{4, 1}, "1 on n0, 1.6 on n1"},
		{[]float64{1, 1, 500}, []float64{1, 1, 0}, ""},
		{nil, nil, ""},
	} {
		nodes := []admin.NodeView{{Member: admin.Member{Name: "silent", Weight: 1}}}
		for i, gib := range c.gib {
			n := admin.NodeView{Member: admin.Member{Name: fmt.Sprint("n", i), Weight: c.weights[i]}, Status: new(admin.NodeStatus)}
			n.Status.Disk.CapacityBytes = int64(gib * (1 << 30))
			nodes = append(nodes, n)
		}
		if got := weightAdvice(nodes); !strings.HasSuffix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("disks of %v GiB with the weights %v: got %q, want %q", c.gib, c.weights, got, c.want)
		}
	}
}
