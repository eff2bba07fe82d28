package faults

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"
)

// scenario is one subtest. It injects an event while clients read, and returns one table row for each measurement.
type scenario interface {
	named() string
	run(ctx context.Context, c *cluster, s settings) ([]*result, error)
}

// scenarios are in the order in which they run.
func scenarios() []scenario {
	var all []scenario
	for _, f := range faults() {
		all = append(all, f)
	}
	return append(all, rolling{}, scaling{}, overwriting{})
}

// faults returns the ways to break one node. Readers detect a silent node after cluster.peer_timeout (3 s). Gossip
// takes about 14 s to declare it failed, which is just when it comes back, so the nodes may drop it briefly then.
func faults() []fault {
	return []fault{
		{
			name: "kill -9", rate: 500, hold: 20 * time.Second, // long enough for gossip to declare the node failed
			strike: func(_ context.Context, _ *cluster, m *machine) error { m.kill(); return nil },
			heal:   func(_ context.Context, _ *cluster, m *machine) error { return m.start() },
			bar:    bar{early: 0.005, owned: true, again: 0.02},
		},
		{
			name: "kill -9 cold", rate: 300, hold: 8 * time.Second, cold: true,
			strike: func(_ context.Context, _ *cluster, m *machine) error { m.kill(); return nil },
			heal:   func(_ context.Context, _ *cluster, m *machine) error { return m.start() },
			bar:    bar{owned: true, again: 0.02, excused: true},
		},
		{
			name: "stop", rate: 300, hold: 10 * time.Second,
			strike: func(_ context.Context, _ *cluster, m *machine) error { return m.signal(syscall.SIGSTOP) },
			heal:   func(_ context.Context, _ *cluster, m *machine) error { return m.signal(syscall.SIGCONT) },
			bar:    bar{owned: true, again: 0.02, slowest: answersWithin, excused: true},
		},
		{
			name: "stop cold", rate: 300, hold: 8 * time.Second, cold: true,
			strike: func(_ context.Context, _ *cluster, m *machine) error { return m.signal(syscall.SIGSTOP) },
			heal:   func(_ context.Context, _ *cluster, m *machine) error { return m.signal(syscall.SIGCONT) },
			bar:    bar{owned: true, again: 0.02, slowest: answersWithin, excused: true},
		},
		{
			name: "partition", rate: 300, hold: 12 * time.Second,
			strike: split, heal: join, bar: bar{again: 1.05, slowest: answersWithin},
		},
		{
			name: "cut off", rate: 300, hold: 12 * time.Second,
			strike: func(ctx context.Context, c *cluster, m *machine) error {
				return errors.Join(c.network.deafen(ctx, m.index), c.network.drop(ctx, m.index, "iif eth0"))
			},
			heal: join, bar: bar{owned: true, again: 0.02, slowest: answersWithin, excused: true},
		},
		{
			name: "one way", rate: 300, hold: 12 * time.Second,
			strike: func(ctx context.Context, c *cluster, m *machine) error { return c.network.deafen(ctx, m.index) },
			heal:   join, bar: bar{again: 1.05, slowest: answersWithin},
		},
		{
			name: "30 % loss", rate: 200, hold: 12 * time.Second, all: true,
			strike: func(ctx context.Context, c *cluster, _ *machine) error { return lossy(ctx, c) },
			heal:   join,
			bar:    bar{again: 2},
		},
	}
}

// answersWithin is the time allowed for a read whose owner is silent: cluster.peer_timeout (3 s), plus the time
// that the successor needs on a busy machine, which may include a fetch from S3.
const answersWithin = 5 * time.Second

// split cuts a node off from the other nodes, but not from its clients and S3.
func split(ctx context.Context, c *cluster, m *machine) error {
	return errors.Join(c.network.deafen(ctx, m.index), c.network.drop(ctx, m.index, "ip saddr "+c.network.others(m.index)))
}

// join ends a partition.
func join(ctx context.Context, c *cluster, _ *machine) error {
	var errs []error
	for i := range c.network.spaces {
		errs = append(errs, c.network.undrop(ctx, i), c.network.segmentEach(ctx, i, false))
	}
	return errors.Join(errs...)
}

const lossPercent = 30

// lossy drops some of the packets between all nodes, for both gossip and reads.
func lossy(ctx context.Context, c *cluster) error {
	for _, m := range c.machines {
		some := fmt.Sprintf("ip saddr %s numgen random mod 100 < %d", c.network.others(m.index), lossPercent)
		err := errors.Join(c.network.segmentEach(ctx, m.index, true), c.network.drop(ctx, m.index, some))
		if err != nil {
			return err
		}
	}
	return nil
}
