package store

import (
	"crypto/rand"
	"errors"
	"math/bits"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
)

// database holds the open index, and serialises changes to its entries. The index is closed and reopened after a
// failure, so callers must not keep a pointer to the index. They call the method usable again for each operation. A
// database is safe for concurrent use.
type database struct {
	counts *counters

	index atomic.Pointer[index] // nil while no index is open
	// outage is the time of the last failure or reopening of the index, in Unix nanoseconds. It is 0 if neither has
	// happened.
	outage atomic.Int64
	disk   disk
	// stripes are the locks of the index entries. A caller holds an entry's lock (see the method stripe) while it
	// compares and changes the entry.
	stripes [64]ioLock
}

// adopt installs ix as the open index. ix must be consistent with the segments.
func (d *database) adopt(ix *index) {
	d.index.Store(ix)
	d.disk.adopt(ix.disk)
}

// close closes the open index and returns it, or returns nil if there is none.
func (d *database) close() *index {
	ix := d.index.Swap(nil)
	if ix != nil {
		ix.close()
	}
	return ix
}

// usable returns the index, or nil if it is closed or has failed.
func (d *database) usable() *index {
	ix := d.index.Load()
	if ix == nil || ix.failed() != nil {
		return nil
	}
	return ix
}

// readable returns the index, or nil if it is closed or corrupt. Unlike the method usable, it also returns an index
// that has failed. A failed index may lack the latest changes.
func (d *database) readable() *index {
	ix := d.index.Load()
	if ix == nil || ix.isCorrupt() {
		return nil
	}
	return ix
}

// failed returns the reason why the index cannot be used. It returns nil if the index is open and works.
func (d *database) failed() error {
	ix := d.index.Load()
	if ix == nil {
		return errIndexClosed
	}
	return ix.failed()
}

// bytes returns the size of Pebble's files on the disk.
func (d *database) bytes() int64 {
	if ix := d.index.Load(); ix != nil {
		return ix.used()
	}
	return 0
}

// stripe returns the lock that must be held to change the index entry.
func (d *database) stripe(entryKey []byte) *ioLock {
	return &d.stripes[int(entryKey[1])%len(d.stripes)]
}

// lockAll takes the locks of the records' index entries in ascending order, and returns a function that unlocks them.
func (d *database) lockAll(records []*newRecord) (unlock func()) {
	var needed uint64
	for _, r := range records {
		needed |= 1 << (int(r.hash[0]) % len(d.stripes))
	}
	each := func(do func(*ioLock)) {
		for left := needed; left != 0; left &= left - 1 {
			do(&d.stripes[bits.TrailingZeros64(left)])
		}
	}
	each((*ioLock).Lock)
	return func() { each((*ioLock).Unlock) }
}

// dropIf deletes an index entry if it still points to the record at loc.
func (d *database) dropIf(ix *index, entryKey []byte, loc location) error {
	mu := d.stripe(entryKey)
	mu.Lock()
	defer mu.Unlock()
	var scratch [maxEntryBytes]byte
	value, err := ix.get(scratch[:0], entryKey)
	if errors.Is(err, errAbsent) {
		return nil
	}
	if err != nil {
		return err
	}
	if now, err := parseLocation(value); err == nil && !now.same(loc) {
		return nil
	}
	return ix.drop(entryKey)
}

// disk holds the id of the most recently opened database, and signals when a database is opened or the id changes.
type disk struct {
	mu     sync.Mutex
	id     [16]byte      // zero until a database has been opened
	lost   chan struct{} // closed when the field id changes
	opened chan struct{} // closed, and then replaced, whenever a database is opened
}

func (k *disk) now() (id [16]byte, lost, opened <-chan struct{}) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.opened == nil {
		k.opened = make(chan struct{})
	}
	return k.id, k.lost, k.opened
}

// adopt records the id of a database that has been opened and is ready for use.
func (k *disk) adopt(id [16]byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.id != id {
		if k.lost != nil {
			close(k.lost)
		}
		k.id, k.lost = id, make(chan struct{})
	}
	if k.opened != nil {
		close(k.opened)
		k.opened = nil
	}
}

// identify reads the database's id, or creates one in a new database.
func (ix *index) identify() error {
	value, err := ix.get(nil, []byte(diskKey))
	if errors.Is(err, errAbsent) {
		rand.Read(ix.disk[:])
		return ix.write(func(b batch) error { return b.Set([]byte(diskKey), ix.disk[:], nil) }, pebble.Sync)
	}
	if err == nil && len(value) != len(ix.disk) {
		err = &indexFailure{err: errEntry, corrupt: true}
	}
	copy(ix.disk[:], value)
	return err
}
