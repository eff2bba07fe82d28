// Package exclusive has S3 confirm what was cached before a bucket got the profile exclusive. The profile's long
// lifetimes would otherwise revive objects that earlier writers have replaced or deleted.
//
// The council records which buckets are exclusive, so later restarts and new nodes cost nothing. A node changes that
// record only when it starts, reloads or joins another council. Nodes with different files therefore do not take turns.
package exclusive

import (
	"context"
	"log/slog"
	"maps"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/purge"
	"rookery/internal/purge/council"
)

const (
	// commitWait is how long a start or a reload waits for the council.
	commitWait = 5 * time.Second
	retryEvery = time.Second
)

// Bucket is a configured bucket with the profile.
type Bucket struct {
	council.ExclusiveBucket
	// StaleWithoutLease keeps the bucket's cache in use while a starting node finds no council.
	StaleWithoutLease bool
}

// Register is council.Register.
type Register interface {
	SetExclusive(ctx context.Context, buckets map[council.ExclusiveBucket]bool) error
}

// Buckets are the exclusive buckets of a node. Safe for concurrent use.
type Buckets struct {
	state    *purge.State
	register Register
	log      *slog.Logger

	turn       chan struct{}                    // held while the fields below are used, also during a commit
	isNew      map[council.ExclusiveBucket]bool // all buckets; true from a reload until its merged mark
	distrusted map[string]bool
	recordedIn [16]byte // the council that has the present buckets; zero if none has
}

// New distrusts the cache of a starting node's buckets until Record has compared them with the council's record.
func New(state *purge.State, register Register, log *slog.Logger, configured []Bucket) *Buckets {
	b := &Buckets{
		state: state, register: register, log: log, turn: make(chan struct{}, 1),
		isNew: map[council.ExclusiveBucket]bool{}, distrusted: map[string]bool{},
	}
	for _, each := range configured {
		b.isNew[each.ExclusiveBucket] = false
		if !each.StaleWithoutLease {
			b.distrusted[each.Name] = true
		}
	}
	state.Distrust(maps.Clone(b.distrusted))
	return b
}

// Follow takes the buckets of a reload. It must return before their lifetimes apply.
func (b *Buckets) Follow(ctx context.Context, configured []Bucket) {
	b.turn <- struct{}{}
	next := map[council.ExclusiveBucket]bool{}
	for _, each := range configured {
		wasNew, wasExclusive := b.isNew[each.ExclusiveBucket]
		next[each.ExclusiveBucket] = wasNew || !wasExclusive
		if !wasExclusive {
			b.distrusted[each.Name] = true
		}
	}
	if !maps.Equal(next, b.isNew) {
		b.isNew, b.recordedIn = next, [16]byte{}
		b.state.Distrust(maps.Clone(b.distrusted))
	}
	<-b.turn
	b.Record(ctx)
}

// Record passes the buckets to the council, unless it has them or the node has no lease. Run repeats a failed attempt.
func (b *Buckets) Record(ctx context.Context) {
	b.turn <- struct{}{}
	defer func() { <-b.turn }()
	id := b.state.PurgeIndex().Council
	if id == b.recordedIn || !b.state.Leased(time.Now()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, commitWait)
	defer cancel()
	if err := b.register.SetExclusive(ctx, b.isNew); err != nil {
		b.log.Debug("recording the exclusive buckets failed", "err", err)
		return
	}
	clear(b.distrusted)
	b.state.Distrust(nil)
	b.recordedIn = id
	for each := range b.isNew {
		b.isNew[each] = false
	}
}

// Run calls Record until ctx ends.
func (b *Buckets) Run(ctx context.Context) {
	for pause.For(ctx, retryEvery) == nil {
		b.Record(ctx)
	}
}
