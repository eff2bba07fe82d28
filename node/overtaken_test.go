package node_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/purge"
	"rookery/node"
)

// S3 answers with the old version, or a 404, and the answer arrives when the new version is cached.
func TestOvertakenAnswerCausesNoPurge(t *testing.T) {
	for _, exists := range []bool{true, false} {
		var orders atomic.Int64
		n, s3, state := newHeldNode(t, func(o *node.Options) {
			o.Purge = func(context.Context, purge.Order, time.Duration) error { orders.Add(1); return nil }
		})
		old, now := heldObject{testObject("k", "1", 1000), `"1"`, ""}, heldObject{testObject("k", "2", 1000), `"2"`, ""}
		if exists {
			s3.put(old)
		}
		s3.hold(true)
		slow := n.background(head("k"), old.Object)
		answer := s3.nextRequest(t)
		s3.hold(false)
		s3.put(now)
		applyPurge(state, false, objectScope("k"))
		n.read(t, get("k"), now.Object)
		answer()
		<-slow.ended
		s3.requests()
		n.read(t, get("k"), now.Object)
		if asked := s3.requests(); orders.Load() != 0 || len(asked) != 0 {
			t.Errorf("the object existed: %t; %d purges, and the next read asked S3 for %v", exists, orders.Load(), asked)
		}
	}
}
