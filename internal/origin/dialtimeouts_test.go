package origin

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// One attempt to connect is lost, although S3 works.
func TestOneDialTimeoutCutsAReplicaOffBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := openProtected(t, 1, Protection{}, nil)
		lost := o.replicas[0].cutOff.watch(func(context.Context, string, string) (net.Conn, error) {
			return nil, syscall.ETIMEDOUT
		})
		expectReachable := func(when string, want bool) {
			t.Helper()
			if got := o.IsReachable(); got != want {
				t.Errorf("%s: got reachable %t, want %t", when, got, want)
			}
		}
		_, _ = lost(t.Context(), "tcp", "")
		o.clock.pass(10*time.Second - 1)
		expectReachable("just before 10 s", false)
		o.clock.pass(1)
		expectReachable("after 10 s", true)

		_, _ = lost(t.Context(), "tcp", "")
		_, err := o.Head(t.Context(), o.key, object.Attempt{})
		testkit.Must(t, err)
		expectReachable("after a new connection", true)
	})
}
