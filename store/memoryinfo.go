package store

import "rookery/internal/object"

// info returns the info of a memory-only key.
func (h *hotSet) info(key object.Key) (object.Info, bool) {
	if o := h.entry(key); o != nil && o.records != nil && o.records.info != nil {
		return *o.records.info, true
	}
	return object.Info{}, false
}

// putInfo stores a copy of the info of a memory-only key.
func (h *hotSet) putInfo(key object.Key, info object.Info) error {
	if !h.fits(key, 0) {
		return errNoMemory
	}
	return h.change(key, func(o *HotObject) error {
		o.records.info = &info
		return nil
	})
}

// changeInfo updates the info of a memory-only key. It calls change with an infoEntry built from the info, as if the
// info were on the disk. It returns ErrMiss if no info of version v is stored.
func (h *hotSet) changeInfo(key object.Key, v object.Version, change func(*infoEntry) bool) error {
	return h.change(key, func(o *HotObject) error {
		if o.records.info == nil || o.records.info.Version != v {
			return ErrMiss
		}
		info := *o.records.info
		e := infoEntry{version: v, validated: info.Validated, purgeIndex: info.PurgeIndex}
		change(&e)
		info.Validated, info.PurgeIndex, o.records.info = e.validated, e.purgeIndex, &info
		return nil
	})
}

// dropInfo deletes the info of a memory-only key if it is of version v. It keeps the version's chunks and block runs,
// which readers may still need.
func (h *hotSet) dropInfo(key object.Key, v object.Version) {
	// Ignore the error: after any error, no info of version v is stored either.
	_ = h.change(key, func(o *HotObject) error {
		if o.records.info == nil || !isVersion(o.records.info.Version, v) {
			return ErrMiss
		}
		o.records.info = nil
		return nil
	})
}

// list returns the records of a key. The chunks and block runs come before the info, so that a node that receives the
// records in this order has the object's bytes before it has the info.
func (r *memoryRecords) list(key object.Key) (all []Record) {
	for _, run := range r.runs {
		one := Record{Key: key, Version: r.version, Size: r.size, PurgeIndex: run.purgeIndex, Read: true}
		one.setBytes(run.number, len(run.data))
		all = append(all, one)
	}
	if info := r.info; info != nil {
		all = append(all,
			Record{
				Key: key, Version: info.Version, Size: info.Size, Chunk: InfoRecord,
				PurgeIndex: info.PurgeIndex, Read: true,
			})
	}
	return all
}
