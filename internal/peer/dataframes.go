package peer

import (
	"io"

	"rookery/internal/object"
)

// This file chooses the frames in which an owner sends a body.

// minClearBytes is the smallest amount of data in one frame that is sent outside of TLS. For fewer bytes, encrypting
// them costs less than the additional read that the client would need.
const minClearBytes = 16 << 10

// fileBody is a body whose bytes the kernel can send directly from a file.
type fileBody interface {
	blockBody
	object.SpanReader
}

// chooseFrames decides how the bytes of a result are sent. The kernel can send bytes directly from a file only if they
// stay unencrypted. So chooseFrames uses that method only if the session allows unencrypted bodies, whatever the
// request asks for.
func (w *reply) chooseFrames(a *object.Result, r *request) {
	s := w.session
	w.pos = a.Offset
	w.unchecked = s.unchecked && r.uncheckedAbove > 0 && sizeOf(&a.Info, r.read) > r.uncheckedAbove
	if s.clear && (r.blocks || w.unchecked) && s.link.Socket != nil {
		w.file, _ = a.Body.(fileBody)
	}
}

// sizeOf returns the size of the requested object. It takes the size from req.Pin, which names the version to read, or
// from info if the request names no version.
func sizeOf(info *object.Info, req *object.ReadRequest) int64 {
	if req.Pin != nil {
		return req.Pin.Size
	}
	return info.Size
}

// next appends a frame with the next bytes of the body, and returns their number. The frame carries either a range of a
// file or the bytes from a single call of body.Read. next does not wait until the frame is full, so that the owner
// sends bytes as soon as it has them.
func (w *reply) next(body io.Reader, left int64) (int64, error) {
	w.begin()
	if w.file != nil {
		if w.appendSpan(left); w.span.Length > 0 {
			w.session.server.counters.countBytes(w.span.Length, w.spanFrame())
			return w.span.Length, nil
		}
		if !w.unchecked || w.pos%object.BlockBytes != 0 {
			left = min(left, object.BlockBytes-w.pos%object.BlockBytes)
		}
	}
	isMemoryShort := cap(w.out) == smallBufferBytes
	if left < minClearBytes || isMemoryShort {
		return w.appendChecked(body, left)
	}
	switch {
	case w.unchecked:
		return w.appendBulk(body, left, frameUnchecked, 0)
	case w.session.sealer != nil:
		return w.appendBulk(body, left, frameSealed, frameTags)
	}
	return w.appendChecked(body, left)
}

func (w *reply) spanFrame() frameType {
	if w.unchecked {
		return frameUnchecked
	}
	return frameBlocks
}

// appendSpan checks whether the kernel can send the next bytes directly from their file. If so, it appends the frame's
// header and any CRCs to w.out, and stores the range of the file in w.span.
func (w *reply) appendSpan(left int64) {
	if !w.unchecked {
		if at, sums := w.file.Blocks(left); at.Length >= minClearBytes {
			w.out, w.span = appendBlocks(w.out, sums, at.Length), at
		}
	} else if at := w.file.Span(min(left, object.ChunkBytes)); at.Length >= minClearBytes {
		w.out, w.span = appendHeader(w.out, frameUnchecked, at.Length), at
	}
}

// appendBulk appends a frame without CRCs, whose bytes are sent outside of TLS. tags is the number of bytes to reserve
// for authentication tags before the data.
func (w *reply) appendBulk(body io.Reader, left int64, t frameType, tags int) (int64, error) {
	if left > maxDataBytes && w.session.link.Socket != nil {
		w.out = enlarge(w.session.server.buffers, w.out)
	}
	// If w.out is not a bulk buffer, read at most one block. Filling the rest of the buffer would read only a part of
	// the next block, and the store reads whole blocks more cheaply than parts.
	if cap(w.out) < bulkBufferBytes {
		left = min(left, maxDataBytes)
	}
	start := len(w.out)
	at := start + headerBytes + tags
	n, err := w.readAt(body, at, min(left, maxBulkBytes))
	if err != nil {
		return 0, err
	}
	w.clearFrom, w.clearTo = at, len(w.out)
	appendHeader(w.out[:start], t, int64(tags)+n)
	w.session.server.counters.countBytes(n, t)
	return n, nil
}

// appendChecked appends a frame with CRCs.
func (w *reply) appendChecked(body io.Reader, left int64) (int64, error) {
	start := len(w.out)
	at := start + headerBytes + sumsBytes
	n, err := w.readAt(body, at, min(left, maxDataBytes))
	if err != nil {
		return 0, err
	}
	t := frameData
	if w.session.clear && n >= minClearBytes {
		t, w.clearFrom, w.clearTo = frameClear, at, len(w.out)
	}
	sealData(w.out, start, t)
	w.session.server.counters.countBytes(n, t)
	return n, nil
}

// readAt reads bytes of the body into w.out at index at, and extends w.out to include them. The argument most limits
// their number. readAt leaves room for an end frame.
func (w *reply) readAt(body io.Reader, at int, most int64) (int64, error) {
	room := min(cap(w.out)-at-maxEndBytes, int(most))
	n, err := io.ReadAtLeast(body, w.out[at:at+room], 1)
	if err != nil {
		return 0, noEOF(err)
	}
	w.out = w.out[:at+n]
	return int64(n), nil
}
