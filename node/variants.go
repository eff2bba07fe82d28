package node

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/singleflight"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/variants"
)

// Deriver makes variants. Safe for concurrent use.
type Deriver interface {
	// Derive makes the variant that key.Variant describes. Several readers may wait for it, so ctx is none of theirs:
	// Derive limits its own time, memory and concurrency. Errors are *object.DeriveError, object.ErrCannotDerive,
	// object.ErrBusy, or those of source.Open and its bodies. Clients get any other as a 500.
	Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error)
}

// variantReader answers the reads of variants that are not plain hits. A variant is stored, copied and purged like any
// object, but S3 is never asked for it: its owner reads the source as a client would, and a job makes the bytes.
// See docs/dev/derive.md. Safe for concurrent use.
type variantReader struct {
	common
	validity *validity
	entries  *entries
	flights  *flight.Table
	remote   *remote
	handOff  *handOff
	owner    *owner
	router   *router

	deriver atomic.Pointer[Deriver]

	jobs  *variants.Jobs
	ahead *ahead

	copying singleflight.Group // from former owners, by key
	storing [64]sync.Mutex     // by key; held while an info is compared with the stored one and replaces it
}

func (v *variantReader) useDeriver(d Deriver) { v.deriver.Store(&d) }

var errVariantKey = &object.DeriveError{
	Status: http.StatusBadRequest, Code: "InvalidRequest",
	Message: "The description of the variant is too long, or the request is for a part.",
}

// readForClient reads a variant for a client of this node. If the variant is unchanged, the result is the source's.
func (v *variantReader) readForClient(ctx context.Context, b *bucket, req *object.ReadRequest) (*object.Result, error) {
	if req.Key.Part != 0 || len(req.Key.Variant) > object.MaxVariantBytes {
		return nil, errVariantKey
	}
	if req.Ahead {
		return v.askAhead(b, req), nil
	}
	var suspect object.Version // of the source
	for restarts := 0; ; restarts++ {
		res, err := v.readOnce(ctx, b, req)
		if err != nil || !res.Info.Unchanged {
			return res, err
		}
		marker := v.keepMarker(req.Key, res)
		if res, err = v.readUnchanged(ctx, b, req, marker, suspect); err != nil {
			return nil, err
		}
		if marker.version == variants.MarkerVersion(&res.Info) {
			return res, nil
		}
		// Either the marker or this node's copy of the source is outdated. Another version may have to be changed.
		closeBody(res)
		if restarts == maxRestarts {
			return nil, object.ErrGone
		}
		again := *req
		again.Suspect, suspect = marker.version, res.Info.Version
		req = &again
	}
}

// readOnce reads a variant, or the marker that stands for an unchanged one.
func (v *variantReader) readOnce(
	ctx context.Context, b *bucket, req *object.ReadRequest,
) (res *object.Result, err error) {
	if req.Transient {
		res, err = v.readTransient(ctx, b, req)
	} else {
		res, err = v.router.read(ctx, b, req)
	}
	if err != nil {
		return nil, err
	}
	res.Made = !res.Collapsed && (res.Outcome == object.Miss || res.Outcome == object.Bypass)
	return res, nil
}

// readTransient makes a variant for one client.
func (v *variantReader) readTransient(ctx context.Context, b *bucket, req *object.ReadRequest) (*object.Result, error) {
	req.Key = req.Key.Clone() // the job may outlive the request
	for restarts := 0; ; restarts++ {
		res, err := v.make(b.within(ctx), req, variants.IfMissing)
		if !errors.Is(err, object.ErrGone) || restarts == maxRestarts {
			return res, err
		}
	}
}

// marker is what a client's read needs of a result that says "unchanged". The result's memory is used again for the
// source.
type marker struct {
	version object.Version
	made    bool
}

// keepMarker keeps a copy of another node's marker in the hot set, so that the next read needs only the source.
func (v *variantReader) keepMarker(key object.Key, res *object.Result) marker {
	if res.Source == object.SourcePeer && res.Outcome == object.Hit && res.TTL > 0 {
		v.store.PutHotInfo(key.Clone(), &res.Info)
	}
	return marker{res.Info.Version, res.Made}
}

// readUnchanged reads the source in place of an unchanged variant.
func (v *variantReader) readUnchanged(
	ctx context.Context, b *bucket, req *object.ReadRequest, m marker, suspect object.Version,
) (*object.Result, error) {
	source := *req
	source.Key, source.Suspect, source.Transient = req.Key.Source(), suspect, false
	res, err := v.router.read(ctx, b, &source)
	if err != nil {
		return nil, err
	}
	res.Unchanged, res.Made = true, m.made
	if m.made && res.Outcome != object.Bypass {
		res.Outcome, res.Collapsed = object.Miss, false
	}
	return res, nil
}
