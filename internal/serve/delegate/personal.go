package delegate

import (
	"slices"
	"sync"
	"sync/atomic"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

const (
	// maxPersonal limits the objects in a personalHeaders.
	maxPersonal = 10_000
	// withheldField marks a cached info from which withoutRights has removed fields. It tells the other nodes too.
	withheldField = "Rookery-Withheld"
)

// personalHeaders remembers the objects whose cached header cannot stand for the one that S3 shows to a client: S3 has
// sent fields that depend on rights, or other metadata for the same bytes. Safe for concurrent use.
type personalHeaders struct {
	hasAll atomic.Bool

	mu      sync.Mutex
	objects cache.LRU[object.Hash, struct{}]
}

func newPersonalHeaders() *personalHeaders {
	return &personalHeaders{objects: cache.LRU[object.Hash, struct{}]{Max: maxPersonal}}
}

func (p *personalHeaders) add(key object.Key) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.objects.Add(key.Hash(), struct{}{})
}

func (p *personalHeaders) addAll() { p.hasAll.Store(true) }

// has reports whether an object is remembered, or its cached info shows that its header depends on rights.
func (p *personalHeaders) has(key object.Key, stored *object.Info) bool {
	if p.hasAll.Load() || stored.Get(withheldField) != "" || slices.ContainsFunc(stored.Header, dependsOnRights) {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	_, ok := p.objects.Get(key.Hash())
	return ok
}

// withoutRights returns a copy of a client's header that other clients may get from the cache.
func withoutRights(header []object.Field) []object.Field {
	shared := slices.DeleteFunc(slices.Clone(header), dependsOnRights)
	if len(shared) < len(header) {
		shared = append(shared, object.Field{Name: withheldField, Value: "1"})
	}
	return shared
}
