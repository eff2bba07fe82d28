package fleet

import (
	"context"
	"fmt"
	"os"
	"time"

	"rookery/bench/rounds"
	"rookery/internal/testkit/nodes"
)

const (
	// The requests of one round. The PUTs divide evenly among 3, 12 and 48 nodes.
	singlePutCount, concurrentPutCount, listCount = 96, 384, 10
	// roundAttempts is how often a round may fail before the benchmark does.
	roundAttempts = 3
	// writers is the number of concurrent PUTs.
	writers = 32
	// trailTime is how long the counting goes on after the last response, for the messages that follow it.
	trailTime = 500 * time.Millisecond
)

// loadFunc runs one round of requests on a cluster.
type loadFunc func(*cluster, context.Context) (sample, error)

// runRound runs a load. It repeats a round that fails, because nodes can lose their leases on a busy machine.
func (c *cluster) runRound(ctx context.Context, load loadFunc) (sample, error) {
	for attempt := 1; ; attempt++ {
		measured, err := load(c, ctx)
		if err == nil || attempt == roundAttempts || ctx.Err() != nil {
			return measured, err
		}
		fmt.Fprintf(os.Stderr, "repeating a round of the %s build: %v\n", c.name, err)
		if err := c.awaitCouncil(ctx); err != nil {
			return nil, err
		}
	}
}

func (c *cluster) singlePuts(ctx context.Context) (sample, error) {
	cost, err := c.send(ctx, 1, singlePutCount, c.putInTurn)
	return sample{putMessages: cost.messages, putPackets: cost.packets, putMillis: cost.millis}, err
}

func (c *cluster) concurrentPuts(ctx context.Context) (sample, error) {
	cost, err := c.send(ctx, writers, concurrentPutCount, c.putInTurn)
	return sample{
		concurrentMessages: cost.messages, concurrentPackets: cost.packets,
		concurrentRate: cost.perSecond, concurrentMillis: cost.millis,
	}, err
}

func (c *cluster) putInTurn(ctx context.Context, n int) error {
	return c.client.put(ctx, c.nodes[n%len(c.nodes)])
}

func (c *cluster) lists(ctx context.Context) (sample, error) {
	list := func(ctx context.Context, _ int) error { return c.client.list(ctx, c.nodes[0]) }
	cost, err := c.send(ctx, 1, listCount, list)
	return sample{listMB: cost.bytes / 1e6}, err
}

// requestCost describes the requests of a round.
type requestCost struct {
	traffic           // of one request, without the idle traffic
	millis    float64 // the median time of a request
	perSecond float64
}

// send sends count requests with a number of clients.
func (c *cluster) send(
	ctx context.Context, clients, count int, request func(context.Context, int) error,
) (requestCost, error) {
	millis := make([]float64, count)
	var busy time.Duration
	sent, seconds, err := countDuring(ctx, c.name, func() error {
		began := time.Now()
		err := rounds.Clients(clients, count, func(n int) error {
			start := time.Now()
			err := request(ctx, n)
			millis[n] = 1000 * time.Since(start).Seconds()
			return err
		})
		if err != nil {
			return err
		}
		busy = time.Since(began)
		return nodes.Pause(ctx, trailTime)
	})
	if err != nil {
		return requestCost{}, err
	}
	return requestCost{
		traffic: sent.minus(c.idleRate().times(seconds)).times(1 / float64(count)),
		millis:  rounds.Median(millis), perSecond: float64(count) / busy.Seconds(),
	}, nil
}
