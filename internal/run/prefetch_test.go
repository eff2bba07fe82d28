package run

import (
	"errors"
	"testing"

	"rookery/internal/config"
	"rookery/internal/object"
)

func TestPrefetchingListsNoDirectoryBucket(t *testing.T) {
	for name, atS3 := range map[string]string{
		"bucket": "fast--use1-az4--x-s3", "point": "point--use1-az4--xa-s3", "any--use1-az4--x-s3": object.Every,
	} {
		b := config.Bucket{Name: name, Prefetch: true}
		b.S3.Bucket = atS3
		if atS3 == object.Every {
			b.Name = object.Every
		}
		p := &prefetching{live: newCurrent(generation{cfg: &config.Config{Buckets: []config.Bucket{b}}})}
		_, err := p.List(t.Context(), object.Query{Key: object.Key{Bucket: name}})
		if !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("%s: got %v, want %v", name, err, errors.ErrUnsupported)
		}
	}
}
