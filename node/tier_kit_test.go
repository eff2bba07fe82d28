package node_test

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/node"
	"rookery/node/internal/timing"
	"rookery/store"
)

// memoryTier is a node.Tier in memory.
type memoryTier struct {
	mu         sync.Mutex
	records    map[object.Key][]byte
	gets, puts int
	isDown     bool
	// onGet and onPut, if set, are called at the beginning of a request.
	onGet, onPut func()
	// afterGet, if set, is called when a record has been read, before the node gets it.
	afterGet func()
}

var errTierDown = errors.New("the tier is down")

func (m *memoryTier) MaxSize() int64 { return 16 * mib }

func (m *memoryTier) Get(_ context.Context, key object.Key) ([]byte, error) {
	if m.onGet != nil {
		m.onGet()
	}
	if m.afterGet != nil {
		defer m.afterGet()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.gets++; m.isDown {
		return nil, errTierDown
	}
	return bytes.Clone(m.records[key]), nil
}

func (m *memoryTier) Put(_ context.Context, key object.Key, record []byte) error {
	if m.onPut != nil {
		m.onPut()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.puts++; m.isDown {
		return errTierDown
	}
	m.records[key] = bytes.Clone(record)
	return nil
}

// tieredCluster is a cluster with a tier, whose nodes order purges of replaced versions.
type tieredCluster struct {
	*purgedCluster
	tier     *memoryTier
	replaced int // the number of these purges
}

// eachTiers runs a test for a bucket with all tiers, without the disk, and with Redis alone.
func eachTiers(t *testing.T, test func(*testing.T, object.Tiers)) {
	for name, tiers := range map[string]object.Tiers{"all": {}, "memory": {NoDisk: true}, "alone": {NoDisk: true, NoMemory: true}} {
		runInBubble(t, name, func(t *testing.T) { test(t, tiers) })
	}
}

func newTiered(t *testing.T, names []string, tiers object.Tiers, adjust ...func(*node.Options)) *tieredCluster {
	c := &tieredCluster{tier: &memoryTier{records: make(map[object.Key][]byte)}}
	c.purgedCluster = newPurged(t, names, func(kit *testCluster) {
		kit.adjust = func(o *store.Options) { o.Capacity, o.SegmentBytes = 128*mib, 4*mib }
		kit.adjustNode = func(o *node.Options) {
			b := o.Buckets[bucket]
			b.Tier, b.Tiers = c.tier, tiers
			o.Buckets[bucket], o.FlightBytes = b, 128*mib
			o.Purge = func(_ context.Context, order purge.Order, _ time.Duration) error {
				c.replaced++
				c.purge(order.Scopes...)
				return nil
			}
			for _, f := range adjust {
				f(o)
			}
		}
	})
	return c
}

// rest waits until the nodes have written their records, and hold none.
func (c *tieredCluster) rest() {
	c.t.Helper()
	c.settle(c.t)
	elapse(timing.Hesitation) // a write reads like a client, so it may pause at a chunk that has yet to arrive
	c.settle(c.t)
	for _, n := range c.nodes {
		expectAtRest(c.t, "no record is being written", func() bool { return n.RecordWrites() == 0 })
		expectAtRest(c.t, "no record is held", func() bool { return n.HeldRecords() == 0 })
	}
}

// replaceNodes replaces all nodes by empty ones of the same council, and forgets all requests so far.
func (c *tieredCluster) replaceNodes() {
	c.rest()
	for _, name := range c.names {
		c.dirs[name] += "-new"
	}
	c.restart()
	c.s3.Forget()
	c.tier.gets, c.tier.puts = 0, 0
}

// joinCouncil moves the nodes to another council.
func (c *tieredCluster) joinCouncil(id byte) {
	for _, s := range c.states {
		s.Join([16]byte{id})
		s.Pass(c.number)
		s.Grant([16]byte{id}, time.Now(), 100*365*24*time.Hour)
	}
}

// backUp returns a function that restores the tier's present records.
func (c *tieredCluster) backUp() (restore func()) {
	c.rest()
	saved := maps.Clone(c.tier.records)
	return func() {
		c.rest()
		c.tier.records = maps.Clone(saved)
	}
}

// expect reads through the key's owner, and checks the result's outcome and source.
func (c *tieredCluster) expect(req *object.ReadRequest, o pattern.Object, outcome object.Outcome, source object.Source) {
	c.t.Helper()
	owner, _ := c.owner(o.Key)
	if res := owner.read(c.t, req, o); res.Outcome != outcome || res.Source != source {
		c.t.Errorf("%s: %v from %v, want %v from %v", o.Key, res.Outcome, res.Source, outcome, source)
	}
	c.rest()
}

// expectTraffic checks the numbers of requests to the tier since the nodes were replaced.
func (c *tieredCluster) expectTraffic(gets, puts int) {
	c.t.Helper()
	if c.rest(); c.tier.gets != gets || c.tier.puts != puts {
		c.t.Errorf("the tier got %d reads and %d writes, want %d and %d", c.tier.gets, c.tier.puts, gets, puts)
	}
}

// expectNoBytes checks that S3 has sent nothing of an object.
func (c *tieredCluster) expectNoBytes(key string) {
	c.t.Helper()
	if promised, _ := c.s3.Bytes(bucket, key); promised != 0 {
		c.t.Errorf("S3 sent %d bytes of %s", promised, key)
	}
}
