package slow

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"
)

// giveUpAfter is how long a reader waits for its first byte.
const giveUpAfter = 30 * time.Second

// arrivals are the results of slow readers that arrive at the same time.
type arrivals struct {
	first []time.Duration // sorted times from the connect to the first byte, of the readers that got one
	err   error           // of one of the others
	gated float64         // bodies that waited at the node's send gate
}

// arrive lets slow readers ask for one cold object at once. All keep reading until the last has its first byte.
func (b *bench) arrive(ctx context.Context) (a arrivals, err error) {
	c := &crowd{address: b.node.Client, trusted: b.trusted}
	ctx, c.leave = context.WithCancel(ctx)
	defer c.disperse()
	var mu sync.Mutex
	var waiting sync.WaitGroup
	waiting.Add(b.options.readers)
	for n := range b.options.readers {
		c.members.Go(func() {
			began := time.Now()
			body, err := c.firstByte(ctx, n)
			took := time.Since(began)
			mu.Lock()
			if err != nil {
				a.err = err
			} else {
				a.first = append(a.first, took)
			}
			mu.Unlock()
			if waiting.Done(); err == nil {
				readSlowly(ctx, body)
			}
		})
	}
	waiting.Wait()
	slices.Sort(a.first)
	a.gated, err = b.node.Metric(ctx, "rookery_large_bodies_waited_total")
	return a, err
}

// firstByte requests the cold object and reads the status. It returns the connection, which is closed when ctx ends.
func (c *crowd) firstByte(ctx context.Context, n int) (io.Reader, error) {
	const success = "HTTP/1.1 200"
	k := kind{first: "GET /" + bucket + "/large-cold" + request + "\r\n", isReader: true}
	conn, _, err := c.open(ctx, n, &k, time.Now().Add(giveUpAfter))
	if err != nil {
		return nil, err
	}
	status := make([]byte, len(success))
	if _, err := io.ReadFull(conn, status); err != nil {
		return nil, err
	}
	if string(status) != success {
		return nil, fmt.Errorf("the response begins with %q", status)
	}
	return conn, nil
}

// report prints the results. It returns an error unless each reader had its first byte in time.
func (a *arrivals) report(o options) error {
	n := len(a.first)
	if n > 0 {
		fmt.Printf("%-5d readers at once first byte p50 %.2f s   p99 %.2f s   last %.2f s; %.0f waited at the gate\n",
			o.readers, a.first[n/2].Seconds(), a.first[n*99/100].Seconds(), a.first[n-1].Seconds(), a.gated)
	}
	switch {
	case a.err != nil:
		return fmt.Errorf("%d slow readers got no first byte, one of them with: %w", o.readers-n, a.err)
	case n > 0 && a.first[n-1] > o.firstByte:
		return fmt.Errorf("the last slow reader had its first byte after %s, above %s", a.first[n-1], o.firstByte)
	}
	return nil
}
