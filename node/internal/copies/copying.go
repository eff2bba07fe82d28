package copies

import (
	"encoding/binary"
	"errors"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/store"
)

// maxCopying limits how many objects are copied at the same time. At the limit, a further object is skipped, and can be
// copied when it is read again.
const maxCopying = 4

var errNoRoom = errors.New("the disk has no room for more copies")

// CountRead counts a read of the byte range p, which another node is sending to a reader on this node. It starts to
// copy the chunks that have become popular. p.Info comes from the key's owner, and the argument asked is when the
// request was sent to the owner.
func (c *Set) CountRead(node string, p flight.Part, asked time.Time) {
	if c.MaxBytes.Load() == 0 || p.Pin.Size <= store.HotMax || c.validity.Bucket(p.Key).Tiers.NoDisk {
		return
	}
	p.PurgeMark = c.validity.PurgeMark(p.Key, p.Info)
	var wanted []flight.Part // the ranges to copy; each lies within one chunk
	hash, hasCopy := p.Key.Hash(), false
	for at, read := p.From, p; at < p.To; at = object.ChunkEnd(at, p.To) {
		read.From, read.To = object.BlockStart(at), object.BlockEnd(object.ChunkEnd(at, p.To)-1, p.Pin.Size)
		block := blockHash(hash, p.Pin.Version, at)
		if c.popularBlocks.countLarge(block, read.To-read.From, c.diskBytes) < popularFrom {
			continue
		}
		if c.entries.IsStored(p.Key, p.Pin, read.From, read.To, p.PurgeMark) {
			hasCopy = true
		} else {
			wanted = append(wanted, read)
		}
	}
	if hasCopy && c.Info(p.Key) == nil { // the bytes are still here but the info was evicted, so keep it again
		c.setInfo(p.Key, p.Info, asked)
	}
	if all := wanted; len(all) > 0 {
		c.Copying.Start(c.Tasks, p.Key, p.Pin.Version, func() { c.copyAll(node, all, asked) })
	}
}

// blockHash returns a hash that identifies one block of a version: the block that contains the given offset. Reads are
// counted by their first block instead of by their chunk, so that a single client does not make a chunk popular by
// reading the chunk in pieces.
func blockHash(key object.Hash, v object.Version, at int64) (h object.Hash) {
	block := uint32(at / object.BlockBytes)
	for i := 0; i < len(h); i += 4 {
		lane := binary.LittleEndian.Uint32(key[i:]) ^ binary.LittleEndian.Uint32(v[i:])
		binary.LittleEndian.PutUint32(h[i:], lane+block*uint32(2*i+1))
	}
	return h
}

// copyAll copies chunks from the given node: for each of the popular reads, the whole chunk that contains the read. If
// that node has only part of a chunk, copyAll copies just the blocks that were read. It stops at the first error.
func (c *Set) copyAll(node string, reads []flight.Part, asked time.Time) {
	for _, read := range reads {
		chunk := read
		chunk.From, chunk.To = read.From-read.From%object.ChunkBytes, object.ChunkEnd(read.From, read.Pin.Size)
		err := c.copyBlocks(node, &chunk)
		if errors.Is(err, object.ErrNotHeld) && read != chunk {
			err = c.copyBlocks(node, &read)
		}
		if err != nil {
			c.Log.Debug("cannot copy a chunk from its owner",
				"key", read.Key.String(), "chunk", object.ChunkOf(read.From), "from", node, "err", err)
			return
		}
		c.setInfo(read.Key, read.Info, asked)
	}
}

// copyBlocks copies blocks of one chunk from the given node. The request carries p.PurgeMark, the log position of the
// newest known purge of the object. The blocks are stored with that position as their purge index, so every later purge
// of the object also invalidates the copy.
func (c *Set) copyBlocks(node string, p *flight.Part) error {
	if !c.hasRoom(p, p.To-p.From) {
		return errNoRoom
	}
	err := c.remote.CopyBlocks(c.Tasks.Context, node, p, p.PurgeMark)
	if err == nil {
		c.disk.add(c.Store.Stats(), p.To-p.From)
	}
	return err
}

// hasRoom reports whether the disk has room to store the given number of further bytes as a copy of p's object.
func (c *Set) hasRoom(p *flight.Part, bytes int64) bool {
	return c.Store.Accepts(p.Key, p.Pin.Size) &&
		(c.Rings.OwnsNothing || c.disk.used(c.Store.Stats())+bytes <= c.MaxBytes.Load())
}

// diskParts is the number of equal parts into which diskShare divides the disk's capacity. diskShare counts copied
// bytes separately for each part, so that it can stop counting the bytes that have been overwritten.
const diskParts = 64

// diskShare estimates how much disk space copies use. The store evicts the oldest bytes first, so a copy is assumed to
// be on the disk until one capacity's worth of bytes has been written after it. Copies from before the node's start are
// not counted. Safe for concurrent use.
type diskShare struct {
	mu    sync.Mutex
	parts [diskParts]diskPart
}

// diskPart counts the bytes of copies within one period of disk writes. A period lasts until 1/diskParts of the disk's
// capacity has been written. The field number identifies the period.
type diskPart struct{ number, bytes int64 }

// currentPart returns the number of the current period of disk writes (see diskPart).
func currentPart(s store.Stats) int64 {
	return int64(s.WrittenBytes+s.ReinsertedBytes) / max(1, s.Capacity/diskParts)
}

// used returns how many bytes of copies are on the disk.
func (d *diskShare) used(s store.Stats) (bytes int64) {
	now := currentPart(s)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, p := range d.parts {
		if p.number > now-diskParts {
			bytes += p.bytes
		}
	}
	return bytes
}

// add counts bytes that were copied.
func (d *diskShare) add(s store.Stats, bytes int64) {
	now := currentPart(s)
	d.mu.Lock()
	defer d.mu.Unlock()
	p := &d.parts[now%diskParts]
	if p.number != now {
		*p = diskPart{number: now}
	}
	p.bytes += bytes
}
