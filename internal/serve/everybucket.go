package serve

import (
	"context"
	"slices"
	"strings"
	"sync"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// everyBucket makes the routes of all buckets that no Route names. They share the limits and metrics of the route for
// object.Every. A nil everyBucket has no routes.
type everyBucket struct {
	template *Bucket            // the route for object.Every
	others   map[string]*Bucket // the buckets with a Route of their own, by their names in lower case

	// made is a plain map, because every hit in these buckets looks here. cache.Loading takes three times as long, and
	// cache.LRU would need an exclusive lock.
	mu   sync.RWMutex
	made map[string]*Bucket
}

// maxMade is how many routes are kept, because clients may ask for any name.
const maxMade = 1000

func newEveryBucket(r *Bucket, others map[string]*Bucket) *everyBucket {
	return &everyBucket{template: r, others: others, made: map[string]*Bucket{}}
}

// named returns the route of a bucket; nil if the name is hidden, if another Route has it, or if no bucket can have it.
func (e *everyBucket) named(bucket string) *Bucket {
	if e == nil {
		return nil
	}
	e.mu.RLock()
	r := e.made[bucket]
	e.mu.RUnlock()
	if r != nil {
		return r
	}
	if !object.IsBucketName(bucket) || e.others[bucket] != nil || slices.Contains(e.template.Hidden, bucket) {
		return nil
	}
	own := *e.template
	own.Bucket = strings.Clone(bucket) // a substring would keep the whole request header in memory
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.made) >= maxMade {
		clear(e.made)
	}
	e.made[own.Bucket] = &own
	return &own
}

// byPath returns the bucket that the first segment of a path names, and the object's name.
func (e *everyBucket) byPath(path string) (b *Bucket, name string) {
	bucket, name, _ := strings.Cut(path[1:], "/")
	if b = e.named(bucket); b == nil {
		return nil, path[1:]
	}
	return b, name
}

// named returns the route of a bucket; nil if there is none.
func (t *routes) named(bucket string) *Bucket {
	i := slices.IndexFunc(t.all, func(b *Bucket) bool { return b.Bucket == bucket && bucket != object.Every })
	if i < 0 {
		return t.every.named(bucket)
	}
	return t.all[i]
}

// existing returns the routes of all buckets, sorted by name. After an error of S3 it returns those that have one of
// their own.
func (t *routes) existing(ctx context.Context) (all []*Bucket, err error) {
	if t.every == nil {
		return t.all, nil
	}
	names, err := t.every.template.Buckets(ctx)
	for _, b := range t.all {
		if b.Bucket != object.Every {
			all = append(all, b)
		}
	}
	for _, name := range names {
		if b := t.every.named(name); b != nil {
			all = append(all, b)
		}
	}
	slices.SortFunc(all, func(a, b *Bucket) int { return strings.Compare(a.Bucket, b.Bucket) })
	return all, err
}

// Exists reports whether S3 has the bucket. A bucket with a Route of its own counts as existing.
func (b *Bucket) Exists(ctx context.Context) (bool, error) {
	if b.HasBucket == nil {
		return true, nil
	}
	return b.HasBucket(ctx, b.Bucket)
}

// isOfS3 reports whether a request for no bucket asks S3 for all of them.
func (e *everyBucket) isOfS3(t *s3api.Target) bool {
	return e != nil && e.template.S3Access != nil && e.template.S3Access.IsSignedFor(t, object.Every, "")
}
