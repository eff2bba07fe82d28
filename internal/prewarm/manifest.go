package prewarm

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"rookery/internal/object"
)

// errNoKeys refuses an empty list.
var errNoKeys = errors.New("it has no keys")

// listManifest reads the list from the manifest, an object in S3.
func (t *task) listManifest(w *listWriter) error {
	r := ListReader{
		Open:     t.openManifest,
		IsSource: func(bucket string) bool { return slices.Contains(t.order.S3Buckets, bucket) },
		Source:   object.View{Prefix: t.order.S3Prefix},
		Files:    object.View{Prefix: t.order.ManifestPrefix},
		Add:      func(o object.Listed) error { return t.add(w, o) },
	}
	err := r.Read(t.ctx, t.order.Manifest)
	if err == nil && w.Objects == 0 {
		err = errNoKeys
	}
	if err != nil {
		return fmt.Errorf("manifest %s: %w", t.order.Manifest, err)
	}
	return nil
}

// openManifest opens an object as for a client, but S3 must confirm that it is current.
func (t *task) openManifest(name string) (io.ReadCloser, error) {
	var a *object.Result
	err := t.try(func() (err error) {
		a, err = t.node.Open(t.ctx, &object.ReadRequest{
			Key:          object.Key{Bucket: t.order.ManifestBucket, Name: name},
			CacheControl: &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit},
			RequestID:    "prewarm-" + t.order.ID,
		})
		return err
	})
	if err != nil {
		return nil, err
	}
	if a.Body == nil {
		return nil, errNoKeys
	}
	return a.Body, nil
}
