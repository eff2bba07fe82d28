package peer

import (
	"encoding/binary"
	"fmt"
	"io"

	"rookery/internal/object"
)

// This file encodes and decodes the frames of a batch, and has the server's code for responding to one. The client's
// code is in batch.go.

const (
	// maxBatch limits the requests in a batch. The responses are written together, so maxBatch also limits how long the
	// first response waits for the others.
	maxBatch = 32
	// maxHitBytes is the length of the longest body in a batch. Longer bodies are cheaper to send outside of TLS.
	maxHitBytes      = 32 << 10
	maxHitFrameBytes = lengthBytes + usualHeadBytes + maxHitBytes
	lengthBytes      = 2 // size of the length prefix before each request and before a hit's head
)

// withLength completes a length-prefixed field that begins at dst[start] and extends to the end of dst. It writes the
// number of bytes after the prefix into the prefix.
func withLength(dst []byte, start int) []byte {
	binary.LittleEndian.PutUint16(dst[start:], uint16(len(dst)-start-lengthBytes))
	return dst
}

// appendToBatch appends a request to the payload of a batch. It returns false if the request cannot be encoded or does
// not fit into the frame.
func appendToBatch(frame []byte, req *object.ReadRequest) ([]byte, bool) {
	r := request{read: req}
	longer, err := r.appendMain(append(frame, 0, 0))
	if err != nil || len(longer)-headerBytes > maxRequestBytes {
		return frame, false
	}
	return withLength(longer, len(frame)), true
}

// decodeBatch decodes the payload of a batch. The result shares no memory with b.
func decodeBatch(b []byte) (request, error) {
	var batch request
	for f := fieldsOf(b); len(f.Rest()) > 0; {
		r, err := decodeRequest(f.Next(uint64(f.u16())))
		if err != nil || r.flags != (opFlags{}) || len(batch.batch) == maxBatch {
			return request{}, fmt.Errorf("%w: batch", errFrame)
		}
		batch.batch = append(batch.batch, r.read)
	}
	return batch, nil
}

// appendHit appends the response frame for one request of a batch. The frame is empty if res is nil or too large. dst
// must have capacity for maxHitLength(res) more bytes.
func appendHit(dst []byte, res *object.Result) (_ []byte, isHit bool) {
	start := len(dst)
	empty := endFrame(beginFrame(dst, frameHit), start)
	if res == nil || res.Length > maxHitBytes {
		return empty, false
	}
	dst, err := appendHead(append(empty, 0, 0), res, true, nil)
	if err != nil || len(dst)-len(empty) > lengthBytes+usualHeadBytes {
		return empty, false
	}
	dst = withLength(dst, len(empty))
	if body := dst[len(dst):][:res.Length]; len(body) > 0 {
		if _, err := io.ReadFull(res.Body, body); err != nil {
			return empty, false
		}
	}
	return endFrame(dst[:len(dst)+int(res.Length)], start), true
}

// decodeHit decodes the payload of a non-empty frameHit, and checks that the hit matches req. The returned body is a
// slice of b.
func decodeHit(b []byte, req *object.ReadRequest) (h head, body []byte, err error) {
	f := fieldsOf(b)
	h, err = decodeHead(f.Next(uint64(f.u16())), false)
	body = f.Rest()
	if err != nil || h.err != nil || h.outcome != object.Hit || h.referral.Node != "" || !h.fits(req) ||
		h.length != int64(len(body)) {
		return head{}, nil, fmt.Errorf("%w: hit", errFrame)
	}
	return h, body, nil
}

// respondToBatch answers the requests of a batch in their order, with as few writes as the buffer allows. It returns
// false if the connection must be closed.
func (s *session) respondToBatch(batch []*object.ReadRequest) bool {
	buf := s.server.buffers.Large()
	defer s.server.buffers.Put(buf)
	out := buf[:0]
	for _, req := range batch {
		req.Asker = s.peer
		res := s.server.opts.Hit(req, maxHitBytes)
		// If this hit might not fit, first send the frames collected so far. The limit leaves room for the TLS overhead
		// in the buffer that s.send uses.
		if len(out)+maxHitLength(res) > maxDataBytes {
			if s.send(parcel{frames: out}) != nil {
				closeBody(res)
				return false
			}
			out = out[:0]
		}
		var isHit bool
		if out, isHit = appendHit(out, res); isHit {
			s.server.counters.requests.Inc()
			s.server.counters.countBytes(res.Length, frameHit)
		}
		closeBody(res)
	}
	return s.send(parcel{frames: out, beforeRead: true}) == nil
}

// maxHitLength returns how long the frame for a result can be. The result may be nil.
func maxHitLength(res *object.Result) int {
	if res == nil {
		return headerBytes
	}
	return headerBytes + lengthBytes + usualHeadBytes + int(min(res.Length, maxHitBytes))
}

func closeBody(res *object.Result) {
	if res != nil {
		res.CloseBody()
	}
}
