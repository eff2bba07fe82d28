package purge

import (
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"rookery/internal/object"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var (
	ours   = [16]byte{1}
	theirs = [16]byte{2}
)

func indexAt(n uint64) object.PurgeIndex { return object.PurgeIndex{Council: ours, Applied: n} }

func keyOf(bucket, name string) object.Key { return object.Key{Bucket: bucket, Name: name} }

func tagged(tags ...string) Tags { return slices.Values(tags) }

// joined returns a state that belongs to the council ours.
func joined() *State {
	s := NewState()
	s.Join(ours)
	return s
}

func order(soft bool, scopes ...Scope) *Order { return &Order{ID: "id", Scopes: scopes, Soft: soft} }

// record is one entry of the council's log: a purge or a merge.
type record struct {
	number uint64
	order  *Order
	bucket string // of a merge
	upTo   uint64
	// writers are those of a merge that have not settled it, or nil if it has another cause.
	writers []string
}

// history is a naive model of the state: the list of everything that was applied.
type history []record

// covers reports whether the scope covers an object.
func (s Scope) covers(key object.Key, tags []string) bool {
	switch s.Kind {
	case All:
		return true
	case Bucket:
		return s.Bucket == key.Bucket
	case Object:
		return s.Bucket == key.Bucket && s.Name == key.Name
	case Prefix:
		return s.Bucket == key.Bucket && strings.HasPrefix(key.Name, s.Name)
	case Tag:
		return s.Bucket == key.Bucket && slices.Contains(tags, s.Name)
	}
	return false
}

// unsettled returns the highest merged mark of a bucket that has another cause, or a writer that has not settled it.
func (h history) unsettled(bucket string) (merged uint64) {
	for _, e := range h {
		if e.order == nil && e.bucket == bucket && (e.writers == nil || len(e.writers) > 0) {
			merged = max(merged, e.upTo)
		}
	}
	return merged
}

// over returns the newest hard and soft purge that cover an object, and the merged mark.
func (h history) over(key object.Key, tags []string) (hard, soft, merged uint64) {
	for _, e := range h {
		if e.order == nil && e.bucket == key.Bucket {
			merged = max(merged, e.upTo)
		}
		for i := 0; e.order != nil && i < len(e.order.Scopes); i++ {
			if !e.order.Scopes[i].covers(key, tags) {
				continue
			}
			if e.order.Soft {
				soft = max(soft, e.number)
			} else {
				hard = max(hard, e.number)
			}
		}
	}
	return hard, soft, merged
}
