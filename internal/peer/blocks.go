package peer

import (
	"time"

	"rookery/internal/object"
)

// A frame of type frameBlocks lets an owner send stored bytes without reading them: the kernel sends the bytes from its
// page cache, and the client verifies them with the CRCs from the owner's store. Each stored CRC covers a whole block,
// whereas a CRC in other frames covers only pieceBytes. The client must buffer a whole block to verify it, so a body
// that is read slowly occupies a larger buffer.

// blockBody is a body that can locate its next bytes in a file, as whole blocks of object.BlockBytes.
type blockBody interface {
	// Blocks returns where the body's next bytes are in a file, and the CRC32C (Castagnoli, little endian) of each
	// block in that span. The span begins and ends at block boundaries of the object, and is no longer than max or than
	// one chunk. Its bytes may not have been verified since they were written. The file stays open until the next call
	// of Skip, Read or Close.
	Blocks(max int64) (object.Span, []byte)
	// Skip advances the body after n bytes of the span from Blocks have been sent.
	Skip(n int64)
}

// distrustTime is how long the client stops accepting frameBlocks after it has received a corrupt block. Owners send a
// frameBlocks without verifying its bytes. For all other frames with CRCs, owners must read and verify the stored bytes
// themselves, so the owner of the corrupt block detects the damage when the object is read again.
const distrustTime = time.Minute

// acceptBlocks decides whether the owner may send the body b in frames of type frameBlocks. If it may, acceptBlocks
// counts the response in c.blockReaders.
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
