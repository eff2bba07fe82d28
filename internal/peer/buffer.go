package peer

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"
)

const (
	// usualHeadBytes is the size limit for a head frame that is written together with the first bytes of the body. A
	// larger head is written separately.
	usualHeadBytes = 4 << 10
	// bufferBytes is large enough for any frame. A buffer of this size can also hold three frames together (a head of
	// usualHeadBytes, a full data frame and an end frame), so that a small response is sent in one write.
	bufferBytes = usualHeadBytes + headerBytes + frameTags + maxDataBytes + maxEndBytes
	// bulkBufferBytes is large enough for a head of usualHeadBytes, a frameSealed of the maximum size and an end frame.
	bulkBufferBytes = usualHeadBytes + headerBytes + frameTags + maxBulkBytes + maxEndBytes
	// smallBufferBytes is large enough for the frames of one TLS record, or for the bytes that one CRC covers
	// (pieceBytes).
	smallBufferBytes = recordBytes
)

type (
	buffer      [bufferBytes]byte
	bulkBuffer  [bulkBufferBytes]byte
	smallBuffer [smallBufferBytes]byte
)

// buffers holds the pools of frame buffers. Large buffers hold any frame. A response gets a small buffer instead if
// another large buffer would exceed the memory limit. A connection holds a buffer only while it is using the buffer.
// buffers is safe for concurrent use.
type buffers struct {
	maxBytes     int64 // memory limit above which lease returns small buffers; 0: no limit
	used         atomic.Int64
	large, small sync.Pool // pools of *buffer and of *smallBuffer
	bulk         sync.Pool // pool of *bulkBuffer
}

func newBuffers(maxBytes int64, role string, set *metrics.Set) *buffers {
	b := &buffers{maxBytes: maxBytes}
	b.large.New = func() any { return new(buffer) }
	b.bulk.New = func() any { return new(bulkBuffer) }
	b.small.New = func() any { return new(smallBuffer) }
	set.NewGauge(fmt.Sprintf(`rookery_buffer_bytes{for="peer_%s"}`, role), func() float64 {
		return float64(b.used.Load())
	})
	return b
}

// areShort reports whether taking another large buffer would raise the memory in use above limit. A limit of 0 means no
// limit.
func (b *buffers) areShort(limit int64) bool { return limit > 0 && b.used.Load()+bufferBytes > limit }

// get returns a large buffer for brief use, regardless of the memory limit. Return it with put.
func (b *buffers) get() *buffer {
	b.used.Add(bufferBytes)
	return b.large.Get().(*buffer)
}

func (b *buffers) put(buf *buffer) {
	b.used.Add(-bufferBytes)
	b.large.Put(buf)
}

// lease returns a buffer for the duration of a response. The buffer is small if a large one would exceed maxBytes.
func (b *buffers) lease() []byte {
	if used := b.used.Add(bufferBytes); b.maxBytes == 0 || used <= b.maxBytes {
		return b.large.Get().(*buffer)[:]
	}
	b.used.Add(-bufferBytes)
	return b.leaseSmall()
}

// enlarge replaces p, a large buffer from lease, with a still larger bulkBuffer that has the same contents. It returns
// p unchanged if the bulkBuffer would raise the memory in use above half of maxBytes.
func (b *buffers) enlarge(p []byte) []byte {
	if cap(p) != bufferBytes {
		return p
	}
	if used := b.used.Add(bulkBufferBytes); b.maxBytes > 0 && used > b.maxBytes/2 {
		b.used.Add(-bulkBufferBytes)
		return p
	}
	defer b.giveBack(p)
	return append(b.bulk.Get().(*bulkBuffer)[:0], p...)
}

// leaseSmall returns a small buffer.
func (b *buffers) leaseSmall() []byte {
	b.used.Add(smallBufferBytes)
	return b.small.Get().(*smallBuffer)[:]
}

// giveBack returns a leased buffer to its pool.
func (b *buffers) giveBack(p []byte) {
	p = p[:cap(p)]
	b.used.Add(-int64(len(p)))
	switch len(p) {
	case bulkBufferBytes:
		b.bulk.Put((*bulkBuffer)(p))
	case bufferBytes:
		b.large.Put((*buffer)(p))
	default:
		b.small.Put((*smallBuffer)(p))
	}
}
