package store

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// extraDirName is the store's directory on an extra disk.
const extraDirName = "rookery-segments"

// extraDisk is one extra disk: its volume, plus the state that only the type extraDisks uses.
type extraDisk struct {
	*volume
	id           extraID // zero until the disk's segments are open
	limitedUntil time.Time
	isPaused     bool // whether the last check found the disk failing or slow (suspect)
}

// extraDisks opens and probes the disks of Options.Disks, and stops using the broken ones. The type needs no lock: only
// Open, Close and the maintenance loop call its methods, and those three never do so at the same time.
type extraDisks struct {
	all       []*extraDisk
	fs        vfs.FS // the plain file system, without the timeouts that a disk's guard adds
	db        *database
	segments  *segments
	space     *space
	writer    *writer
	reclaimer *reclaimer
	now       func() time.Time
	log       *slog.Logger
}

// open creates and locks the store's directory on each extra disk. If that fails on a disk, the store stops using the
// disk.
func (e *extraDisks) open(opt Options) {
	for i, err := range CheckDisks(opt) {
		d := &extraDisk{volume: e.space.volumes[1+i]}
		e.all = append(e.all, d)
		if err == nil {
			opt.FS, opt.Dir = guardedFS{e.fs, d.guard}, e.fs.PathJoin(d.path, extraDirName)
			d.dir, err = openDirectory(&opt)
		}
		if err != nil {
			e.giveUp(d, err)
		}
	}
}

// close unlocks the directories.
func (e *extraDisks) close() {
	for _, d := range e.all {
		if d.dir != nil {
			d.guard.close(d.dir.close)
		}
	}
}

// adopt makes the disks consistent with an index that was just opened. The caller has paused evictions
// (reclaimer.whilePaused) and ended the writer's open segments (writer.seal).
func (e *extraDisks) adopt(ix *index, openSegments func(*volume) error) error {
	covered, err := ix.extraIDs()
	if err != nil {
		return err
	}
	for _, d := range e.all {
		if d.guard.is(givenUp) || slices.Contains(covered, d.id) {
			continue
		}
		if err := e.attach(d, covered, openSegments); isOutOfFiles(err) {
			return err
		} else if err != nil {
			e.giveUp(d, err)
		}
	}
	if ids := e.ids(); !slices.Equal(ids, covered) {
		return ix.setExtraIDs(ids)
	}
	return nil
}

// attach starts using an extra disk. covered holds the ids of the disks whose records are in the index. If covered
// contains the disk's id, attach opens the disk's segments. Otherwise attach deletes the segments and gives the disk a
// new id.
func (e *extraDisks) attach(d *extraDisk, covered []extraID, openSegments func(*volume) error) error {
	d.guard.enter(starting, nil)
	d.id = extraID{}
	e.segments.removeAllOf(d.volume)
	id, err := d.dir.readID()
	if err != nil {
		return err
	}
	switch {
	case slices.Contains(e.ids(), id):
		err = errors.New("it is the same directory as another disk, or a copy of it")
	case slices.Contains(covered, id):
		err = openSegments(d.volume)
	default:
		if err = e.deleteStrays(d); err == nil {
			id, err = d.dir.renewID()
		}
	}
	if err == nil {
		d.id = id
		d.guard.enter(working, nil)
	}
	return err
}

// ids returns the ids of the disks in use.
func (e *extraDisks) ids() (ids []extraID) {
	for _, d := range e.all {
		if d.id != (extraID{}) {
			ids = append(ids, d.id)
		}
	}
	return ids
}

// deleteStrays deletes the segment files on d that are not in the table of segments.
func (e *extraDisks) deleteStrays(d *extraDisk) error {
	ids, err := d.segmentIDs()
	for _, id := range ids {
		if err == nil && !e.segments.has(id) {
			err = d.dir.fs.Remove(d.segmentPath(id))
		}
	}
	return err
}

// giveUp stops using a disk until the next start, and removes its segments from the table. The reclaimer must not run
// during the call.
func (e *extraDisks) giveUp(d *extraDisk, reason error) {
	e.log.Error("using a disk failed; the store continues without it until the next start",
		"dir", d.path, "err", reason)
	d.guard.enter(givenUp, reason)
	d.id = extraID{}
	// End the writer's open segments. seal also waits for any segment that is still being created.
	e.writer.seal()
	e.segments.removeAllOf(d.volume)
}

// check stops using the broken disks, and tests whether the disks that recently failed or were slow (the suspect ones)
// work again.
func (e *extraDisks) check() {
	for _, d := range e.all {
		at, fault := d.guard.lastFault()
		e.limit(d, fault)
		e.logPause(d, fault)
		if !d.guard.is(suspect) {
			continue
		}
		switch {
		case d.guard.isBroken():
			if err := e.reclaimer.whilePaused(func() error { return e.drop(d, fault) }); err != nil {
				e.log.Warn("removing a disk from the index failed", "dir", d.path, "err", err)
			}
		case e.now().Sub(at) >= retryAfter && e.probe(d) == nil:
			d.guard.enter(working, nil)
			if !isOutOfSpace(fault) {
				e.log.Info("a paused disk works again", "dir", d.path)
			}
		}
	}
}

// logPause logs a warning if a disk has begun to fail or to be slow since the last check.
func (e *extraDisks) logPause(d *extraDisk, fault error) {
	wasPaused := d.isPaused
	d.isPaused = d.guard.is(suspect)
	if wasPaused || !d.isPaused {
		return
	}
	if isOutOfSpace(fault) {
		e.log.Warn("a disk is full of other data; it keeps its present size for a minute", "dir", d.path, "err", fault)
	} else {
		e.log.Warn("a disk fails or is slow; it is paused until it passes a test", "dir", d.path, "err", fault)
	}
}

// drop stops using a disk that has worked so far, and removes the disk's id from the index. If the index is unusable at
// present, the method adopt removes the id when the index is reopened.
func (e *extraDisks) drop(d *extraDisk, reason error) error {
	e.giveUp(d, reason)
	if ix := e.db.usable(); ix != nil {
		return ix.setExtraIDs(e.ids())
	}
	return nil
}

// probe deletes the files that failed operations have left on a disk, and tests the disk.
func (e *extraDisks) probe(d *extraDisk) error {
	if err := e.deleteStrays(d); err != nil {
		return err
	}
	return d.guard.do(func() error {
		err := tryFile(e.fs, d.dir.probePath(), 1)
		if err != nil && !isOutOfSpace(err) {
			return fmt.Errorf("probe: %w", err)
		}
		d.guard.recordProbe()
		return nil
	})
}

// tryFile tests a disk by writing, syncing, reading and deleting a file of the given size.
func tryFile(fs vfs.FS, path string, bytes int) error {
	file, err := fs.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if _, err = file.Write(make([]byte, bytes)); err == nil {
		err = errors.Join(file.Sync(), readFull(file, []byte{0}, 0))
	}
	return errors.Join(err, file.Close(), fs.Remove(path))
}

// limitFor is how long the store stops growing on an extra disk after that disk's file system was found full.
const limitFor = time.Minute

// limit sets or lifts the temporary size limit of an extra disk. The store's data on the disk may not grow while the
// disk's file system is full, or while the index is about to outgrow the home disk (more records would need more index
// entries). While the limit applies, new segments on the disk replace old ones.
func (e *extraDisks) limit(d *extraDisk, fault error) {
	switch {
	case isOutOfSpace(fault):
		d.limit.Store(d.held.Load())
		d.limitedUntil = e.now().Add(limitFor)
	case e.space.isIndexLarge():
		if d.limit.CompareAndSwap(noLimit, d.held.Load()+e.space.segmentBytes) {
			e.log.Warn("the index needs more room; a disk stops growing", "dir", d.path)
		}
	case !e.now().Before(d.limitedUntil):
		d.limit.Store(noLimit)
	}
}
