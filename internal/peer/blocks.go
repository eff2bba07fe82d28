package peer

import (
	"time"

	"rookery/internal/object"
)

// A frame of type frameBlocks lets an owner send stored bytes without reading them: the kernel sends the bytes from its
// page cache, and the client verifies them with the CRCs from the owner's store. Each of those CRCs covers a whole
// block, which is more than a CRC covers in other frames. The client must buffer a block to verify it, so a slow reader
// needs a larger buffer.

// blockBody is a body that can locate its next bytes in a file, as whole blocks of object.BlockBytes.
type blockBody interface {
	// Blocks returns the position of the next bytes, at most max, and the CRC32C (Castagnoli,
	// little endian) of each block. The bytes begin and end at block boundaries of the object
	// and are no more than a chunk. They may not have been verified since they were written.
	// The file stays open until the next call of Skip, Read or Close.
	Blocks(max int64) (object.Span, []byte)
	// Skip advances the body after n bytes of the span from Blocks have been sent.
	Skip(n int64)
}

// distrustTime is how long the client refuses frames of blocks after it has received a corrupt block. During that time
// owners must read and verify the stored bytes themselves, and so detect the damage when the object is read again.
const distrustTime = time.Minute

// acceptBlocks decides whether a response may contain blocks. If so, it counts the response in blockReaders.
func (c *Client) acceptBlocks(b *body) bool {
	if b.conn.clear == nil || c.opts.Now().UnixNano() < c.blocksAgain.Load() {
		return false
	}
	n := c.blockReaders.Add(1)
	b.blocks = true
	if c.opts.BufferBytes > 0 && n*bufferBytes > c.opts.BufferBytes {
		c.refuseBlocks(b)
	}
	return b.blocks
}

// refuseBlocks undoes acceptBlocks.
func (c *Client) refuseBlocks(b *body) {
	if b.blocks {
		b.blocks = false
		c.blockReaders.Add(-1)
	}
}

// distrustBlocks stops accepting blocks for distrustTime. It is called after a block has failed verification.
func (c *Client) distrustBlocks() {
	c.blocksAgain.Store(c.opts.Now().Add(distrustTime).UnixNano())
}
