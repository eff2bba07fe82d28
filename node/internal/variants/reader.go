// Package variants reads and makes variants. A variant is an object that is derived from a source object, such as a
// resized image. It is stored, copied and purged like any object, but is never requested from S3. The variant's owner
// reads the source as a client would (source.go). Readers that have read the same version of the source share one job
// (job.go). The variant's info is computed from the source's info (info.go).
//
// A variant has its source's tags, freshness and purge index, so a hit is one ordinary look-up. Otherwise the owner
// acts by the state of the stored variant:
//
//   - If it needs revalidation, the owner reads the source's info. The same version renews the variant.
//   - If it is missing, purged or of another version, the owner reads the source, and starts or joins that version's
//     job. If nothing is stored, the owner tries a former owner first.
//   - If it loses a chunk during a response, the owner makes it again, and continues only if its version is the same.
//
// # Jobs and their results
//
//   - A job that will store its result continues without readers. only-if-cached starts no job. Jobs reserve no memory
//     for fetches.
//   - A client's no-store prevents storing a variant. A small variant of a source above the bucket's maximum size is
//     stored.
//   - If the source needs no change, the stored variant is an empty marker. The client's node then serves the source,
//     provided that its version matches the marker.
//   - If an owner cannot make the variant (ErrCannotDerive), its successor does.
//   - A read counts as one hit or miss, plus a job's further reads of the source. The savings and the hottest objects
//     use the source's name.
//
// # Spread variants
//
// A variant normally belongs entirely to its source's owner. A spread variant needs only some ranges of the source, and
// belongs to the owner of the extent that its description names. Its maker's reads start no read-ahead.
//
// # Variants made ahead
//
// A read with Ahead returns at once, and the owner starts a job that readers can join. Nothing is retried, and no job
// starts for a variant that could not be stored. If the owner lacks the maker's program, its successor makes the
// variant only when a reader asks.
//
// Three limits keep workers and memory free for readers. A node sends, and an owner keeps, at most 64 such requests. An
// owner runs one such job for every two CPUs. When a reader's job has to wait, the node cancels all jobs that never had
// a reader.
package variants

import (
	"context"
	"errors"
	"math"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/entries"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/timing"
	"rookery/node/internal/validity"
)

// Deriver makes the bytes of a variant, as node.Deriver describes.
type Deriver interface {
	Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error)
}

// Read reads an object as a client of the node would. It treats a variant like any object.
type Read func(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error)

// Reader serves the reads of variants that need more than a simple cache hit, such as making or revalidating the
// variant. Safe for concurrent use.
type Reader struct {
	host.Host
	validity *validity.Rules
	entries  *entries.Cache
	flights  *flight.Table
	remote   *remote.Nodes
	read     Read
	deriver  atomic.Pointer[Deriver]

	// A peerop.MakeAhead operation asks a variant's owner to make the variant in advance. Asking holds the operations
	// that this node is sending to owners. Making holds the operations that this node has received as an owner.
	// AheadSlots limits how many jobs for received operations run at once.
	Asking, Making host.Backlog
	AheadSlots     chan struct{}

	copying singleflight.Group // merges concurrent copies of a key from its former owners
	storing [64]sync.Mutex     // locks, sharded by key, that putInfo holds to compare and replace an info

	mu   sync.Mutex // guards jobs, and each job's fields refs, isAhead and isQueued
	jobs map[jobID]*job
}

// New returns a reader. Call UseDeriver before the first read.
func New(h host.Host, v *validity.Rules, e *entries.Cache, flights *flight.Table, r *remote.Nodes, read Read) *Reader {
	return &Reader{
		Host: h, validity: v, entries: e, flights: flights, remote: r, read: read, jobs: make(map[jobID]*job),
		Asking: host.Backlog{Max: MaxAhead}, Making: host.Backlog{Max: MaxAhead},
		AheadSlots: make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
	}
}

// UseDeriver sets the Deriver of new jobs. If d is nil, other nodes make the variants.
func (v *Reader) UseDeriver(d Deriver) { v.deriver.Store(&d) }

var errVariantKey = &object.DeriveError{
	Status: http.StatusBadRequest, Code: "InvalidRequest",
	Message: "The description of the variant is too long, or the request is for a part.",
}

// Open reads a variant for a client of this node. If the variant would not differ from its source, Open returns the
// result of reading the source.
func (v *Reader) Open(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	if req.Key.Part != 0 || len(req.Key.Variant) > object.MaxVariantBytes {
		return nil, errVariantKey
	}
	if req.Purpose == object.ToMakeAhead {
		return v.askAhead(b, req), nil
	}
	var suspect object.Version // a version of the source that may be outdated
	for restarts := 0; ; restarts++ {
		res, err := v.readOnce(ctx, b, req)
		if err != nil || !res.Info.Unchanged {
			return res, err
		}
		marker, modified := res.Info.Version, res.Info.LastModified
		if res, err = v.readUnchanged(ctx, b, req, res, suspect); err != nil {
			return nil, err
		}
		hasOtherHeaders := req.CacheControl.IsStrongRead() && !modified.Equal(res.Info.LastModified)
		if marker == markerVersion(&res.Info) && !hasOtherHeaders {
			return res, nil
		}
		// A marker records that a variant equals its source. This marker is for another version of the source than the
		// one just read, so either the marker or this node's copy of the source is outdated. The current version's
		// variant may differ from its source, so the read starts again.
		res.CloseBody()
		if restarts == validity.MaxRestarts {
			return nil, object.ErrGone
		}
		again := *req
		again.Suspect, suspect = marker, res.Info.Version
		req = &again
	}
}

// readOnce reads a variant. If the variant would not differ from its source, the result is a marker (see markerETag).
func (v *Reader) readOnce(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest,
) (res *object.Result, err error) {
	if req.Transient {
		res, err = v.makeAlone(ctx, b, req)
	} else {
		res, err = v.read(ctx, b, req)
	}
	if err != nil {
		return nil, err
	}
	res.Made = !res.Collapsed && (res.Outcome == object.Miss || res.Outcome == object.Bypass)
	return res, nil
}

// makeAlone makes a variant for a single client, without sharing or storing it.
func (v *Reader) makeAlone(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (*object.Result, error) {
	req.Key = req.Key.Clone() // the job may outlive the request
	for restarts := 0; ; restarts++ {
		res, err := v.make(ctx, b, req, ifMissing)
		if !errors.Is(err, object.ErrGone) || restarts == validity.MaxRestarts {
			return res, err
		}
	}
}

// readUnchanged reads the source object in place of its variant. It is called after the read of the variant has
// returned a marker, which records that clients get the source unchanged. If the marker came from another node,
// readUnchanged keeps a copy of the marker in the hot set (the cache in memory), so that the next read needs to request
// only the source.
func (v *Reader) readUnchanged(
	ctx context.Context, b *buckets.Bucket, req *object.ReadRequest, marker *object.Result, suspect object.Version,
) (*object.Result, error) {
	if marker.Source == object.SourcePeer && marker.Outcome == object.Hit && marker.TTL > 0 {
		v.Store.PutHotInfo(req.Key.Clone(), &marker.Info)
	}
	// Read the marker's fields now, because reading the source may overwrite the marker's memory.
	source, isMade, outcome := *req, marker.Made, marker.Outcome
	source.Key, source.Suspect, source.Transient = req.Key.Source(), suspect, false
	isRevalidated := req.CacheControl.IsStrongRead() && req.CacheControl.NoCache && outcome != object.Stale
	if isRevalidated { // the read of the marker has revalidated the source, and Open compares the two
		source.CacheControl, source.Purpose = req.CacheControl.AfterRevalidation(), object.ToRead
	}
	res, err := v.read(ctx, b, &source)
	if err != nil {
		return nil, err
	}
	if isRevalidated && res.Outcome == object.Hit {
		res.Outcome = object.Revalidated
	}
	res.Unchanged, res.Made = true, isMade
	if isMade && res.Outcome != object.Bypass {
		res.Outcome, res.Collapsed = object.Miss, false
	}
	return res, nil
}

// MaxAhead limits how many requests to make a variant in advance (peerop.MakeAhead) a node is sending at once. The same
// limit applies to the received requests that wait at an owner. Dropping such a request is always safe, because the
// variant is then made when its first reader arrives.
const MaxAhead = 64

// askAhead handles a client's request to make a variant in advance (object.ToMakeAhead). It returns at once, and
// passes the request to the variant's owner in the background.
func (v *Reader) askAhead(b *buckets.Bucket, req *object.ReadRequest) *object.Result {
	if allowsStoring(req) && !req.OnlyStored() {
		key := req.Key.Clone()
		v.Asking.Start(v.Tasks, key, object.Version{}, func() { v.sendAhead(v.Tasks.Context, b, key) })
	}
	return new(object.Result)
}

// sendAhead asks for a variant to be made in advance. It calls MakeAhead on the node from which a reader would get the
// variant.
func (v *Reader) sendAhead(ctx context.Context, b *buckets.Bucket, key object.Key) {
	ctx, cancel := context.WithTimeout(ctx, timing.AheadTimeout)
	defer cancel()
	var room [host.MaxCandidates]host.Candidate
	for _, c := range v.Rings.Candidates(room[:0], key, 0, 0) {
		if v.remote.IsAlone() {
			break
		}
		err := v.remote.MakeAhead(ctx, b, c.Node, key)
		if !errors.Is(err, object.ErrCannotDerive) && !remote.ShouldSkip(ctx, err) {
			return
		}
	}
	// Ignore any error, because the variant's first reader will get the same error.
	_ = v.remote.MakeAhead(ctx, b, v.Name, key)
}

// MakeAhead runs on a variant's owner, and starts to make the variant before any client reads it (peerop.MakeAhead). It
// does not wait for the job.
func (v *Reader) MakeAhead(b *buckets.Bucket, key object.Key) error {
	if *v.deriver.Load() == nil {
		return object.ErrCannotDerive
	}
	ctx := v.Tasks.Context
	whole := &object.ReadRequest{Key: key}
	v.Making.Start(v.Tasks, key, object.Version{}, func() {
		// Skip the job if the variant is already stored, or might not be storable. The variant's size is not known yet,
		// so the store must accept objects of any size, which requires a usable disk.
		if _, isStored := v.lookup(ctx, whole); isStored || !v.Store.Accepts(key, math.MaxInt64) {
			return
		}
		select {
		case v.AheadSlots <- struct{}{}:
			defer func() { <-v.AheadSlots }()
		case <-ctx.Done():
			return
		}
		_, _ = v.make(ctx, b, &object.ReadRequest{Key: key, HeadOnly: true}, withoutReader)
	})
	return nil
}
