package node_test

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/node"
)

// counted is an origin with one object. It counts its requests.
type counted struct {
	fakeOrigin
	asked int
}

func countedOrigin(o pattern.Object) *counted {
	c := new(counted)
	c.head = func(context.Context, object.Key) (*object.Info, error) {
		c.asked++
		return infoOf(o, `"`+o.Bucket+`"`), nil
	}
	c.get = func(_ context.Context, f object.Fetch) (*object.Fetched, error) {
		c.asked++
		return fetched(o, infoOf(o, `"`+o.Bucket+`"`), f), nil
	}
	return c
}

// readWhole reads an object through the buckets in use, or through earlier ones.
func readWhole(t *testing.T, from interface {
	Open(ctx context.Context, req *object.ReadRequest) (*object.Result, error)
}, want pattern.Object,
) {
	t.Helper()
	res, err := from.Open(t.Context(), &object.ReadRequest{Key: object.Key{Bucket: bucket, Name: want.Key}})
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	if _, err := want.CheckReader(io.Reader(res.Body), 0, want.Size); err != nil {
		t.Error(err)
	}
}

// If a bucket's origin ID changes, objects of the former one are not used, and are found again when it
// changes back. Reads that began with an origin ID continue with it.
func TestOriginIDsDoNotShareObjects(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		one := pattern.Object{Bucket: "one", Key: "k", Version: "1", Size: 3 * mib}
		two := pattern.Object{Bucket: "two", Key: "k", Version: "1", Size: 3 * mib}
		first, second := countedOrigin(one), countedOrigin(two)
		at := func(o node.Origin, originID uint64) map[string]node.Bucket {
			return map[string]node.Bucket{bucket: {Origin: o, OriginID: originID, Freshness: object.Freshness{Default: time.Hour}}}
		}
		n := newSingleNode(t, first, func(o *node.Options) { o.Buckets = at(first, 1) })
		former := n.Buckets()
		readWhole(t, n, one)
		n.Use(n.Prepare(at(second, 2)))
		readWhole(t, n, two)
		readWhole(t, former, one)
		readWhole(t, n.Buckets(), two)
		if first.asked != 1 || second.asked != 1 {
			t.Errorf("S3 was asked %d and %d times, want once each", first.asked, second.asked)
		}
		n.Use(n.Prepare(at(first, 1)))
		readWhole(t, n, one)
		if first.asked != 1 {
			t.Error("what was stored for the first origin ID is lost")
		}
		if key := n.WithOriginID(object.Key{Bucket: bucket, Name: "k"}); key.OriginID != 1 {
			t.Errorf("the origin ID is %d", key.OriginID)
		}
	})
}

// A node does not answer another node that has configured another origin ID for the bucket.
func TestOtherOriginIDIsUnknownBucket(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := pattern.Object{Bucket: "one", Key: "k", Version: "1", Size: 1000}
		origin := countedOrigin(o)
		n := newSingleNode(t, origin, func(opts *node.Options) {
			opts.Buckets = map[string]node.Bucket{bucket: {Origin: origin, OriginID: 1, Freshness: object.Freshness{Default: time.Hour}}}
		})
		readWhole(t, n, o)
		for originID, want := range map[uint64]error{0: object.ErrUnknownBucket, 1: nil, 2: object.ErrUnknownBucket} {
			a, err := n.OpenLocal(t.Context(), &object.ReadRequest{Key: object.Key{Bucket: bucket, Name: "k", OriginID: originID}, HeadOnly: true})
			if !errors.Is(err, want) || (err == nil) != (a != nil) {
				t.Errorf("origin ID %d: %v, %v", originID, a, err)
			}
		}
	})
}

// New reads do not find a removed bucket. Reads that began before the removal continue.
func TestRemovedBucket(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := pattern.Object{Bucket: "one", Key: "k", Version: "1", Size: 1000}
		origin := countedOrigin(o)
		n := newSingleNode(t, origin)
		former := n.Buckets()
		n.Use(n.Prepare(map[string]node.Bucket{"other": {Origin: origin}}))
		n.Use(n.Prepare(map[string]node.Bucket{"third": {Origin: origin}}))
		req := &object.ReadRequest{Key: object.Key{Bucket: bucket, Name: "k"}}
		type opener func(context.Context, *object.ReadRequest) (*object.Result, error)
		for name, open := range map[string]opener{"Open": n.Open, "OpenLocal": n.OpenLocal} {
			if _, err := open(t.Context(), req); !errors.Is(err, object.ErrUnknownBucket) {
				t.Errorf("%s: %v", name, err)
			}
		}
		readWhole(t, former, o)
		if reads := n.Reads(); len(reads) != 1 {
			t.Errorf("counts of %v", reads)
		}
	})
}

// After a change of credentials, a cached 403 is not used.
func TestNewCredentialsDropCachedRefusals(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		o := pattern.Object{Bucket: "one", Key: "k", Version: "1", Size: 1000}
		wrong, right := countedOrigin(o), countedOrigin(o)
		wrong.get = func(context.Context, object.Fetch) (*object.Fetched, error) {
			wrong.asked++
			return nil, &object.OriginError{Status: 403, Code: "AccessDenied"}
		}
		with := func(o node.Origin) map[string]node.Bucket {
			return map[string]node.Bucket{bucket: {Origin: o, Freshness: object.Freshness{Default: time.Hour, Forbidden: time.Hour}}}
		}
		n := newSingleNode(t, wrong, func(opts *node.Options) { opts.Buckets = with(wrong) })
		former := n.Buckets()
		refused := func(what string, from *node.Buckets, asked int) {
			t.Helper()
			_, err := from.Open(t.Context(), &object.ReadRequest{Key: object.Key{Bucket: bucket, Name: "k"}})
			var refusal *object.OriginError
			if !errors.As(err, &refusal) || refusal.Status != 403 || wrong.asked != asked {
				t.Errorf("%s: %v after %d requests, want a 403 after %d", what, err, wrong.asked, asked)
			}
		}
		refused("at first", former, 1)
		refused("cached", former, 1)
		n.Use(n.Prepare(with(wrong)))
		refused("unchanged", n.Buckets(), 1)
		shorter := node.Bucket{Origin: wrong, Freshness: object.Freshness{Default: time.Hour, Forbidden: time.Minute}}
		n.Use(n.Prepare(map[string]node.Bucket{bucket: shorter}))
		refused("with a shorter lifetime", n.Buckets(), 2)
		n.Use(n.Prepare(with(right)))
		refused("a read that began before", former, 3)
		readWhole(t, n, o)
	})
}
