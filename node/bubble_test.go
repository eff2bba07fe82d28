package node_test

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/simkit"
)

// runInBubble is t.Run with a simulated clock, for tests in which a node waits for a backoff or a timeout.
func runInBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// startS3 starts the cluster's S3. In a bubble, whose clock begins in the year 2000, it is on a network in memory,
// because a goroutine that waits for a socket would stop that clock.
func (c *testCluster) startS3() {
	if time.Now().Year() > 2000 {
		c.s3 = s3test.Start(c.t)
		return
	}
	network, s3, nodes := simkit.NewNetwork(1), simkit.NewMachine("s3.test", 1), simkit.NewMachine("nodes", 1)
	s3.Boot()
	nodes.Boot()
	c.s3 = s3test.Serve(network.Listen(s3, "80"))
	c.dial = func(ctx context.Context, _, address string) (net.Conn, error) {
		return network.Dial(ctx, nodes, address, time.Second)
	}
	c.t.Cleanup(func() {
		c.s3.Close()
		time.Sleep(time.Minute) // the last messages arrive
	})
}
