package follow

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"sync"
	"time"

	"rookery/internal/object"
)

// Reply is the leader's response to a node.
type Reply struct {
	Index   object.PurgeIndex // the verdicts hold for a node that has applied the purge log up to here
	Buckets map[string]verdict
}

// verdict is what the leader says about a bucket.
type verdict struct {
	Origin       uint64
	ValidFor     time.Duration // how much longer the subscription counts; 0 if there is none
	MissedAgo    time.Duration // the age of the last change without an event; 0 if there is none
	Reason       string        // why the bucket is not followed; "" if it is
	Summary      string        // see Status.Summary
	IsUnverified bool          // see Status.IsUnverified
}

// leader is the part of a Follower that only works while its node leads. Only Follower.Run calls lead, mark and resign.
type leader struct {
	mu      sync.Mutex
	buckets []Bucket
	running map[Source]*subscription
	marked  map[string]time.Time // when each bucket's last merged mark was requested
}

// Reply returns the verdicts for another node. query has the changes without an event that the node has heard of.
func (f *Follower) Reply(query url.Values) Reply {
	f.missed.decode(query)
	// The index is read last, so that it includes the purges behind the verdicts.
	verdicts := f.leader.verdicts(&f.missed)
	return Reply{Index: f.state.PurgeIndex(), Buckets: verdicts}
}

func (l *leader) use(buckets []Bucket) {
	l.mu.Lock()
	defer l.mu.Unlock()
	marked := map[string]time.Time{}
	for _, b := range buckets {
		if l.has(b) {
			marked[b.Name] = l.marked[b.Name]
		}
	}
	l.buckets, l.marked = buckets, marked
}

// has reports whether a bucket is configured exactly so. The caller holds mu.
func (l *leader) has(b Bucket) bool {
	return slices.ContainsFunc(l.buckets, func(own Bucket) bool {
		return own.Name == b.Name && own.Origin == b.Origin && slices.Equal(own.Sources, b.Sources)
	})
}

// lead subscribes to the sources of the buckets, and ends the other subscriptions.
func (l *leader) lead(ctx context.Context) {
	l.mu.Lock()
	next := map[Source]*subscription{}
	for _, b := range l.buckets {
		for _, source := range b.Sources {
			if next[source] == nil {
				next[source] = l.running[source]
			}
			if next[source] == nil {
				next[source] = subscribe(ctx, source)
			}
		}
	}
	l.mu.Unlock()
	l.replace(next)
}

func (l *leader) resign() { l.replace(nil) }

func (l *leader) replace(next map[Source]*subscription) {
	l.mu.Lock()
	before := l.running
	l.running = next
	l.mu.Unlock()
	for source, s := range before {
		if next[source] == nil {
			s.stop()
		}
	}
}

// state combines the states of a bucket's subscriptions. The caller holds mu.
func (l *leader) state(b Bucket, now time.Time) (since time.Time, validFor time.Duration, err error) {
	validFor, err = trustFor, errNoSource
	for _, source := range b.Sources {
		if l.running[source] == nil {
			return since, 0, ErrStarting
		}
		var own time.Time
		var left time.Duration
		if own, left, err = l.running[source].state(now); err != nil {
			break
		}
		since, validFor = later(since, own), min(validFor, left)
	}
	return since, validFor, err
}

// lacksMark reports whether a bucket may have cached responses that have missed an event: a gap or a fallback has
// ended since its last merged mark. since is the end of the last gap. The caller holds mu.
func (l *leader) lacksMark(bucket string, since, now time.Time, m *missed) bool {
	if end := m.last(bucket).Add(missedFor); !end.After(now) {
		since = later(since, end)
	}
	return l.marked[bucket].Before(since)
}

// mark commits a merged mark for each subscribed bucket that lacks one.
func (l *leader) mark(ctx context.Context, cluster Cluster, m *missed) error {
	var due []Bucket
	var names []string
	l.mu.Lock()
	now := time.Now()
	for _, b := range l.buckets {
		if since, _, err := l.state(b, now); err == nil && l.lacksMark(b.Name, since, now, m) {
			due, names = append(due, b), append(names, b.Name)
		}
	}
	l.mu.Unlock()
	if err := cluster.ConfirmAll(ctx, names); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, b := range due {
		if l.has(b) {
			l.marked[b.Name] = now
		}
	}
	return nil
}

func (l *leader) verdicts(m *missed) map[string]verdict {
	l.mu.Lock()
	defer l.mu.Unlock()
	all, now := map[string]verdict{}, time.Now()
	for _, b := range l.buckets {
		since, validFor, err := l.state(b, now)
		if err == nil && l.lacksMark(b.Name, since, now, m) {
			err = ErrStarting
		}
		v := verdict{Origin: b.Origin, IsUnverified: b.IsUnverified != nil && b.IsUnverified()}
		if err == nil {
			v.ValidFor = validFor
		}
		if ago := now.Sub(m.last(b.Name)); ago < missedFor {
			v.MissedAgo, err = ago, cmp.Or(err, errMissed)
		}
		if err != nil {
			v.Reason, v.Summary = err.Error(), summary(err)
		}
		all[b.Name] = v
	}
	return all
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
