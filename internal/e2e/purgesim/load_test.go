package purgesim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit/history"
	"rookery/store"
)

// keys returns only a few keys, so that most reads repeat earlier ones.
func keys() (all []object.Key) {
	for _, dir := range []string{"a/", "a/b/", "c/"} {
		for i := range 9 {
			all = append(all, object.Key{Bucket: longBucket, Name: fmt.Sprintf("%s%d", dir, i)})
		}
		all = append(all, object.Key{Bucket: longBucket, Name: dir + "weak"},
			object.Key{Bucket: shortBucket, Name: dir + "0"}, object.Key{Bucket: shortBucket, Name: dir + "1"})
	}
	for _, name := range []string{"a/chunks", "c/extents", "c/no-store", "c/no-cache"} {
		all = append(all, object.Key{Bucket: longBucket, Name: name})
	}
	return append(all, maxAgeKey)
}

// maxAgeKey is fresh for maxAge in every configuration.
var maxAgeKey = object.Key{Bucket: shortBucket, Name: "c/max-age"}

const maxAge = time.Second

func sizeOf(r *rand.Rand, key object.Key) int64 {
	switch {
	case strings.HasSuffix(key.Name, "chunks"):
		return object.ChunkBytes + 1 + r.Int64N(1000)
	case strings.HasSuffix(key.Name, "extents"):
		return object.ExtentBytes + 1 + r.Int64N(1000)
	case strings.HasSuffix(key.Name, "8"):
		return store.HotMax + 1 + r.Int64N(1000)
	}
	return r.Int64N(3000)
}

// isLarge reports whether a key's objects are too large for the hot set.
func isLarge(key object.Key) bool {
	return strings.HasSuffix(key.Name, "chunks") || strings.HasSuffix(key.Name, "extents") || strings.HasSuffix(key.Name, "8")
}

var tags = []string{"red", "green", "blue"}

// overwrite creates a new version of a key directly in S3, bypassing the nodes.
func (w *world) overwrite(r *rand.Rand, key object.Key) { w.memoryS3.overwrite(key, another(r, key)) }

// another returns a random change of a key: new bytes, a copy onto itself that changes only the headers, a return
// to earlier bytes and their ETag, or a deletion.
func another(r *rand.Rand, key object.Key) func(last *version) *version {
	return func(last *version) *version {
		v := new(version)
		if last != nil {
			*v = *last
		}
		v.tags, v.control, v.ended, v.replica = nil, "", time.Time{}, strings.HasSuffix(key.Name, "replica")
		for _, tag := range tags {
			if r.IntN(3) == 0 {
				v.tags = append(v.tags, tag)
			}
		}
		if _, directive, found := strings.Cut(key.Name, "/no-"); found {
			v.control = "no-" + directive
		}
		if key == maxAgeKey {
			v.control = fmt.Sprintf("max-age=%d", maxAge/time.Second)
		}
		switch what := r.IntN(20); {
		case last != nil && (what == 0 || what == 19 && key.Bucket == lakeBucket):
			v.deleted, v.tags = true, nil
		case what < 3 && last != nil && !last.deleted && last.etag != "":
		case what < 6 && v.before != nil:
			v.deleted, v.object, v.etag, v.before = false, v.before.object, v.before.etag, last
		default:
			v.deleted, v.before = false, last
			v.object = pattern.Object{Bucket: key.Bucket, Key: key.Name, Version: strconv.FormatUint(r.Uint64(), 36), Size: sizeOf(r, key)}
			v.etag = strconv.Quote(v.object.Version)
			if strings.HasSuffix(key.Name, "weak") {
				v.etag = ""
			} else if strings.HasSuffix(key.Name, "weak-etag") {
				v.etag = "W/" + v.etag
			}
		}
		return v
	}
}

var everything = []purge.Scope{{Kind: purge.All}}

// scopeOver picks a random scope that covers a key.
func scopeOver(r *rand.Rand, key object.Key) purge.Scope {
	switch r.IntN(20) {
	case 0:
		return everything[0]
	case 1, 2:
		return purge.Scope{Kind: purge.Bucket, Bucket: key.Bucket}
	case 3, 4, 5, 6:
		return purge.Scope{Kind: purge.Prefix, Bucket: key.Bucket, Name: key.Name[:1+r.IntN(len(key.Name))]}
	case 7, 8, 9, 10:
		return purge.Scope{Kind: purge.Tag, Bucket: key.Bucket, Name: tags[r.IntN(len(tags))]}
	}
	return purge.Scope{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}
}

// one runs one operation, or a few related ones. The most important sequence is an overwrite, a purge and a read
// in quick succession.
func (w *world) one(r *rand.Rand) {
	time.Sleep(time.Duration(r.Int64N(int64(20 * time.Millisecond))))
	key := w.keys[r.IntN(len(w.keys))]
	switch r.IntN(44) {
	case 7, 8:
		w.changeUnseen(r, w.lake[r.IntN(len(w.lake))])
	case 9:
		w.changeUnseen(r, key)
	case 10:
		w.get(r, w.any(r), w.lake[r.IntN(len(w.lake))])
	case 13:
		w.listDuringMiss(r, w.lake[r.IntN(len(w.lake))])
	case 0:
		w.overwrite(r, key)
	case 1:
		w.purge(r, w.any(r), []purge.Scope{scopeOver(r, key)}, r.IntN(4) == 0)
	case 3, 4:
		w.list(r, w.any(r), key)
	case 5, 6, 11, 12:
		writer := w.any(r)
		w.write(r, writer, key)
		w.get(r, writer, key)
		w.get(r, w.any(r), key)
		w.list(r, w.any(r), key)
		w.left.Add(-3)
	case 2:
		scopes := []purge.Scope{scopeOver(r, key), scopeOver(r, w.keys[r.IntN(len(w.keys))])}
		w.overwrite(r, key)
		w.purge(r, w.any(r), scopes, false)
		for range 2 {
			w.get(r, w.any(r), w.under(r, scopes))
		}
		w.list(r, w.any(r), w.under(r, scopes))
		w.left.Add(-5)
	default:
		w.get(r, w.any(r), key)
	}
}

func (w *world) any(r *rand.Rand) string {
	members := w.members()
	return members[r.IntN(len(members))]
}

// purge asks a host to purge, and waits until the purge is complete or the client times out.
func (w *world) purge(r *rand.Rand, name string, scopes []purge.Scope, soft bool) {
	h, began := w.hosts[name], time.Now()
	order := &purge.Order{ID: strconv.FormatInt(w.serial.Add(1), 10), Scopes: scopes, Soft: soft}
	p := history.Purge{Scopes: scopes, Soft: soft, Invoked: w.record.Now()}
	defer func() { w.record.Purge(p) }()
	ctx, cancel := context.WithTimeout(context.Background(), 4*lease+time.Duration(r.Int64N(int64(lease))))
	defer cancel()
	i := h.running()
	if i == nil || h.Gate.Pass(ctx) != nil {
		return
	}
	number, err := i.seat.purge(ctx, order)
	p.Via = fmt.Sprintf("%s, council %x, number %d", i.name, number.Council[:4], number.Applied)
	if err != nil || h.Gate.Pass(ctx) != nil {
		return
	}
	if r.IntN(4) == 0 { // the purge may be incomplete, but binds the nodes that have applied it
		p.Seen = w.observe(number)
		for range 4 {
			w.get(r, w.any(r), w.under(r, scopes))
		}
	}
	if i.seat.complete(ctx, order, number) != nil {
		return
	}
	w.checkLeases(number)
	if h.Gate.Pass(ctx) != nil {
		return
	}
	p.Completed = w.record.Now()
	w.counts.mu.Lock()
	defer w.counts.mu.Unlock()
	w.counts.took = append(w.counts.took, time.Since(began))
}

// checkLeases fails if a node holds a lease although it has not applied a complete purge, whether or not a client
// reads through it at that time.
func (w *world) checkLeases(number object.PurgeIndex) {
	for _, h := range w.hosts {
		i := h.running()
		if i == nil || !i.state.Leased(h.Now()) {
			continue
		}
		if n := i.state.PurgeIndex(); n.Council == number.Council && n.Applied < number.Applied {
			w.fail(fmt.Errorf("purge %d is complete, but %s holds a lease and has applied %d", number.Applied, i.name, n.Applied))
		}
	}
}

// observe returns the nodes that have applied a purge.
func (w *world) observe(number object.PurgeIndex) (all []history.Observation) {
	if number.Applied == 0 {
		return nil // the order is queued until there is a quorum
	}
	for _, h := range w.hosts {
		if i := h.running(); i != nil {
			if n := i.state.PurgeIndex(); n.Council == number.Council && n.Applied >= number.Applied {
				all = append(all, history.Observation{Node: i.name, At: w.record.Now()})
			}
		}
	}
	return all
}

// under picks a key that the scopes may cover.
func (w *world) under(r *rand.Rand, scopes []purge.Scope) object.Key {
	s := scopes[r.IntN(len(scopes))]
	for range 20 {
		key := w.keys[r.IntN(len(w.keys))]
		if (s.Bucket == "" || s.Bucket == key.Bucket) && (s.Kind == purge.Tag || strings.HasPrefix(key.Name, s.Name)) {
			return key
		}
	}
	return w.keys[r.IntN(len(w.keys))]
}
