package mirror

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
)

// bucket reads the objects of one mirror by their parsed names.
type bucket struct {
	*Host
	Options
}

func (b *bucket) key(name string) object.Key {
	return object.Key{Bucket: b.Bucket, Name: name, OriginID: b.OriginID}
}

// isLeased reports whether this node is sure to know all purges. Otherwise nothing cached may replace a response of the
// Hub.
func (b *bucket) isLeased() bool { return b.NeedsNoLease || b.Purges.Leased(time.Now()) }

// purgesSince says how the purges after an index affect a name.
func (b *bucket) purgesSince(name string, index object.PurgeIndex) purge.Validity {
	return b.Purges.Judge(b.key(name), nil, index)
}

// stored returns the info of an object that a node has stored; nil for none, and for a refusal.
func (b *bucket) stored(ctx context.Context, n hubname.Name) *object.Info {
	if info := b.Info(ctx, b.key(n.String())); hubname.RefusalOf(info) == nil {
		return info
	}
	return nil
}

// storedText returns all stored bytes of a small object.
func (b *bucket) storedText(ctx context.Context, name string, info *object.Info) ([]byte, error) {
	body, text := b.Inventory.Open(ctx, b.key(name), info, 0, info.Size), make([]byte, info.Size)
	defer body.Close()
	_, err := io.ReadFull(body, text)
	return text, err
}

// read reads an object through the cache, which may ask the Hub. The body goes to w. With a nil w, only the info is
// read.
func (b *bucket) read(ctx context.Context, name string, w io.Writer, c *object.CacheControl) (*object.Result, error) {
	return b.copyTo(ctx, w, &object.ReadRequest{Key: b.key(name), HeadOnly: w == nil, CacheControl: c})
}

// readInfo reads an object's info for a request to the Origin, with the priority of that request.
func (b *bucket) readInfo(
	ctx context.Context, name string, c *object.CacheControl, p *object.Priority,
) (*object.Result, error) {
	return b.copyTo(ctx, nil, &object.ReadRequest{Key: b.key(name), HeadOnly: true, CacheControl: c, Priority: p})
}

// copyTo sends a request to the cache, and copies the body to w.
func (b *bucket) copyTo(ctx context.Context, w io.Writer, req *object.ReadRequest) (*object.Result, error) {
	// A cancellable context keeps the gateway from reusing the memory of a client's, which the cache may still hold.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	req.AcceptsPartial = true
	res, err := b.Cache.Open(ctx, req)
	if err != nil {
		return nil, err
	}
	if res.Body != nil {
		_, err = io.Copy(w, res.Body)
		res.CloseBody()
		res.Body, res.Length = nil, 0
	}
	if req.Key.OriginID != b.OriginID { // a reload has given the bucket another Hub or token
		err = object.ErrUnknownBucket
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", req.Key.Name, err)
	}
	return res, nil
}

// noCache makes the cache ask the origin.
var noCache = &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}

// isFailure reports whether an error may pass, as opposed to nil and to a definite refusal.
func isFailure(err error) bool {
	if refused, ok := errors.AsType[*object.OriginError](err); ok {
		return refused.Temporary()
	}
	return err != nil
}

// timeWithoutHub returns how much longer the cache serves an object while the Hub fails.
func timeWithoutHub(info *object.Info) time.Duration {
	life := object.Freshness{}.Lifetime(info)
	return time.Until(info.Validated.Add(life.Fresh + life.StaleIfError))
}
