package store

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/lib/disksize"
)

// segments creates, opens and deletes the segment files, and holds the table of the segments that lookups can read. It
// is safe for concurrent use.
type segments struct {
	segmentBytes int64
	markShift    uint8
	verifier     *verifier
	log          *slog.Logger

	mu      sync.RWMutex
	byID    map[uint64]*segment
	inOrder []*segment // the same segments as in byID, sorted by id
	// held is the space that all segments use, including deleted ones that readers still have open.
	held atomic.Int64
	// closing tracks the goroutines that close the files of deleted segments. It is nil without Options.Background.
	closing *sync.WaitGroup
}

func newSegments(opt *Options, verifier *verifier, markShift uint8) *segments {
	t := &segments{
		segmentBytes: opt.SegmentBytes, markShift: markShift, verifier: verifier,
		log: opt.Log, byID: make(map[uint64]*segment),
	}
	if opt.Background {
		t.closing = new(sync.WaitGroup)
	}
	return t
}

// acquire returns the segment with a new reference for the caller, or nil if it was removed.
func (t *segments) acquire(id uint64) *segment {
	t.mu.RLock()
	seg := t.byID[id]
	if seg != nil {
		seg.refs.Add(1)
	}
	t.mu.RUnlock()
	return seg
}

// release releases a reference to a segment.
func (t *segments) release(seg *segment) {
	if err := seg.release(); err != nil {
		t.log.Warn("closing a segment failed", "segment", seg.path, "error", err)
	}
}

func (t *segments) has(id uint64) bool {
	t.mu.RLock()
	_, ok := t.byID[id]
	t.mu.RUnlock()
	return ok
}

func (t *segments) add(seg *segment) {
	t.mu.Lock()
	t.byID[seg.id] = seg
	if at, isThere := t.position(seg.id); isThere {
		t.inOrder[at] = seg
	} else {
		t.inOrder = slices.Insert(t.inOrder, at, seg)
	}
	seg.volume.segments.Add(1)
	t.mu.Unlock()
}

// remove removes the segment from the table. Readers that have a reference can continue.
func (t *segments) remove(seg *segment) error {
	t.mu.Lock()
	delete(t.byID, seg.id)
	if at, isThere := t.position(seg.id); isThere {
		t.inOrder = slices.Delete(t.inOrder, at, at+1)
	}
	seg.volume.segments.Add(-1)
	t.mu.Unlock()
	return seg.release()
}

// removeDeleted removes a segment from the table after the segment's file was deleted. Unlike remove, it logs an error
// instead of returning it.
func (t *segments) removeDeleted(seg *segment) {
	if err := t.remove(seg); err != nil {
		t.log.Warn("closing a segment failed", "segment", seg.path, "error", err)
	}
}

// removeAllOf removes a disk's segments from the table, and keeps their files.
func (t *segments) removeAllOf(v *volume) {
	for _, seg := range t.sorted() {
		if seg.volume == v {
			t.removeDeleted(seg)
		}
	}
}

// sorted returns the segments, oldest first. It does not add references to them.
func (t *segments) sorted() []*segment {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.Clone(t.inOrder)
}

// position returns where an id belongs in inOrder. The caller holds mu.
func (t *segments) position(id uint64) (at int, isThere bool) {
	return slices.BinarySearchFunc(t.inOrder, id, func(seg *segment, id uint64) int { return cmp.Compare(seg.id, id) })
}

// idle returns the segments that may be evicted, oldest first. It adds no references, because only the reclaimer
// removes segments.
//
// Normally the result is all segments. But while an already evicted segment still has readers, the result is only the
// segments without readers. Evicting a segment with readers frees no space yet, so without this rule slow readers could
// make the store evict everything.
func (t *segments) idle() []*segment {
	all := t.sorted()
	if !t.hasUnlinked() {
		return all
	}
	return slices.DeleteFunc(all, func(seg *segment) bool { return seg.refs.Load() > 1 })
}

// hasUnlinked reports whether readers still have a segment open that was removed from the table, so that its space is
// not free yet.
func (t *segments) hasUnlinked() bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	unlinked := t.held.Load()
	for _, seg := range t.inOrder {
		unlinked -= seg.bytes
	}
	return unlinked > 0
}

// hasAtLeast reports whether the function passes returns true for at least count segments.
func (t *segments) hasAtLeast(count int, passes func(*segment) bool) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for _, seg := range t.inOrder {
		if passes(seg) {
			count--
		}
		if count == 0 {
			return true
		}
	}
	return false
}

func (t *segments) count() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.byID)
}

// create creates a segment's file and preallocates it, so that a full disk is detected before any
// bytes are written.
func (t *segments) create(v *volume, id uint64) (*segment, error) {
	path := v.segmentPath(id)
	file, err := v.dir.fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return nil, fmt.Errorf("create segment: %w", err)
	}
	err = file.Preallocate(0, t.segmentBytes)
	if err != nil && !isUnsupported(err) {
		return nil, errors.Join(fmt.Errorf("preallocate segment: %w", err), file.Close(), v.dir.fs.Remove(path))
	}
	return t.track(v, id, file, t.segmentBytes), nil
}

// open opens a segment that an earlier process wrote. The segment's whole preallocated size counts against the
// capacity, because the file system may still reserve that space. open takes that size from the file, and not from the
// current Options.SegmentBytes. Otherwise, after that option was raised, a full store would seem far too large and
// evict most of its data.
func (t *segments) open(v *volume, id uint64) (*segment, error) {
	file, err := v.dir.fs.Open(v.segmentPath(id))
	if err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	bytes := max(info.Size(), min(t.segmentBytes, disksize.MinSegment))
	if on, ok := info.Sys().(*syscall.Stat_t); ok {
		bytes = max(bytes, on.Blocks*512)
	}
	seg := t.track(v, id, file, bytes)
	seg.isInherited, seg.modified = true, info.ModTime()
	seg.size.Store(min(info.Size(), 1<<32-1))
	return seg, nil
}

// track returns a segment for a file on the disk, and adds the file to the space in use.
func (t *segments) track(v *volume, id uint64, file vfs.File, bytes int64) *segment {
	t.held.Add(bytes)
	v.held.Add(bytes)
	seg := &segment{
		id: id, path: v.segmentPath(id), file: file, volume: v, bytes: bytes, closed: t.closeFile,
		marks: make([]atomic.Uint64, bytes>>t.markShift/32+1), markShift: t.markShift,
	}
	seg.untrack = sync.OnceFunc(func() {
		t.held.Add(-bytes)
		v.held.Add(-bytes)
	})
	seg.refs.Store(1)
	return seg
}

// closeFile closes the file of a segment without references, and frees its space and memory. Closing a deleted file
// writes to the disk, so with Options.Background a separate goroutine closes a deleted file. The reader that released
// the last reference then does not have to wait.
func (t *segments) closeFile(seg *segment) error {
	closeNow := func() error {
		defer seg.untrack()
		t.verifier.drop(seg, seg.verified.Load())
		return seg.file.Close()
	}
	if !seg.isDeleted.Load() || t.closing == nil {
		return closeNow()
	}
	t.closing.Go(func() {
		if err := closeNow(); err != nil {
			t.log.Warn("closing a segment failed", "segment", seg.path, "error", err)
		}
	})
	return nil
}

// unlink deletes a segment's file. The segment stays in the table and can still be read. If the deletion fails on an
// extra disk, unlink still returns nil. That is safe, because the error pauses the disk: it gets no new segments until
// extraDisks.probe has deleted the file.
func (t *segments) unlink(seg *segment) error {
	if err := seg.volume.dir.fs.Remove(seg.path); !errors.Is(err, errExtraDisk) {
		return err
	}
	return nil
}

// discardEmpty removes a segment whose first write failed. Otherwise, on a failing disk, the store would keep evicting
// cached objects to make room for empty files.
func (t *segments) discardEmpty(seg *segment) error {
	if seg.size.Load() > 0 {
		return nil
	}
	if err := t.unlink(seg); err != nil {
		return err
	}
	return t.remove(seg)
}

// deleteAll deletes the files of all segments, and removes them from the table.
func (t *segments) deleteAll() error {
	for _, seg := range t.sorted() {
		if err := t.unlink(seg); err != nil {
			return fmt.Errorf("remove segment: %w", err)
		}
		t.removeDeleted(seg)
	}
	return nil
}

// close removes all segments from the table, and keeps their files.
func (t *segments) close() error {
	var errs []error
	for _, seg := range t.sorted() {
		errs = append(errs, t.remove(seg))
	}
	if t.closing != nil {
		t.closing.Wait()
	}
	return errors.Join(errs...)
}
