package fleet

import (
	"context"
	"slices"
	"time"

	"rookery/bench/rounds"
	"rookery/internal/testkit/nodes"
)

// idleTime is the length of an idle round.
const idleTime = 4 * time.Second

// measureIdle runs one round without requests. It records the nodes' CPU time and their traffic.
func (c *cluster) measureIdle(ctx context.Context) error {
	leader, err := c.leader(ctx)
	if err != nil {
		return err
	}
	var percents []float64
	sent, seconds, err := countDuring(ctx, c.name, func() (err error) {
		percents, err = c.cpuPercents(ctx)
		return err
	})
	if err != nil {
		return err
	}
	c.idle = append(c.idle, sent.times(1/seconds))
	others := slices.Concat(percents[:leader], percents[leader+1:])
	c.figures.add(sample{
		leaderCPU: percents[leader], otherCPU: rounds.Median(others), idleMessages: sent.messages / seconds,
	})
	return nil
}

// cpuPercents waits for idleTime, and returns the CPU time of each node meanwhile, in percent of a core.
func (c *cluster) cpuPercents(ctx context.Context) ([]float64, error) {
	began := time.Now()
	before, err := c.cpuSeconds()
	if err != nil {
		return nil, err
	}
	if err := nodes.Pause(ctx, idleTime); err != nil {
		return nil, err
	}
	seconds := time.Since(began).Seconds()
	used, err := c.cpuSeconds()
	for i := range used {
		used[i] = 100 * (used[i] - before[i]) / seconds
	}
	return used, err
}

func (c *cluster) cpuSeconds() ([]float64, error) {
	seconds := make([]float64, len(c.nodes))
	for i, n := range c.nodes {
		used, err := nodes.CPU(n.Pid())
		if err != nil {
			return nil, err
		}
		seconds[i] = used.Seconds()
	}
	return seconds, nil
}

// idleRate returns the traffic of one idle second, as the medians of the idle rounds.
func (c *cluster) idleRate() traffic {
	var messages, packets, bytes []float64
	for _, t := range c.idle {
		messages, packets, bytes = append(messages, t.messages), append(packets, t.packets), append(bytes, t.bytes)
	}
	return traffic{messages: rounds.Median(messages), packets: rounds.Median(packets), bytes: rounds.Median(bytes)}
}
