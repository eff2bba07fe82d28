package peer

import (
	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/lib/bufferpool"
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

// newBuffers returns the pool of frame buffers. Large buffers hold any frame. A connection holds a buffer only while it
// is using the buffer.
func newBuffers(maxBytes int64, role string, set *metrics.Set) *bufferpool.Pool {
	b := bufferpool.New(smallBufferBytes, bufferBytes, bulkBufferBytes, maxBytes)
	set.NewGauge(`rookery_buffer_bytes{for="peer_`+role+`"}`, func() float64 { return float64(b.Used.Load()) })
	return b
}

// isShortOfBuffers reports whether another large buffer would raise the memory in use above the client's limit.
func (c *Client) isShortOfBuffers() bool {
	return c.opts.BufferBytes > 0 && c.buffers.Used.Load()+bufferBytes > c.opts.BufferBytes
}

// enlarge replaces a large buffer with a bulk buffer that has the same contents, if the pool's limit allows that.
// Otherwise it returns p.
func enlarge(pool *bufferpool.Pool, p []byte) []byte {
	if cap(p) == bufferBytes {
		if bulk := pool.Bulk(); bulk != nil {
			defer pool.Put(p)
			return append(bulk[:0], p...)
		}
	}
	return p
}
