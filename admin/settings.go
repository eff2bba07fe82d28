package admin

import "rookery/internal/object"

// Settings are the values that a reload replaces, all at once. They are immutable.
type Settings struct {
	guard   guard
	tokens  []namedGuard
	buckets map[string]bool
	views   object.Views
	paths   map[string]string
	mirrors []string // the buckets that mirror Hugging Face

	stores          object.StoreViews
	webhookEndpoint string
}

// has reports whether a bucket is configured, or could be one of those that object.Every stands for.
func (s *Settings) has(bucket string) bool {
	return s.buckets[bucket] && bucket != object.Every ||
		s.buckets[object.Every] && object.IsBucketName(bucket) && !s.views.Hides(bucket)
}

// NewSettings returns Settings with these values of Options.
func NewSettings(token string, buckets []string, views object.Views) *Settings {
	s := &Settings{guard: newGuard(token), buckets: make(map[string]bool, len(buckets)), views: views}
	for _, b := range buckets {
		s.buckets[b] = true
	}
	return s
}

// WithPaths returns a copy that has the path prefix of each bucket, by the bucket's name. With them, a warning
// can tell which object the path of a URL means.
func (s *Settings) WithPaths(paths map[string]string) *Settings {
	with := *s
	with.paths = paths
	return &with
}

// WithMirrors returns a copy that has the names of the buckets that mirror Hugging Face. With them, a warning can tell
// the prefix of a repository.
func (s *Settings) WithMirrors(buckets []string) *Settings {
	with := *s
	with.mirrors = buckets
	return &with
}

// WithStores returns a copy that has the stores of the buckets, and the endpoint of the store that sends S3 events: a
// URL, "aws", or "" if it is unknown. With them, streams get no names of another store's objects.
func (s *Settings) WithStores(stores object.StoreViews, webhookEndpoint string) *Settings {
	with := *s
	with.stores, with.webhookEndpoint = stores, webhookEndpoint
	return &with
}
