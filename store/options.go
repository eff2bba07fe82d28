package store

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/lib/disksize"
	"rookery/internal/lib/eviction"
	"rookery/internal/object"
)

const (
	// retryAfter is the pause before the store retries a full or failing disk.
	retryAfter = 5 * time.Second
	// tickEvery is the interval of the maintenance loop's background work.
	tickEvery = time.Second

	// minSegments is how many segments the capacity must have room for. With fewer, reclaiming one
	// segment would evict most of the cache.
	minSegments = 4

	defaultIndexMemory   = 32 << 20
	defaultReinsertShare = eviction.WrittenShare
)

// Options configures a store. Dir and Capacity are required.
type Options struct {
	Dir string
	// FS is the file system of Dir; nil means the operating system's. A file's Write method must not modify the buffer
	// that it is given, although package vfs allows that, because readers may be using the same buffer.
	FS vfs.FS
	// Capacity limits the bytes on the disk: segments, deleted segments that readers still have open, Pebble's files,
	// and space that is set aside for Pebble's compactions.
	Capacity int64
	// Disks are extra disks for segments. Their capacities add to Capacity, and the store accesses them through FS too.
	Disks []Disk
	// SegmentBytes is the size of a segment, at most 1 GiB. 0 means 1/32 of the capacity, but at least 4 MiB and at
	// most 64 MiB. For a capacity above 1 TiB, 0 means 1/16,384 of the capacity.
	SegmentBytes int64
	// IndexMemory limits the memory for data about the records on the disk, in bytes: Pebble's block cache and
	// memtables, the filter of stored keys, the headers of recently read records, the history of requests, and the
	// times at which blocks were verified. 0 means 32 MiB.
	IndexMemory int64
	// MarkMemory is the memory for the bits that tell which records were read. GhostMemory is the memory for the hashes
	// of recently evicted records. For each, 0 means a share of IndexMemory. Set both to make a small store take the
	// same eviction decisions as a large store.
	MarkMemory, GhostMemory int64
	// IndexFiles is how many of the index's files may be open. 0 means a number that suits IndexMemory.
	IndexFiles int
	// LocationMemory limits the memory for the locations of small objects, in bytes. Each object needs 32 bytes. 0
	// means a quarter of IndexMemory. This memory is not part of IndexMemory.
	LocationMemory int64
	// HotBytes limits the memory of the hot set, in bytes, including all metadata. 0 disables the
	// hot set.
	HotBytes int64
	// HotObjectBytes is the size of the largest body in the hot set. A value below HotMax is raised to HotMax. A value
	// above HotMax must not exceed two fifths of HotBytes.
	HotObjectBytes int64
	// ReinsertShare is how many bytes evictions may copy to newer segments for each new byte that is written. 0 means
	// 0.38; a negative value disables copying.
	ReinsertShare float64
	// Background moves all writes of records, and all evictions, to the store's own goroutines. A method that changes
	// the store then returns once the change is queued, and lookups see the change at once. No method waits longer than
	// 3 s for a hanging disk, except the methods of Durable. An eviction frees a segment's space even if paused readers
	// still have its chunks open, so their next read may be a miss.
	Background bool
	// Dead reports whether a purge has invalidated a record that was stored with purgeIndex. Store.Records omits dead
	// records. An eviction does not copy a dead record either, unless the record is a chunk that a Window protects. Any
	// goroutine that stores something may call Dead, because that goroutine may have to evict a segment. Dead must not
	// block or call the store. nil means that no record is dead.
	Dead func(key object.Key, v object.Version, purgeIndex object.PurgeIndex) bool
	// OnRead reports hits and misses of chunks. For a hit, it is called with stored set to true when the chunk is read
	// from the disk. For a miss, it is called with stored set to false when the missing chunk is written. hash
	// identifies the chunk. OnRead must not block or call the store. It may be nil.
	OnRead  func(hash uint64, bytes int, stored bool)
	Now     func() time.Time // nil means time.Now
	Log     *slog.Logger     // nil discards all messages
	Metrics *metrics.Set     // nil means that the store creates its own set

	// Stop may be closed to make Open stop waiting for another process that has the store open. nil means that Open
	// waits for up to 30 s.
	Stop <-chan struct{}

	// ticks triggers the maintenance loop in tests; nil means a real ticker.
	ticks <-chan time.Time
	// after is time.After, or its replacement in a test.
	after func(time.Duration) <-chan time.Time
}

// complete sets the defaults and returns an error if an option is invalid.
func (o *Options) complete() error {
	if o.Dir == "" || o.Capacity <= 0 {
		return errors.New("store: Dir and Capacity are required")
	}
	if slices.ContainsFunc(o.Disks, func(d Disk) bool { return d.Dir == "" || d.Capacity <= 0 }) {
		return errors.New("store: each of Disks needs Dir and Capacity")
	}
	o.SegmentBytes = cmp.Or(o.SegmentBytes, disksize.Segment(o.totalCapacity()))
	if o.SegmentBytes < markBytes || o.SegmentBytes > disksize.MaxSegment {
		return fmt.Errorf("store: segments of %d bytes: must be between %d and %d",
			o.SegmentBytes, markBytes, disksize.MaxSegment)
	}
	o.IndexMemory = cmp.Or(o.IndexMemory, defaultIndexMemory)
	o.LocationMemory = cmp.Or(o.LocationMemory, o.IndexMemory/4)
	if o.HotObjectBytes = max(o.HotObjectBytes, HotMax); o.HotObjectBytes > max(HotMax, o.HotBytes/5*2) {
		return fmt.Errorf("store: objects of %d bytes are too large for a hot set of %d", o.HotObjectBytes, o.HotBytes)
	}
	o.ReinsertShare = cmp.Or(o.ReinsertShare, defaultReinsertShare)
	o.ReinsertShare = max(o.ReinsertShare, 0)
	o.completeHooks()
	return nil
}

// totalCapacity returns the capacity of all disks together.
func (o *Options) totalCapacity() int64 {
	total := o.Capacity
	for _, d := range o.Disks {
		total += d.Capacity
	}
	return total
}

// completeHooks sets the defaults of the file system, the functions, the log and the metrics.
func (o *Options) completeHooks() {
	if o.FS == nil {
		o.FS = vfs.Default
	}
	if o.OnRead == nil {
		o.OnRead = func(uint64, int, bool) {}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.after == nil {
		o.after = time.After
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
}
