package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rookery/internal/testkit"
)

// This file has fixed schedules in which machines of a herd receive slowly.

// withFastLinks makes the links so fast that a healthy herd needs a second.
func (h *herd) withFastLinks() {
	for _, host := range h.hosts {
		host.link.rate.Store(2 * herdBytes)
	}
}

// The slow machine needs 24 s. The first two readers read from the owner, and the third from a parent. If the fast
// nodes have dropped the bytes, the owner may send them again to each of the four members of the slow branch.
func TestChildrenLeaveAMachineThatReceivesSlowly(t *testing.T) {
	testkit.Slow(t)
	for name, weights := range map[string][]float64{"owners": equalWeights(), "nodes that own nothing": oneOwner} {
		for _, slow := range cases(1, 0, 2) {
			for _, ranges := range cases[int64](1, 6) {
				t.Run(fmt.Sprintf("%s, reader %d, %d ranges", name, slow, ranges), func(t *testing.T) {
					inHerd(t, weights, func(h *herd) {
						h.withFastLinks()
						h.readers[slow].ReceiveRate.Store(mib / ranges)
						took := h.load(ranges, nil)
						h.wantAtMost(slices.Delete(took, slow, slow+1), 6*time.Second, 6)
					})
				})
			}
		}
	}
}

func TestNobodyLeavesAnEvenlySlowTree(t *testing.T) {
	testkit.Slow(t)
	for name, change := range map[string]func(h *herd, reader int){
		"all receive slowly": func(h *herd, reader int) { h.readers[reader].ReceiveRate.Store(mib) },
		"the links differ":   func(h *herd, reader int) { h.readers[reader].ReceiveRate.Store(mib * int64(1+reader%3)) },
		"the owner is slow":  func(h *herd, _ int) { h.owner.link.rate.Store(2 * mib) },
		"S3 is slow":         func(h *herd, _ int) { h.s3.Limit(mib) },
	} {
		for _, weights := range cases(oneOwner, equalWeights()) {
			t.Run(name, func(t *testing.T) {
				inHerd(t, weights, func(h *herd) {
					h.withFastLinks()
					for reader := range h.readers {
						change(h, reader)
					}
					h.wantAtMost(h.load(1, nil), 30*time.Second, 2.1)
					h.countTrees()
					if got := h.log.counted()[treeLine+"parents left"]; got != 0 {
						t.Errorf("%d referrals failed, want none", got)
					}
				})
			})
		}
	}
}
