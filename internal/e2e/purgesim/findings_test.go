package purgesim

import (
	"context"
	"fmt"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/history"
)

// replacedWait is how long an answer with a new version must wait for the purge of the old one.
const replacedWait = 250 * time.Millisecond

// findings records the changes that S3 shows one process, and the purges that the process orders. It
// compares S3's answers with the store itself, so it also records a change that the node overlooks.
// The clock stands still between an answer and the purge that it causes.
type findings struct {
	host *host
	self *instance

	mu   sync.Mutex
	keys map[object.Key]*finding
}

// finding is the state of one key.
type finding struct {
	answered time.Time         // when the last answer arrived, from S3 or another node
	absent   time.Time         // when another node last answered with a 404
	answer   string            // a description of the last answer
	about    object.Key        // the key of that answer, with its part and origin ID
	isUnsure bool              // at that time the node could not determine whether a purge was needed
	changes  []*history.Change // found at that time, and without a purge so far
	order    *history.Order    // the last one
	awaits   object.Key        // the key whose answer caused that order; only its reads wait for the purge
	copied   *object.Info      // the last one from another node; the node may be about to keep it
}

func newFindings(h *host, i *instance) *findings {
	return &findings{host: h, self: i, keys: make(map[object.Key]*finding)}
}

// of returns the state of a key. The caller holds mu.
func (f *findings) of(key object.Key) *finding {
	if f.keys[key] == nil {
		f.keys[key] = new(finding)
	}
	return f.keys[key]
}

// answered records the arrival of an answer about a key. The key includes its origin ID.
func (f *findings) answered(key object.Key, answer string, hasFailed bool) {
	isUnsure := hasFailed || f.mayBeSuspect(key)
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.of(withoutOriginID(key))
	if !k.answered.Equal(time.Now()) {
		k.answered, k.changes, k.isUnsure = time.Now(), nil, false
	}
	k.answer, k.about, k.isUnsure = answer, key, k.isUnsure || isUnsure
}

// asks records that the node sends S3 a request about a key, which may repeat one that has just shown a change.
func (f *findings) asks(key object.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.of(withoutOriginID(key))
	if !k.answered.Equal(time.Now()) {
		return
	}
	for _, c := range k.changes {
		c.AskedAgain = true
	}
}

// receivedAbsence records a 404 from another node.
func (f *findings) receivedAbsence(key object.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.of(withoutOriginID(key)).absent = time.Now()
}

// received records an info from another node. sent is the node's purge index from before the request.
func (f *findings) received(key object.Key, info object.Info, sent object.PurgeIndex) {
	info.PurgeIndex = purge.Lower(info.PurgeIndex, sent)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.of(key).copied = &info
}

func (f *findings) copied(key object.Key) *object.Info {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.of(key).copied
}

// mayBeSuspect reports whether the node may have a version for which it cannot determine whether a purge covers
// it.
func (f *findings) mayBeSuspect(key object.Key) bool {
	if f.host.world.isHealthy.Load() {
		return false
	}
	if stored, ok := f.self.store.Info(key); ok && f.purgeStatus(key, &stored) == purge.Suspect {
		return true
	}
	if copied := f.copied(key); copied != nil && f.purgeStatus(key, copied) == purge.Suspect {
		return true
	}
	// The node discards some responses, so its copy may be older than the last one.
	if kept := f.self.node.CopiedInfo(key); kept != nil && f.purgeStatus(key, kept) == purge.Suspect {
		return true
	}
	hot, ok := f.self.store.Hot(key)
	return ok && f.purgeStatus(key, &hot.Info) == purge.Suspect || isLarge(key) // its copy may begin later, in the middle of a body
}

func (f *findings) purgeStatus(key object.Key, info *object.Info) purge.Validity {
	return f.self.state.Judge(key, info.Tags([]string{tagHeader}), info.PurgeIndex)
}

// compare records a change if S3's version contradicts the stored one. sent is the node's purge index from before
// the request. A stored version from a later request may be the newer one, so the node asks S3 again.
func (f *findings) compare(key object.Key, now *version, sent object.PurgeIndex) {
	w := f.host.world
	f.answered(key, fmt.Sprintf("after version %d from S3", now.number), false)
	stored, ok := f.self.store.Info(key)
	if !ok || !stored.Strong() || now.replica || !now.deleted && now.etag == stored.ETag || !now.modified().After(stored.LastModified) {
		return
	}
	isLater := stored.PurgeIndex.Council == f.self.state.PurgeIndex().Council &&
		(stored.PurgeIndex.Council != sent.Council || stored.PurgeIndex.Applied > sent.Applied)
	if f.purgeStatus(key, &stored) == purge.Dead || isLater {
		return
	}
	c := &history.Change{
		Key: withoutOriginID(key), OriginID: key.OriginID, Node: f.self.name, At: w.record.Now(),
		Cached: w.memoryS3.numbered(withoutOriginID(key), stored.Get(versionHeader)).number, Version: now.number,
	}
	w.record.Change(c)
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.of(c.Key)
	if k.changes = append(k.changes, c); k.awaits == key && k.order.Ended == 0 {
		c.Order = k.order
	}
}

// purge implements node.Options.Purge.
func (f *findings) purge(ctx context.Context, order purge.Order, wait time.Duration) error {
	w := f.host.world
	if len(order.Scopes) != 1 || order.Scopes[0].Kind != purge.Object || order.Soft || wait > replacedWait {
		w.fail(fmt.Errorf("%s orders %+v for a change, and waits %v", f.self.name, order, wait))
		return nil
	}
	if err := f.self.life.Err(); err != nil {
		return err
	}
	o := f.begin(object.Key{Bucket: order.Scopes[0].Bucket, Name: order.Scopes[0].Name})
	timer := time.AfterFunc(replacedWait-1, func() { f.end(o, false) }) // before the node's own timer
	defer timer.Stop()
	reports, err := f.self.seat.PurgeMany(ctx, []purge.Order{order}, wait)
	f.end(o, err == nil && reports[0].Complete)
	w.record.Order(o)
	return err
}

func (f *findings) begin(key object.Key) *history.Order {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.of(key)
	k.order = &history.Order{
		Key: key, Node: f.self.name, Invoked: f.host.world.record.Now(),
		Informed: f.self.state.Leased(f.host.Now()) && !k.isUnsure, Unprompted: !k.answered.Equal(time.Now()),
		Via: k.answer, AfterAbsence: k.absent.Equal(time.Now()),
	}
	if !k.order.Unprompted {
		for _, c := range k.changes {
			c.Order = k.order
		}
	}
	k.changes, k.awaits = nil, k.about
	return k.order
}

func (f *findings) end(o *history.Order, isComplete bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := f.host.world.record.Now()
	if o.Ended == 0 {
		o.Ended = now
	}
	if isComplete {
		o.Completed = now
	}
}
