// Package causes decides why a node has sent a read or a query to S3, from the node's motive and S3's response. It also
// estimates whether the advice for that cause (package advice) would have saved the request. Only requests to S3 reach
// this package, so a hit pays nothing for it.
//
// Most advice lets a response be used for a longer time T. A request that comes a time t after the last equal one then
// counts as 1 - t/T avoidable. Over many requests, that leaves one for each T.
package causes

import (
	"errors"
	"hash/maphash"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"rookery/internal/cost/forecast"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// Options are the arguments of New. All are required, and must be safe for concurrent use.
type Options struct {
	Purges Purges
	// WasWritten reports whether an object was lately written through the cluster.
	WasWritten func(object.Key) bool
	// MaxUpload is the size of the largest upload whose bytes can be cached.
	MaxUpload int64
	// Simulated returns which simulated disks have the bytes from offset on.
	Simulated func(key object.Key, pin object.Pin, offset, length int64) forecast.Presence
	// HasWrites reports whether a bucket accepts writes.
	HasWrites func(bucket string) bool
	// HasFallenBack reports whether a bucket has the profile followed, but its TTLs do not hold now.
	HasFallenBack func(bucket string) bool
	// ListBytes returns how many bytes of compressed lists the nodes can cache together.
	ListBytes func() int64
	Now       func() time.Time
}

// Purges are the node's purge marks, as purge.State describes them.
type Purges interface {
	PurgeIndex() object.PurgeIndex
	UntouchedUnder(bucket, prefix string, index object.PurgeIndex) bool
	// IsPurgedSince reports whether a purge after an index covers a key. Tags do not count.
	IsPurgedSince(key object.Key, index object.PurgeIndex) bool
	// WasPurged reports whether any hard purge covers a key.
	WasPurged(key object.Key) bool
}

// Explainer finds the causes of one node's requests. Safe for concurrent use.
type Explainer struct {
	// IsGuess reports whether a GET is for prefetching, and IsPrewarming whether a key is being prewarmed. They may be
	// set before the first request.
	IsGuess      func(key object.Key, offset, length int64) bool
	IsPrewarming func(object.Key) bool

	o        Options
	seed     maphash.Seed
	repeats  repeats
	listRoom listRoom
	// sampled has the object.Cause of each bucket's last miss that was in the sample. The other misses get the same,
	// which is right on average. Buckets may share an element.
	sampled [1024]atomic.Uint32
}

// New returns an Explainer.
func New(o Options) *Explainer { return &Explainer{o: o, seed: maphash.MakeSeed()} }

// HasFallenBack reports whether a bucket's revalidations are due to its failed subscription at present.
func (e *Explainer) HasFallenBack(bucket string) bool { return e.o.HasFallenBack(bucket) }

// Explain returns the cause of a request, and how avoidable it was, from 0 to 1.
func (e *Explainer) Explain(r *object.Reply) (cause object.Cause, avoidable float64) {
	m := r.Motive
	switch {
	case m != nil && m.Cause == object.CauseCheck:
		return object.CauseCheck, 0
	case r.Query != nil:
		return e.explainQuery(r)
	case r.IsBackground && e.IsPrewarming != nil && e.IsPrewarming(r.Key):
		return object.CausePrewarm, 0
	case r.Err != nil && !errors.Is(r.Err, object.ErrNotModified):
		return e.explainError(r)
	case r.Fetched != nil && e.IsGuess != nil && e.IsGuess(r.Key, r.Fetched.Offset, r.Fetched.Length):
		return object.CausePrefetch, 0
	case m == nil && r.Fetched == nil:
		return object.CauseCheck, 0
	case m == nil:
		return e.explainMiss(r, object.CauseUncached), 0
	}
	return e.explainRead(r, m)
}

// explainRead is for a read with a motive that has found its object.
func (e *Explainer) explainRead(r *object.Reply, m *object.Motive) (object.Cause, float64) {
	switch {
	case m.Cause == object.CauseRequested && m.Cached == nil: // the client has forbidden to store it
		return m.Cause, avoidable(e.sinceLast(r), m.Rules.Advised().Default)
	case r.Info != nil && !m.Rules.Lifetime(r.Info).Keep:
		return e.explainUnstorable(r, r.Info)
	case m.Cached == nil:
		return e.explainMiss(r, m.Cause), 0
	case !m.Rules.Lifetime(m.Cached).Keep: // a further GET of such an object
		return e.explainUnstorable(r, m.Cached)
	case r.Info != nil && !isSame(m.Cached, r.Info), r.Fetched != nil && m.Cause == object.CauseChanged:
		return object.CauseChanged, 0
	case r.Fetched != nil && m.Cached.Strong(): // the reader needed these bytes anyway
		return e.explainMiss(r, object.CauseUncached), 0
	}
	return e.explainRevalidation(m)
}

// isSame is object.Info.IsConfirmedBy that also accepts weak ETags.
func isSame(a, b *object.Info) bool {
	return a.ETag == b.ETag && a.Size == b.Size && a.LastModified.Equal(b.LastModified)
}

// explainUnstorable is for an object that must not be stored. The request is avoidable only if the advised setting
// would let the node store it, which none does for "Vary: *".
func (e *Explainer) explainUnstorable(r *object.Reply, info *object.Info) (object.Cause, float64) {
	cause, advised := object.CauseNoStore, *r.Motive.Rules
	if advised.Unstored || advised.MaxSize > 0 && info.Size > advised.MaxSize {
		cause, advised.Unstored, advised.MaxSize = object.CauseExcluded, false, 0
	} else {
		advised.IgnoreOrigin = true
	}
	life := advised.Advised().Lifetime(info)
	if !life.Keep {
		return cause, 0
	}
	return cause, avoidable(e.sinceLast(r), life.Fresh)
}

func (e *Explainer) explainError(r *object.Reply) (object.Cause, float64) {
	refused, _ := errors.AsType[*object.OriginError](r.Err)
	isMissing := refused != nil && refused.Status == http.StatusNotFound
	switch m := r.Motive; {
	case errors.Is(r.Err, object.ErrGone), isMissing && m != nil && m.Cached != nil:
		return object.CauseChanged, 0
	case !isMissing:
		return object.CauseRefused, 0
	case m != nil && (m.Cause == object.CauseNoLease || m.Cause == object.CauseRequested):
		return m.Cause, 0
	}
	ago := e.sinceLast(r)
	if m := r.Motive; m != nil && !m.Rules.IsStated() {
		advised := m.Rules.Advised()
		if ttl := advised.NegativeTTL(http.StatusNotFound); ago < ttl {
			return object.CauseConfirmed, avoidable(ago, ttl)
		}
	}
	return object.CauseMissing, avoidable(ago, e.advisedForNames(r.Key.Bucket))
}

// explainMiss refines the cause of a request for something that is not stored.
func (e *Explainer) explainMiss(r *object.Reply, cause object.Cause) object.Cause {
	var pin object.Pin
	var offset, length int64
	switch f := r.Fetched; {
	case f != nil:
		pin, offset, length = object.Pin{ETag: f.ETag, Size: f.Size}, f.Offset, f.Length
	case r.Info != nil:
		pin, length = r.Info.Pin(), r.Info.Size
	}
	pin.Version = object.VersionOf(pin.ETag, pin.Size)
	if cause == object.CauseUncached {
		cause = e.causeOfAbsence(r.Key, e.o.Simulated(r.Key, pin, offset, length))
	}
	switch {
	case cause != object.CauseUncached && cause != object.CauseChanged:
		return cause
	case pin.Size <= e.o.MaxUpload && !strings.Contains(pin.ETag, "-") && e.o.WasWritten(r.Key): // not in parts
		return object.CauseWritten
	}
	return cause
}

// causeOfAbsence returns why some bytes are not stored. The simulated disks know nothing of purges.
func (e *Explainer) causeOfAbsence(key object.Key, presence forecast.Presence) object.Cause {
	last := &e.sampled[maphash.String(e.seed, key.Bucket)%uint64(len(e.sampled))]
	cause := object.CauseEvicted
	switch {
	case presence == forecast.NotSampled:
		return object.Cause(last.Load())
	case presence == forecast.OnNoDisk:
		cause = object.CauseUncached
	case presence == forecast.OnPresentDisk && e.o.Purges.WasPurged(key):
		cause = object.CauseChanged
	}
	last.Store(uint32(cause))
	return cause
}

// explainRevalidation is for a revalidation that has found the same version.
func (e *Explainer) explainRevalidation(m *object.Motive) (object.Cause, float64) {
	age, rules := e.o.Now().Sub(m.Cached.Validated), m.Rules.Advised()
	switch m.Cause {
	case object.CauseHead, object.CauseRequested, object.CauseConfirmed:
		return m.Cause, avoidable(age, rules.Lifetime(m.Cached).Fresh)
	case object.CauseExpired:
		cause, advised := expiry(&rules, m.Cached)
		return cause, avoidable(age, advised)
	}
	return m.Cause, 0
}

// expiry returns the cause for an object whose TTL has ended, and its TTL under the advice for that cause.
func expiry(rules *object.Freshness, info *object.Info) (object.Cause, time.Duration) {
	own, isFromHeader := rules.Lifetime(info).Fresh, rules.FollowsHeaders(info)
	ttl := object.Freshness{Default: savings.AdvisedLifetime, IgnoreLifetimes: true}.Lifetime(info).Fresh
	if isFromHeader && rules.Basis == object.UpperBound {
		// If the key ttl is shorter than the header's TTL, that key is the cause. The header limits a longer one.
		if ofHeader := (object.Freshness{}).Lifetime(info).Fresh; rules.Default < min(ofHeader, ttl) {
			ttl, isFromHeader = min(ofHeader, ttl), false
		}
	}
	switch {
	case isFromHeader && own == 0:
		return object.CauseNoCache, ttl
	case isFromHeader:
		return object.CauseMaxAge, ttl
	case own == 0:
		return object.CauseNoLifetime, ttl
	}
	return object.CauseExpired, ttl
}

// avoidable returns how much of a request a TTL would have saved, if the last equal one was so long ago.
func avoidable(ago, ttl time.Duration) float64 {
	if ago >= ttl || ttl <= 0 {
		return 0
	}
	return 1 - max(ago, 0).Seconds()/ttl.Seconds()
}

// AvoidableIfShared converts how much of one request savings.AdvisedExclusive would have saved into how much
// savings.AdvisedShared would have saved.
func AvoidableIfShared(ifExclusive float64) float64 {
	ago := time.Duration((1 - ifExclusive) * float64(savings.AdvisedExclusive))
	return avoidable(ago, savings.AdvisedShared)
}

// advisedForNames returns the TTL that advice suggests for the 404s of a bucket.
func (e *Explainer) advisedForNames(bucket string) time.Duration {
	if e.o.HasWrites(bucket) {
		return savings.AdvisedExclusive
	}
	return savings.AdvisedShared
}
