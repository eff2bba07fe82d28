package store

import (
	"cmp"
	"sync"

	"rookery/internal/object"
)

// Hit holds an object's info and some or all of its bytes, which were read from the disk and verified. A copy of Info
// stays valid after Release.
type Hit struct {
	Info       object.Info       // the same info that Store.Info returns
	PurgeIndex object.PurgeIndex // the purge index that the bytes were stored with
	Offset     int64             // the offset of Body in the object
	Body       []byte
	// File is the open chunk. It is set instead of Body if ReadSmall or ReadShortRange found that the kernel may send
	// the bytes directly from the segment's file. Release closes the chunk.
	File *Chunk

	length int64 // the length of a short range; 0 for a small object
	buffer []byte
}

// hitClassBytes is the granularity of a Hit's buffer: buffer sizes are multiples of this many bytes.
const hitClassBytes = 16 << 10

// hits holds one pool of *Hit values for each buffer size.
var hits [(nearBytes+maxHeaderBytes+HotMax)/hitClassBytes + 1]sync.Pool

// newHit returns a Hit with a buffer of at least n bytes.
func newHit(n int64) *Hit {
	class := (n - 1) / hitClassBytes
	if o, ok := hits[class].Get().(*Hit); ok {
		return o
	}
	return &Hit{buffer: make([]byte, (class+1)*hitClassBytes)}
}

// Load reads and verifies the bytes of File into Body, and closes File. Every error is ErrMiss.
func (o *Hit) Load() error {
	body := o.buffer[:cmp.Or(o.length, int64(o.File.Len()))]
	_, err := o.File.ReadAt(body, o.Offset%object.ChunkBytes)
	if o.closeFile(); err == nil {
		o.Body = body
	}
	return err
}

func (o *Hit) closeFile() {
	if o.File != nil {
		o.File.reader.segments.release(o.File.seg)
		o.File = nil
	}
}

// Release lets the store reuse the hit's memory. Call it exactly once.
func (o *Hit) Release() {
	o.closeFile()
	*o = Hit{buffer: o.buffer}
	hits[len(o.buffer)/hitClassBytes-1].Put(o)
}
