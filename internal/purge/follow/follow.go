// Package follow decides whether the lifetimes of a bucket with the profile followed hold. They hold only while the
// cluster receives the store's events and purges the names in them.
//
// The council's leader holds the subscriptions (subscription.go), to MinIO's stream (stream.go) or to a queue. A
// subscription reports up to which time the store's events have been committed as purges. Any gap ends it. Each new
// subscription is followed by a merged mark, which makes S3 confirm all earlier responses once.
//
// Every second, each node asks the leader for its verdicts (leader.go). The node applies the purge log up to the
// leader's position, and then uses the lifetimes until the verdict expires. A lost leader, a cut and a silent store
// therefore all end the lifetimes in the same way: no new verdict arrives.
//
// A node that sees a change without an event, or an unreadable event, reports it with its next request (missed.go).
// Package run/sample looks for such changes.
//
// # Verdicts
//
// A subscription reports its progress at each of MinIO's pings, which come once a second, or after a poll of SQS that
// was not full. A verdict expires 8 s after the time up to which events are committed. A node counts the remaining time
// from when it sent its request, so the nodes need no common clock. Without a valid verdict, the node uses
// object.Freshness.Unfollowed.
//
// # Fallbacks
//
// A bucket falls back, and does not use its lifetimes, after a missed or unreadable event. The nodes and the leader
// exchange the age of that event, so the fallback outlasts a change of the leader. Each node also keeps the time on its
// disk, so the fallback outlasts a restart of all nodes.
//
// The full reason for a fallback can contain addresses and a store's own words, so it goes only to the log. /health
// shows Status.Summary, which has fixed words.
//
// # MinIO's stream
//
// The event of a write through the cluster waits 50 ms, so that the write's own purge comes first. The event's
// userAgent shows that a node has sent the write. Writes with auth.s3 keep the client's User-Agent, so in a bucket that
// takes them all events wait.
//
// MinIO's buffer for a listener holds as many events as MinIO admits requests, such as 337 with 1 GiB of memory.
package follow

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/purge"
	"rookery/internal/purge/written"
)

const (
	// trustFor is how long the lifetimes hold after the last moment whose events are known to be purged.
	trustFor = 8 * time.Second
	// askEvery is the time between two requests to the leader, and askFor limits one of them.
	askEvery, askFor = time.Second, 2 * time.Second
)

// Bucket is a configured bucket with the profile.
type Bucket struct {
	Name   string
	Origin uint64 // its origin ID
	// Sources must all be subscribed to. Without any, the bucket is never followed.
	Sources []Source
	// IsUnverified reports whether the node cannot see that the store sends the events to the sources. It may be nil.
	IsUnverified func() bool
}

// Cluster is what a Follower needs from its node. Safe for concurrent use.
type Cluster interface {
	// Leader returns the name of the council's leader, or "".
	Leader() string
	// Ask calls Follower.Reply on another node, and returns the result as JSON.
	Ask(ctx context.Context, node string, query url.Values) ([]byte, error)
	// ConfirmAll commits a merged mark for each bucket, and waits until this node has applied them.
	ConfirmAll(ctx context.Context, buckets []string) error
}

// Status says whether a node uses a bucket's lifetimes.
type Status struct {
	IsFollowed   bool
	Since        time.Time // when IsFollowed last changed
	Reason       string    // why the bucket is not followed; it may have addresses and a store's own words
	Summary      string    // the reason in fixed words, which callers without a token may see
	IsUnverified bool      // as in Bucket, so only the sample shows that the events arrive
}

// trust is a node's copy of the leader's last verdict about a bucket.
type trust struct {
	Status
	origin uint64
	// subscribed is when the verdict expires. Until then the events arrive, even if a missed change keeps the bucket
	// from being followed.
	subscribed time.Time
}

// Follower follows the buckets of one node. Safe for concurrent use.
type Follower struct {
	name    string
	state   *purge.State
	cluster Cluster
	log     *slog.Logger
	changes *written.Log
	leader  leader
	missed  missed

	mu     sync.Mutex // serialises changes of trusts
	trusts atomic.Pointer[map[string]trust]
}

// New returns the Follower of the node with that name. It has no buckets, and does nothing before Run.
func New(name string, state *purge.State, cluster Cluster, log *slog.Logger) *Follower {
	f := &Follower{
		name: name, state: state, cluster: cluster, log: log, changes: written.New(purge.WriteID, purge.NotificationID),
	}
	f.trusts.Store(&map[string]trust{})
	return f
}

// Use replaces the buckets. A bucket stays followed if neither its origin nor its sources have changed.
func (f *Follower) Use(buckets []Bucket) {
	f.leader.use(buckets)
	f.mu.Lock()
	defer f.mu.Unlock()
	next := map[string]trust{}
	for _, b := range buckets {
		if next[b.Name] = (*f.trusts.Load())[b.Name]; next[b.Name].origin != b.Origin {
			next[b.Name] = trust{Status: notFollowed(time.Now(), ErrStarting), origin: b.Origin}
		}
	}
	f.trusts.Store(&next)
}

// IsFollowed reports whether the lifetimes of a configured bucket hold now. Call it before checking the purges.
func (f *Follower) IsFollowed(bucket string, origin uint64) bool {
	t := (*f.trusts.Load())[bucket]
	return t.IsFollowed && t.origin == origin && t.isSubscribed(time.Now())
}

// isSubscribed also consults the wall clock, which runs on while a machine sleeps.
func (t *trust) isSubscribed(now time.Time) bool {
	return now.Before(t.subscribed) && now.UnixNano() < t.subscribed.UnixNano()
}

// Status returns the status of each bucket with the profile, by its name.
func (f *Follower) Status() map[string]Status {
	all := map[string]Status{}
	for name, t := range *f.trusts.Load() {
		if t.IsFollowed && !t.isSubscribed(time.Now()) { // the verdict has expired since the last request
			t.Status = notFollowed(t.subscribed, errBehind)
		}
		all[name] = t.Status
	}
	return all
}

func notFollowed(since time.Time, why error) Status {
	return Status{Since: since, Reason: why.Error(), Summary: summary(why)}
}

// Run follows the buckets until ctx ends.
func (f *Follower) Run(ctx context.Context) {
	defer f.changes.Close()
	defer f.leader.resign()
	for wait := time.Duration(0); pause.For(ctx, wait) == nil; {
		sent := time.Now()
		verdicts, err := f.ask(ctx)
		f.apply(verdicts, sent, err)
		if err := f.missed.save(); err != nil {
			f.log.Warn("saving a fallback failed, so a restart of all nodes would end it", "err", err)
		}
		wait = askEvery - time.Since(sent)
	}
}

// ask returns the leader's verdicts, once this node has applied all purges that they rest on.
func (f *Follower) ask(running context.Context) (map[string]verdict, error) {
	ctx, cancel := context.WithTimeout(running, askFor)
	defer cancel()
	leader := f.cluster.Leader()
	if leader == f.name {
		f.leader.lead(running)
		if err := f.leader.mark(ctx, f.cluster, &f.missed); err != nil { // the verdicts show that the mark is missing
			f.log.Debug("committing the merged mark for a new subscription failed", "err", err)
		}
		return f.Reply(nil).Buckets, nil
	}
	f.leader.resign()
	if leader == "" || len(*f.trusts.Load()) == 0 {
		return nil, errNoLeader
	}
	var r Reply
	body, err := f.cluster.Ask(ctx, leader, f.missed.encode())
	if err == nil {
		err = json.Unmarshal(body, &r)
	}
	if err == nil {
		err = f.state.Await(ctx, r.Index)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", errNoReply, leader, err)
	}
	return r.Buckets, nil
}

// apply updates the trusts with the outcome of a request that was sent at the given time.
func (f *Follower) apply(verdicts map[string]verdict, sent time.Time, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	next, now := maps.Clone(*f.trusts.Load()), time.Now()
	for name, t := range next {
		switch v, ok := verdicts[name]; {
		case err != nil && t.isSubscribed(now): // the last verdict is still valid
			continue
		case err != nil:
			t.Reason, t.Summary = err.Error(), summary(err)
		case !ok || v.Origin != t.origin:
			t.subscribed, t.Reason, t.Summary = time.Time{}, errOtherFile.Error(), summary(errOtherFile)
		default:
			t.subscribed, t.Reason, t.Summary = sent.Add(v.ValidFor), v.Reason, v.Summary
			t.IsUnverified = v.IsUnverified
			if v.MissedAgo > 0 {
				f.missed.raise(name, sent.Add(-v.MissedAgo))
			}
		}
		f.logChange(name, next[name].Reason, t.Reason)
		if t.IsFollowed != (t.Reason == "") {
			t.IsFollowed, t.Since = !t.IsFollowed, now
		}
		next[name] = t
	}
	f.trusts.Store(&next)
}

func (f *Follower) logChange(bucket, before, reason string) {
	switch {
	case reason == before, reason == ErrStarting.Error() && before != "":
	case reason == "":
		f.log.Info("following the store's changes, so the bucket's lifetimes apply", "bucket", bucket)
	default:
		f.log.Warn("not following the store's changes, so S3 confirms each read", "bucket", bucket, "reason", reason)
	}
}
