package writes

import (
	"context"
	"net/http"

	"rookery/internal/object"
)

// Origin is the S3 of one bucket.
type Origin interface {
	Write(ctx context.Context, w *object.Write) (*object.Written, error)
	// Has returns an error for a bucket that "*" matches but that does not belong to the origin's account.
	Has(ctx context.Context, bucket string) error
}

// Bucket says where the writes to a bucket go.
type Bucket struct {
	Origin   Origin
	Endpoint string // of S3, which copies only within one endpoint
	OriginID uint64 // the origin ID in the keys of its cached objects
}

// Buckets are the buckets of one configuration.
type Buckets interface {
	// Find returns the bucket that clients know by a name.
	Find(name string) (Bucket, bool)
	// Views returns which objects at S3 the buckets show.
	Views() object.Views
}

// Sender sends each write to the S3 of its bucket. All fields are required. Safe for concurrent use.
type Sender struct {
	// Buckets returns the buckets in use. A write calls it once, so it sees one configuration throughout.
	Buckets func() Buckets
	// Announce applies a list on all nodes. Lists that clients have signed for S3 are sent like writes.
	Announce func(*object.Listing)
}

// Send implements Options.Send. It replaces the source of a copy by its bucket and key at S3.
func (s Sender) Send(ctx context.Context, w *object.Write) (*object.Written, error) {
	all := s.Buckets()
	to, ok := all.Find(w.Key.Bucket)
	if !ok { // a reload has removed the bucket
		return nil, object.ErrUnknownBucket
	}
	if w.Source != nil {
		source, err := checkedSource(ctx, all, *w.Source, to)
		if err != nil {
			return nil, err
		}
		w.Source = source
	}
	written, err := to.Origin.Write(ctx, w)
	if err == nil && written.Listing != nil {
		written.Listing.OriginID = to.OriginID
		s.Announce(written.Listing)
	}
	return written, err
}

// checkedSource returns the object to copy with its bucket and key at S3, or the reason for refusing the copy.
func checkedSource(ctx context.Context, all Buckets, source object.Key, to Bucket) (*object.Key, error) {
	from, ok := all.Find(source.Bucket)
	switch {
	case !ok:
		return nil, object.ErrUnknownBucket
	case from.Endpoint != to.Endpoint:
		return nil, &object.OriginError{Status: http.StatusNotImplemented, Code: "NotImplemented"}
	}
	atS3, err := sourceAtS3(all.Views(), source)
	if err != nil {
		return nil, err
	}
	if err := from.Origin.Has(ctx, source.Bucket); err != nil { // S3 would copy any public object
		return nil, err
	}
	return atS3, nil
}

// sourceAtS3 translates a client's bucket and name into those at S3.
func sourceAtS3(views object.Views, source object.Key) (*object.Key, error) {
	view, _ := views.Of(source.Bucket)
	key, ok := view.Key(source.Name)
	if !ok {
		return nil, &object.OriginError{
			Status: http.StatusBadRequest, Code: "InvalidArgument", Message: "The copy source leads out of its bucket.",
		}
	}
	source.Bucket, source.Name = view.Bucket, key
	return &source, nil
}
