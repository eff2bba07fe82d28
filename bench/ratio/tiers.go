package ratio

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/store"
)

// figures are the results of one load on one cache.
type figures struct {
	hits, requests  int64
	hitBytes, bytes int64
	payload         int64   // bytes of the bodies in a tier at the end
	scale           int64   // factor of a tier's bodies and capacity
	writes          float64 // bytes written to segments for each stored byte of the disk tier
}

func (f *figures) count(hit bool, size int64) {
	f.requests++
	f.bytes += size
	if hit {
		f.hits++
		f.hitBytes += size
	}
}

func (f figures) objectRatio() float64 { return 100 * float64(f.hits) / float64(f.requests) }
func (f figures) byteRatio() float64   { return 100 * float64(f.hitBytes) / float64(f.bytes) }

// simulate runs a load through a policy.
func simulate(l *load, p policy) figures {
	var f figures
	for _, id := range l.requests {
		f.count(p.read(id, l.sizes[id]), l.sizes[id])
	}
	return f
}

// runMemory runs a load through the hot set of a store with this capacity, multiplied by the scale.
func runMemory(ctx context.Context, l *load, dir string, capacity int64) (figures, error) {
	f := figures{scale: scaleFor(capacity, minMemory, store.HotMax/slices.Max(l.sizes))}
	err := withStore(dir, store.Options{Capacity: 64 << 20, HotBytes: capacity * f.scale}, func(s *store.Store) error {
		t := newStoredObjects(l, f.scale)
		onDisk := make([]bool, len(l.sizes)) // as in a node, an object comes from S3 first, and from the disk later
		for _, id := range l.requests {
			if err := ctx.Err(); err != nil {
				return err
			}
			_, hit := s.Hot(t.keys[id])
			f.count(hit, l.sizes[id])
			if !hit && (!onDisk[id] || s.IsWorthHot(t.keys[id], &t.infos[id])) {
				s.PutHot(t.keys[id], &t.infos[id], make([]byte, t.infos[id].Size))
			}
			onDisk[id] = true
		}
		for id, size := range l.sizes {
			if _, ok := s.Hot(t.keys[id]); ok {
				f.payload += size
			}
		}
		return nil
	})
	return f, err
}

// A small tier needs much of its capacity for fixed costs: in memory, space for the largest object that may
// come next; on the disk, the reserve for Pebble's compactions and the unused end of each segment. For tiers
// below these sizes, the bodies and the capacity are therefore multiplied by the same factor, the scale.
const (
	minMemory = 64 << 20
	minDisk   = 128 << 20
)

// The segments of the disk tier have a 32nd of its capacity, and at most 4 MiB. By default, a disk of 16 times
// the size has such segments.
const (
	diskSegments = 32
	maxSegment   = 4 << 20
)

// scaleFor returns the factor that makes a capacity at least least bytes. The factor is at most most.
func scaleFor(capacity, least, most int64) int64 {
	return max(min((least+capacity-1)/capacity, most), 1)
}

// diskScale returns the scale of a disk tier.
func diskScale(l *load, capacity int64) int64 {
	return scaleFor(capacity, minDisk, object.ChunkBytes/slices.Max(l.sizes))
}

// runDisk runs a load through the disk tier of a store with this capacity, multiplied by the scale.
func runDisk(ctx context.Context, l *load, dir string, capacity int64) (figures, error) {
	return runObservedDisk(ctx, l, dir, capacity, nil)
}

// runObservedDisk is runDisk with the store's option OnRead, which may be nil.
func runObservedDisk(
	ctx context.Context, l *load, dir string, capacity int64, onRead func(hash uint64, bytes int, stored bool),
) (figures, error) {
	f := figures{scale: diskScale(l, capacity)}
	capacity *= f.scale
	opt := store.Options{
		Capacity: capacity, SegmentBytes: min(capacity/diskSegments, maxSegment),
		IndexMemory: 4 << 20, OnRead: onRead,
	}
	err := withStore(dir, opt, func(s *store.Store) error {
		t := newStoredObjects(l, f.scale)
		for _, id := range l.requests {
			if err := ctx.Err(); err != nil {
				return err
			}
			hit := t.read(s, id)
			f.count(hit, l.sizes[id])
			if hit {
				continue
			}
			if err := t.put(s, id); err != nil {
				return err
			}
		}
		for id := range l.sizes {
			if s.Has(t.keys[id], t.infos[id].Version, 0) {
				f.payload += l.sizes[id]
			}
		}
		st := s.Stats()
		f.writes = 1 + float64(st.ReinsertedBytes)/float64(st.WrittenBytes)
		return nil
	})
	return f, err
}

// withStore calls use with a store in a temporary directory.
func withStore(dir string, opt store.Options, use func(*store.Store) error) (err error) {
	if opt.Dir, err = os.MkdirTemp(dir, "rookery-ratio-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(opt.Dir)) }()
	s, err := store.Open(opt)
	if err != nil {
		return err
	}
	return errors.Join(use(s), s.Close())
}

// storedObjects are a load's objects with the keys and metadata for the store.
type storedObjects struct {
	keys  []object.Key
	infos []object.Info
	body  []byte // each object's body is a prefix of it
}

// newStoredObjects returns a load's objects, with their sizes multiplied by scale.
func newStoredObjects(l *load, scale int64) *storedObjects {
	t := &storedObjects{body: make([]byte, object.ChunkBytes)}
	for id, size := range l.sizes {
		t.keys = append(t.keys, object.Key{Bucket: "ratio", Name: fmt.Sprintf("object/%d", id)})
		t.infos = append(t.infos, newInfo(id, size*scale))
	}
	return t
}

func newInfo(id int, size int64) object.Info {
	etag := fmt.Sprintf(`"%032x"`, id)
	return object.Info{
		Version: object.VersionOf(etag, size), Size: size, ETag: etag, LastModified: time.Unix(1_600_000_000, 0),
		Header:    []object.Field{{Name: "Content-Type", Value: "application/octet-stream"}},
		Validated: time.Unix(1_700_000_000, 0),
	}
}

// read reads an object from the disk as a node does: at once if it can, and otherwise its info and then its chunk.
func (t *storedObjects) read(s *store.Store, id int) bool {
	if hit := s.ReadSmall(t.keys[id], false, func(*store.Hit) bool { return true }); hit != nil {
		hit.Release()
		return true
	}
	info, ok := s.Info(t.keys[id])
	if !ok {
		return false
	}
	chunk, err := s.Chunk(t.keys[id], info.Version, 0)
	if err != nil {
		return false
	}
	return chunk.Close() == nil
}

// put stores an object as a node does.
func (t *storedObjects) put(s *store.Store, id int) error {
	info := &t.infos[id]
	if err := s.PutInfo(t.keys[id], info); err != nil {
		return err
	}
	return s.PutChunk(t.keys[id], info.Version, info.Size, 0, info.PurgeIndex, t.body[:info.Size])
}
