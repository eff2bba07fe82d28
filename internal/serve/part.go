package serve

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// errPartDiffers says that the node's results for a part and for its object are of different versions.
var errPartDiffers = errors.New("part and object differ")

// readPart answers a read of one part of a multipart upload. A HEAD of S3 with the part's number returns the part's
// offset in the object; its bytes are then read and cached as a range of the object. Lists and reads keep only the
// object's info current, so a part's cached info counts only if it agrees with that. If it does not, S3 confirms both.
func (q *readRequest) readPart(ctx context.Context) (*object.Result, selection, error) {
	for range maxOpens {
		found, v, err := q.tryPart(ctx)
		if !errors.Is(err, errPartDiffers) {
			return found, v, err
		}
		q.revalidate()
	}
	return nil, selection{}, fmt.Errorf("part %d of %s: %w", q.key.Part, q.key.Name, object.ErrGone)
}

// tryPart is one attempt of readPart.
func (q *readRequest) tryPart(ctx context.Context) (*object.Result, selection, error) {
	part, err := q.openPartInfo(ctx)
	if err != nil {
		return nil, selection{}, err
	}
	v, err := q.selectPart(ctx, &part)
	switch {
	case err != nil:
		return nil, selection{}, err
	case !q.needsBytes(v):
		part.Info.Size = part.objectSize
		return part.Result, v, nil
	}
	found, err := q.openObjectOf(ctx, &part, q.forObject(false, v.rng))
	if err != nil {
		return nil, selection{}, err
	}
	if found.Offset != v.from || found.Length != v.to-v.from {
		drop(found)
		return nil, selection{}, errPartDiffers
	}
	found.Info.ETag = part.Info.ETag
	if count := part.Info.Get(partsCount); count != "" {
		found.Info.Header = append(slices.Clone(found.Info.Header), object.Field{Name: partsCount, Value: count})
	}
	return found, v, nil
}

func (q *readRequest) needsBytes(v selection) bool { return !q.headOnly && v.from < v.to }

// openPartInfo gets the part's info. A cached 404 counts only if the object is absent too.
func (q *readRequest) openPartInfo(ctx context.Context) (partInfo, error) {
	found, err := q.openInfo(ctx, q.forNode(true, object.Range{}))
	if isCachedAbsence(err) {
		if _, err = q.openInfo(ctx, q.forObject(true, object.Range{})); err == nil {
			err = errPartDiffers
		}
	}
	if err != nil {
		return partInfo{}, err
	}
	return locatePart(found)
}

// selectPart evaluates the conditions, of which If-Match may name the part's ETag or the object's. If the selection
// needs no bytes, it also compares the part with its object.
func (q *readRequest) selectPart(ctx context.Context, part *partInfo) (selection, error) {
	v := part.selection(q.conditions)
	switch {
	case q.needsBytes(v):
		return v, nil
	case part.isCurrent() && v.status != http.StatusPreconditionFailed:
		q.endOlderObject(ctx, part)
		return v, nil
	}
	whole, err := q.openObjectOf(ctx, part, q.forObject(true, object.Range{}))
	if err != nil {
		return selection{}, err
	}
	drop(whole)
	conditions := q.conditions
	ifMatch := s3api.Conditions{IfMatch: conditions.IfMatch}
	if ifMatch.Present() && ifMatch.Precondition(&whole.Info) == http.StatusOK {
		conditions.IfMatch = "*"
	}
	return part.selection(conditions), nil
}

// endOlderObject has the object revalidated if another version than the part's is cached. That version would
// otherwise confirm the cached infos of the other parts.
func (q *readRequest) endOlderObject(ctx context.Context, part *partInfo) {
	read := q.forObject(true, object.Range{})
	read.CacheControl = &object.CacheControl{OnlyIfCached: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	if cached, err := q.openInfo(ctx, read); err == nil && !part.belongsTo(&cached.Info) {
		read = q.forObject(true, object.Range{})
		read.Suspect = cached.Info.Version
		_, _ = q.openInfo(ctx, read) // the part's info is valid even if this fails
	}
}

// openObjectOf opens a part's object. It returns errPartDiffers if that is, or may be, of another version.
func (q *readRequest) openObjectOf(
	ctx context.Context, part *partInfo, read *object.ReadRequest,
) (*object.Result, error) {
	whole, err := q.reader.Open(ctx, read)
	switch {
	case errors.Is(err, object.ErrUnsatisfiableRange), isCachedAbsence(err):
		return nil, errPartDiffers
	case err != nil:
		return nil, err
	}
	// After a revalidation of both, equal bytes suffice: replicas have dates and version ids of their own.
	isConfirmed := q.control != nil && q.control.NoCache
	hasSameBytes := part.Info.ETag == whole.Info.ETag && part.objectSize == whole.Info.Size
	if part.belongsTo(&whole.Info) || isConfirmed && hasSameBytes {
		return whole, nil
	}
	drop(whole)
	return nil, errPartDiffers
}

// forObject is forNode for the object of the requested part.
func (q *readRequest) forObject(headOnly bool, rng object.Range) *object.ReadRequest {
	read := q.forNode(headOnly, rng)
	read.Key.Part, read.AcceptsPartial = 0, true
	if q.headOnly {
		read.Purpose = object.ToOpen
	}
	return read
}
