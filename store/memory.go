package store

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/maypok86/otter/v2"

	"rookery/internal/object"
)

// errNoMemory is returned when the hot set refuses a record of a memory-only key.
var errNoMemory = fmt.Errorf("%w: the bucket has no disk, and the record is not kept in memory", ErrFull)

// runOverhead is an estimate of a memoryRun's memory apart from its bytes.
const runOverhead = 96

// memoryRecords holds the info, chunks and block runs of a key whose bucket may not use the disk (a memory-only key).
// These records are part of the key's entry in the hot set, so they count against the hot set's limit and are evicted
// with the entry. The records must not change once the entry is in the hot set.
type memoryRecords struct {
	info *object.Info // nil if no info is stored
	// runs holds the chunks and block runs of one version of the object. The fields version and size describe that
	// version.
	runs    []memoryRun
	version object.Version
	size    int64
}

// memoryRun is a chunk or block run in memory.
type memoryRun struct {
	number     uint32 // the chunk number, as in header.chunk
	purgeIndex object.PurgeIndex
	data       []byte
	isShared   bool // true if data points into the HotObject's buffer
}

// entry returns the key's entry, or nil if there is none. Unlike the method get, it also returns a hidden entry, which
// holds only stored records (see HotObject.isHidden). The call does not count as a read.
func (h *hotSet) entry(key object.Key) *HotObject {
	if h.cache == nil {
		return nil
	}
	if e, ok := h.cache.GetEntryQuietly(key.Hash()); ok && e.Value.key == key {
		return e.Value
	}
	return nil
}

// change copies the entry of a memory-only key, calls edit on the copy, and stores the copy in place of the entry. edit
// may be called twice, and must not call the store. If edit returns an error, the old entry stays. If the copy does not
// fit, the entry is dropped.
func (h *hotSet) change(key object.Key, edit func(next *HotObject) error) (err error) {
	if h.cache == nil {
		return errNoMemory
	}
	for range 2 {
		fits := true
		h.cache.Compute(key.Hash(), func(old *HotObject, found bool) (*HotObject, otter.ComputeOp) {
			if !found || old.key != key {
				old = &HotObject{key: key, isHidden: true}
			}
			next := old.clone()
			if err = edit(next); err != nil {
				return nil, otter.CancelOp
			}
			if next.weigh(); next.isHidden && next.records.info == nil && len(next.records.runs) == 0 {
				return nil, otter.InvalidateOp
			}
			if fits = h.takeOver(old, next); !fits {
				return nil, otter.CancelOp
			}
			return next, otter.WriteOp
		})
		if fits {
			return err
		}
		// Finish otter's pending evictions, whose bytes are still counted in h.used, so that a second attempt may fit.
		h.cache.CleanUp()
	}
	h.counts.hotRefused.Inc()
	h.cache.Invalidate(key.Hash())
	return errNoMemory
}

// takeOver updates hotSet.used before the entry next replaces the entry old. The bytes that were counted for old now
// count for next, and takeOver reserves any additional bytes that next needs. It returns false if the hot set has no
// room for the additional bytes. The caller holds otter's lock for the key, and replaces old afterwards.
func (h *hotSet) takeOver(old, next *HotObject) bool {
	more := next.counted - old.counted
	if next.large != old.large {
		more += next.large.size()
	}
	if !h.reserve(more) {
		return false
	}
	old.counted = 0
	next.large.retain()
	return true
}

func (o *HotObject) clone() *HotObject {
	next := &HotObject{
		Info: o.Info, Body: o.Body, key: o.key, isHidden: o.isHidden, buffer: o.buffer, large: o.large,
		records: new(memoryRecords),
	}
	if o.records != nil {
		*next.records = *o.records
		next.records.runs = slices.Clone(o.records.runs)
	}
	return next
}

// weigh computes how much memory (weight) the entry of a memory-only key uses. It first drops the entry's buffer if
// neither the body nor a chunk uses the buffer.
func (o *HotObject) weigh() {
	r := o.records
	if o.Body == nil && !slices.ContainsFunc(r.runs, func(run memoryRun) bool { return run.isShared }) {
		o.buffer, o.large = nil, nil
	}
	o.weight = hotWeight(o.key, &o.Info, cap(o.buffer))
	if r.info != nil {
		o.weight += hotWeight(object.Key{}, r.info, 0)
	}
	for _, run := range r.runs {
		if o.weight += runOverhead; !run.isShared {
			o.weight += int64(cap(run.data))
		}
	}
	o.counted = o.weight - o.large.size()
}

// show copies the info and the body of the object shown into o, the entry of a memory-only key. From then on Store.Hot
// returns the entry. If a stored chunk or block run has the same bytes as a part of the body, show makes it point into
// the body, so that the bytes are in memory only once.
func (o *HotObject) show(shown *HotObject) {
	o.Info, o.Body, o.isHidden = shown.Info, shown.Body, false
	if o.Body == nil {
		return
	}
	o.buffer, o.large = shown.Body, shown.large
	r := o.records
	kept := r.runs[:0]
	for _, run := range r.runs {
		from := offsetOf(run.number)
		switch {
		case r.size == o.Info.Size && bytes.HasPrefix(o.Body[from:], run.data):
			run.data, run.isShared = o.Body[from:][:len(run.data)], true
		case run.isShared:
			// The run points into the old buffer. Drop the run, so that the old buffer can be freed.
			continue
		}
		kept = append(kept, run)
	}
	clear(r.runs[len(kept):])
	r.runs = kept
}

// putBytes stores a chunk or block run of a memory-only key. It drops the chunks and block runs of any other version.
func (h *hotSet) putBytes(key object.Key, described *header, data []byte) error {
	if !h.fits(key, described.size) {
		return errNoMemory
	}
	if described.size > HotMax && !h.hasRoom(int64(len(data))) {
		// Give each chunk its own hash for the admission filter. The filter admits a hash that it has rejected before,
		// so with one hash per object, rejecting the first chunk would admit all later chunks.
		part := key.Hash()
		binary.LittleEndian.PutUint32(part[:], binary.LittleEndian.Uint32(part[:])+described.chunk+1)
		if !h.admission.admits(part, int64(len(data)), h.max) {
			return errNoMemory
		}
	}
	run := memoryRun{number: described.chunk, purgeIndex: described.purgeIndex, data: bytes.Clone(data)}
	err := h.change(key, func(o *HotObject) error {
		r := o.records
		if r.version != described.version || r.size != described.size {
			r.runs, r.version, r.size = nil, described.version, described.size
		}
		r.runs = append(slices.DeleteFunc(r.runs, run.replaces), run)
		return nil
	})
	// Report a failure if otter has already evicted the new entry in favour of more popular objects.
	if err == nil && h.entry(key) == nil {
		return errNoMemory
	}
	return err
}

// replaces reports whether the run r makes the run other redundant. That is so if both have the same chunk number, or
// if r is the whole chunk of which other is a part.
func (r *memoryRun) replaces(other memoryRun) bool {
	return r.number == other.number || int64(r.number) == object.ChunkOf(offsetOf(other.number))
}

// findRun returns a chunk or block run of a memory-only key, and the key's entry. Both are nil if the run is not
// stored.
func (h *hotSet) findRun(key object.Key, v object.Version, number uint32) (*memoryRun, *HotObject) {
	o := h.entry(key)
	if o == nil || o.records == nil || o.records.version != v {
		return nil, nil
	}
	for i := range o.records.runs {
		if run := &o.records.runs[i]; run.number == number {
			return run, o
		}
	}
	return nil, nil
}

// open opens a chunk or block run of a memory-only key.
func (h *hotSet) open(key object.Key, v object.Version, number uint32) (*Chunk, error) {
	run, o := h.findRun(key, v, number)
	if run == nil {
		return nil, ErrMiss
	}
	c := &Chunk{
		head:   &head{at: location{payload: uint32(len(run.data))}, purgeIndex: run.purgeIndex, size: o.records.size},
		memory: run,
	}
	if run.isShared {
		c.lender = o.Lend()
	}
	return c, nil
}
