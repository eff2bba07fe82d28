package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/cockroachdb/pebble/v2"
)

var (
	// ErrDiskLost means that the data of a Durable is lost, because the store had to create a new
	// database.
	ErrDiskLost = errors.New("the store's durable data is lost")
	errClosed   = errors.New("store is closed")
)

// Durable is a namespace of keys in the store's database, for data that must survive a restart, above all the council's
// log. It is the only part of the store that is a source of truth, and so it differs from the rest of the store:
//
//   - When Write returns no error, its data is on the disk, whatever fails later. A batch is stored
//     completely or not at all. The write-ahead log is shared with the index, so one sync serves
//     all waiting writes.
//   - Lost data is reported. If the database is corrupt, the store starts empty with another
//     DiskID, and every call on a Durable with the old id returns ErrDiskLost. So no caller
//     mistakes an empty log for its own, or appends to it.
//   - ErrFull means that the disk failed, and that a write may or may not have been stored. Repeat
//     the write after Wait, which blocks while the disk fails. The store reopens its database after
//     a failed read too, because the database's memory may no longer match the disk.
//
// The data counts against the store's capacity, and segments are evicted to make room for it. The
// data itself is never evicted, so it must be small compared with the capacity.
//
// A Durable is safe for concurrent use. Callers may modify the keys and values that it returns, and may reuse the
// slices that they pass to it.
type Durable struct {
	db        *database
	space     *space
	reclaimer *reclaimer
	closed    <-chan struct{} // closed when the store is closed
	now       func() time.Time
	durations *metrics.PrometheusHistogram // how long writes take

	prefix []byte
	id     [16]byte
	lost   <-chan struct{}
}

// pageEntries and pageBytes limit how much Scan reads at once, because the database cannot be closed during a read.
const (
	pageEntries = 256
	pageBytes   = 1 << 20
)

// Durable returns the namespace with the given name. It waits until the database is open, or until ctx ends. No
// namespace's name may be a prefix of another's.
func (s *Store) Durable(ctx context.Context, name string) (*Durable, error) {
	d := &Durable{
		db: s.db, space: s.space, reclaimer: s.reclaimer, closed: s.maintenance.stop,
		now: s.opt.Now, durations: s.counts.durable,
		prefix: append(append([]byte{durablePrefix}, name...), 0),
	}
	for {
		var opened <-chan struct{}
		if d.id, d.lost, opened = s.db.disk.now(); d.id != ([16]byte{}) {
			return d, nil
		}
		if err := d.await(ctx, opened); err != nil {
			return nil, fmt.Errorf("store: %s: %w", name, err)
		}
	}
}

// DiskID returns the random id of the store's database. The id changes when the database is lost.
// It is zero until the database has been opened for the first time, which a failing disk can delay.
func (s *Store) DiskID() [16]byte {
	id, _, _ := s.db.disk.now()
	return id
}

// DiskID returns the id of the database that contains the namespace.
func (d *Durable) DiskID() [16]byte { return d.id }

// Lost returns a channel that is closed when the namespace's data is lost (see ErrDiskLost).
func (d *Durable) Lost() <-chan struct{} { return d.lost }

// Get returns the value of key, or nil if the key does not exist. An empty value is not nil.
func (d *Durable) Get(key []byte) ([]byte, error) {
	ix, err := d.index()
	if err != nil {
		return nil, err
	}
	value, err := ix.get([]byte{}, d.key(key))
	// After a failure of the index, discard the value, because it may exist only in Pebble's memory and not on the
	// disk.
	if failed := ix.failed(); failed != nil {
		err = failed
	}
	if errors.Is(err, errAbsent) {
		return nil, nil
	}
	if err != nil {
		return nil, d.failed(ix, err)
	}
	return value, nil
}

// Scan passes the keys in [from, to) and their values to the callback, in ascending order, until the callback returns
// false. Writes may continue during a scan, so the scan is not a snapshot: each value is the one that was stored when
// the scan reached its key.
func (d *Durable) Scan(from, to []byte, each func(key, value []byte) bool) error {
	for {
		entries, more, err := d.page(from, to)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if !each(e.key, e.value) {
				return nil
			}
		}
		if !more {
			return nil
		}
		// Continue with the smallest possible key after the last key of this page.
		from = slices.Concat(entries[len(entries)-1].key, []byte{0})
	}
}

// page returns copies of the first entries in the key range [from, to), and reports whether the range may have more
// entries.
func (d *Durable) page(from, to []byte) (entries []indexEntry, more bool, err error) {
	ix, err := d.index()
	if err != nil {
		return nil, false, err
	}
	err = ix.use(func(db engine) error {
		it, err := db.newIterator(d.key(from), d.key(to))
		if err != nil {
			return err
		}
		size := 0
		for more = it.First(); more && len(entries) < pageEntries && size < pageBytes; more = it.Next() {
			entries = append(entries, indexEntry{bytes.Clone(it.Key()[len(d.prefix):]), bytes.Clone(it.Value())})
			size += len(it.Key()) + len(it.Value())
		}
		return it.Close()
	})
	if err != nil {
		return nil, false, d.failed(ix, err)
	}
	return entries, more, nil
}

// Write first deletes the key ranges in drop, each given as {from, to} with to excluded. Then it stores the pairs in
// set, each given as {key, value}. Write makes all of these changes or none. If Write returns nil, the changes are on
// the disk.
func (d *Durable) Write(drop, set [][2][]byte) error {
	ix, err := d.index()
	if err != nil {
		return err
	}
	if err := d.makeRoom(set); err != nil {
		return err
	}
	began := d.now()
	err = ix.write(func(b batch) error {
		for _, r := range drop {
			if err := d.delete(b, r[0], r[1]); err != nil {
				return err
			}
		}
		for _, e := range set {
			if err := b.Set(d.key(e[0]), e[1], nil); err != nil {
				return err
			}
		}
		return nil
	}, pebble.Sync)
	if err != nil {
		return d.failed(ix, err)
	}
	d.durations.Update(d.now().Sub(began).Seconds())
	return nil
}

// delete deletes the keys in [from, to). If the range holds only one possible key, it uses a point deletion, because
// recent range deletions slow down every read of the database.
func (d *Durable) delete(b batch, from, to []byte) error {
	if rest, ok := bytes.CutPrefix(to, from); ok && string(rest) == "\x00" {
		return b.Delete(d.key(from), nil)
	}
	if bytes.Compare(from, to) >= 0 {
		return nil
	}
	return b.DeleteRange(d.key(from), d.key(to), nil)
}

// makeRoom evicts segments until the new data fits into the capacity. The data counts twice,
// because Pebble writes it first to its log and later to the table that replaces the log.
func (d *Durable) makeRoom(set [][2][]byte) error {
	var size int64
	for _, e := range set {
		size += int64(len(d.prefix) + len(e[0]) + len(e[1]))
	}
	for !d.space.fits(2 * size) {
		if !d.reclaimer.reclaimAny() {
			return fmt.Errorf("%w: %w", ErrFull, errNoRoom)
		}
	}
	return nil
}

// Wait blocks until the disk works, and then returns nil. It returns ErrDiskLost if the data is lost, ctx's error if
// ctx ends, and another error if the store is closed.
func (d *Durable) Wait(ctx context.Context) error {
	for {
		_, _, opened := d.db.disk.now()
		if _, err := d.index(); !errors.Is(err, ErrFull) {
			return err
		}
		if err := d.await(ctx, opened); err != nil {
			return err
		}
	}
}

// await waits until opened is closed. It returns an error if ctx ends or the store is closed first.
func (d *Durable) await(ctx context.Context, opened <-chan struct{}) error {
	select {
	case <-opened:
		return nil
	case <-d.closed:
		return errClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// index returns the store's database. The error is ErrFull if the database is unusable at present, and ErrDiskLost if
// the database that contained the namespace was replaced.
func (d *Durable) index() (*index, error) {
	select {
	case <-d.lost:
		return nil, ErrDiskLost
	default:
	}
	ix := d.db.usable()
	if ix == nil {
		return nil, fmt.Errorf("%w: %w", ErrFull, errIndexClosed)
	}
	if ix.disk != d.id {
		return nil, ErrDiskLost
	}
	return ix, nil
}

// failed wraps a database error in ErrFull. It also marks the index as failed, so that the store
// reopens it.
func (d *Durable) failed(ix *index, err error) error {
	if !errors.Is(err, errIndexClosed) {
		ix.fail(err, false)
	}
	return fmt.Errorf("%w: %w", ErrFull, err)
}

func (d *Durable) key(key []byte) []byte { return slices.Concat(d.prefix, key) }
