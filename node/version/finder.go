package version

import (
	"context"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/copies"
	"rookery/node/internal/entries"
	"rookery/node/internal/host"
	"rookery/node/internal/remote"
	"rookery/node/internal/tiers"
	"rookery/node/internal/uploads"
	"rookery/node/internal/validity"
)

// maxBackground limits the background revalidations that run at once.
const maxBackground = 10_000

// Parts are the lower parts of a node that this package uses.
type Parts struct {
	host.Host
	Validity *validity.Rules
	Entries  *entries.Cache
	Flights  *flight.Table
	Remote   *remote.Nodes
	Copies   *copies.Set
	Tiers    *tiers.Records
	Uploads  *uploads.Bytes
}

// Finder finds the current versions of objects. Safe for concurrent use.
type Finder struct {
	Parts
	Table
	replaced   *Replacements
	background host.Backlog
}

// NewFinder returns a Finder without fetches.
func NewFinder(p Parts, replaced *Replacements) *Finder {
	return &Finder{
		Parts: p, Table: Table{validity: p.Validity, records: make(map[object.Hash]*record)},
		replaced: replaced, background: host.Backlog{Max: maxBackground},
	}
}

// Current returns the current info of the object that req names. The caller must release the result. Current keeps no
// pointer to ctx or req.
func (v *Finder) Current(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) (Found, error) {
	// A node that does not know the object's size first asks the single owner that all zones share for small objects.
	// That owner fetches nothing new, so that a large object is fetched in the zone that reads it.
	if req.MaxSize > 0 && !v.hasSmall(ctx, b, req) {
		return Found{}, object.ErrNotHeld
	}
	r := reader{Finder: v, bucket: b, req: req}
	found, err := r.find(ctx)
	if err == nil && req.MaxSize > 0 && found.Info.Size > req.MaxSize { // S3 has replaced it with a larger version
		found.Release()
		return Found{}, object.ErrNotHeld
	}
	return found, err
}

// hasSmall reports whether this node has the info of an object of at most req.MaxSize bytes. It first copies a missing
// info from a former owner in the ring of all zones.
func (v *Finder) hasSmall(ctx context.Context, b *buckets.Bucket, req *object.ReadRequest) bool {
	info, ok := v.Store.Info(req.Key)
	if !ok {
		holder := v.Remote.HolderOf(ctx, v.Rings.Far, req.Key)
		if holder != "" && v.CopyInfo(ctx, b, req.Key, holder) == nil {
			info, ok = v.Store.Info(req.Key)
		}
	}
	return ok && info.Size <= req.MaxSize
}

// revalidateLater revalidates a stale info in the background, while readers are still served. For an object of a single
// chunk whose bytes are cached, it also fetches the bytes of a new version, so that they can be served in an outage.
func (v *Finder) revalidateLater(ctx context.Context, b *buckets.Bucket, key object.Key, stale *object.Info) {
	ctx = trace.Detach(v.Tasks.Context, ctx)
	isSmall := key.Part == 0 && stale.Size <= object.ChunkBytes // no bytes are cached under the key of a part
	v.background.Start(v.Tasks, key, object.Version{}, func() {
		wantsBytes := isSmall && (stale.Size == 0 || v.holdsByte(key, stale, 0))
		r := reader{Finder: v, bucket: b, isBackground: true, req: &object.ReadRequest{
			Key: key, HeadOnly: !wantsBytes, AcceptsPartial: true, Priority: object.NewPriority(object.KindBackground),
		}}
		found, err := r.find(ctx)
		if err != nil {
			return // the next stale read tries again
		}
		defer found.Release()
		if chunks := found.Chunks(); chunks != nil && found.Info.Size <= object.ChunkBytes {
			chunks.Wait()
		}
	})
}

// InProgress returns the number of fetches and background revalidations that are running.
func (v *Finder) InProgress() int { return v.countFetches() + v.background.Len() }
