package purgesim

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
	"rookery/node"
)

const (
	// tierTakes is the longest time that the tier normally takes for a request.
	tierTakes = 5 * time.Millisecond
	// One in lateOneIn writes arrives up to three leases late.
	lateOneIn = 10
)

var errTierAway = errors.New("the tier is away")

// memoryTier is the node.Tier of all hosts. It outlives their disks and their councils.
type memoryTier struct {
	away atomic.Bool

	mu      sync.Mutex
	records map[object.Key][]byte
	backups []map[object.Key][]byte
}

// tierOf returns the tier for the buckets of a world, or nil.
func tierOf(w *world) node.Tier {
	if w.tier == nil {
		return nil
	}
	return w.tier
}

func (*memoryTier) MaxSize() int64 { return 2 * object.ChunkBytes }

func (m *memoryTier) Get(ctx context.Context, key object.Key) ([]byte, error) {
	m.mu.Lock()
	record := bytes.Clone(m.records[key])
	m.mu.Unlock()
	if pause.For(ctx, rand.N(tierTakes)) != nil || m.away.Load() {
		return nil, errTierAway
	}
	return record, nil
}

// Put returns at once. The record arrives later, even if its writer has ended by then.
func (m *memoryTier) Put(_ context.Context, key object.Key, record []byte) error {
	if m.away.Load() {
		return errTierAway
	}
	delay := tierTakes
	if rand.IntN(lateOneIn) == 0 {
		delay = 3 * lease
	}
	record = bytes.Clone(record)
	time.AfterFunc(rand.N(delay), func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.records[key] = record
	})
	return nil
}

// tierTroubles are the further faults of a world with a tier.
var tierTroubles = []func(*world, context.Context, *rand.Rand){restoreTier, restoreTier, restoreTier, tierAway}

// restoreTier saves the tier, and restores any of its backups.
func restoreTier(w *world, _ context.Context, r *rand.Rand) {
	w.countTrouble("tier restored")
	w.logEvent("the tier is restored")
	m := w.tier
	m.mu.Lock()
	defer m.mu.Unlock()
	m.backups = append(m.backups, m.records)
	m.records = maps.Clone(m.backups[max(0, len(m.backups)-1-r.IntN(8))])
	m.backups = m.backups[max(0, len(m.backups)-8):]
}

func tierAway(w *world, ctx context.Context, r *rand.Rand) {
	w.countTrouble("tier away")
	w.tier.away.Store(true)
	_ = pause.For(ctx, long(r)/4)
	w.tier.away.Store(false)
}

// chosenTiers returns the tiers of the host's buckets. With a tier, half of the hosts have no disk, and one of them no
// memory either, so that many reads need records.
func (h *host) chosenTiers() object.Tiers {
	if h.world.tier == nil {
		return object.Tiers{}
	}
	return object.Tiers{NoDisk: h.Name >= hostNames[2], NoMemory: h.Name == hostNames[3]}
}

// skew returns by how much two hosts' clocks may differ by now. A record's age is counted from its writer's clock.
func (w *world) skew() time.Duration {
	if w.tier == nil {
		return 0
	}
	return time.Since(w.hosts[hostNames[0]].Began) * 9 / 100
}
