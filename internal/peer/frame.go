package peer

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"rookery/internal/object"
)

// Protocol is this node's protocol version, and MinProtocol the oldest that it supports. A
// release that raises Protocol to N keeps MinProtocol at N-1, so that a cluster can be upgraded
// node by node. Version 1 had one CRC per data frame and was never released.
const (
	Protocol    = 2
	MinProtocol = 2
)

// frameType is the type of a frame. The numbers of hello and welcome must stay the same
// in every protocol version.
type frameType uint8

const (
	frameHello   frameType = 1
	frameWelcome frameType = 2
	frameRequest frameType = 3
	frameHead    frameType = 4
	frameData    frameType = 5
	frameEnd     frameType = 6
	frameWait    frameType = 7 // keep-alive, sent while the owner waits, for example for S3
	frameClear   frameType = 8 // like frameData, but the data after the CRCs is outside of TLS
	frameBlocks  frameType = 9 // like frameClear, but carries whole blocks of a stored chunk
	// frameSealed carries bytes that are encrypted outside of TLS, in pieces of pieceBytes (see seal.go). The
	// authentication tags of all pieces come first, in TLS, and the encrypted pieces follow outside of TLS.
	frameSealed frameType = 10
	// frameUnchecked carries bytes of an object outside of TLS, and has no CRCs.
	frameUnchecked frameType = 11
	// frameBatch carries several requests. The response to each is a frameHit, which either has a head and the whole
	// body, or is empty.
	frameBatch frameType = 12
	frameHit   frameType = 13
)

// These constants are the sizes of a frame's parts, and the largest payload of each frame type, in bytes.
const (
	headerBytes     = 5 // four bytes for the payload's length, and one for the type
	maxDataBytes    = object.BlockBytes
	maxBulkBytes    = 256 << 10
	pieceBytes      = 16 << 10                                  // the bytes that one CRC32C or tag covers
	sumsBytes       = 4 * maxDataBytes / pieceBytes             // space for the CRCs at the start of a data frame
	blockSums       = 4 * object.ChunkBytes / object.BlockBytes // space for the CRCs at the start of a frameBlocks
	maxHelloBytes   = 2 << 10
	maxRequestBytes = 16 << 10
	maxHeadBytes    = object.MaxInfoBytes + 1<<10
	maxEndBytes     = 2 << 10
)

var (
	errFrame = errors.New("malformed frame")
	errCRC   = errors.New("data frame has a wrong CRC32C")
)

// castagnoli is the CRC32C table. The store uses the same polynomial, and amd64 and arm64 have instructions for it.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func maxPayload(t frameType) int {
	switch t {
	case frameHello, frameWelcome:
		return maxHelloBytes
	case frameRequest, frameBatch:
		return maxRequestBytes
	case frameHead:
		return maxHeadBytes
	case frameData, frameClear:
		return sumsBytes + maxDataBytes
	case frameBlocks:
		return blockSums + object.ChunkBytes
	case frameSealed:
		return frameTags + maxBulkBytes
	case frameUnchecked:
		return object.ChunkBytes
	case frameHit:
		return maxHitFrameBytes
	case frameEnd:
		return maxEndBytes
	case frameWait:
		return 0
	}
	return -1
}

// parseHeader decodes a frame's header. It checks the length against the type's maximum, so that the payload fits into
// one large buffer. Only frames that carry the bytes of an object may be longer than a large buffer.
func parseHeader(h *[headerBytes]byte) (t frameType, length int, err error) {
	n, t := binary.LittleEndian.Uint32(h[:]), frameType(h[4])
	if limit := maxPayload(t); limit < 0 || int64(n) > int64(limit) {
		return 0, 0, fmt.Errorf("%w: type %d, %d bytes", errFrame, t, n)
	}
	return t, int(n), nil
}

// beginFrame appends the header of a frame. The caller then appends the payload, and calls endFrame to fill in the
// payload's length. endFrame needs the length that dst had before beginFrame.
func beginFrame(dst []byte, t frameType) []byte { return append(dst, 0, 0, 0, 0, byte(t)) }

func endFrame(dst []byte, start int) []byte {
	binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-headerBytes))
	return dst
}

// appendHeader appends the header of a frame whose length is known.
func appendHeader(dst []byte, t frameType, length int64) []byte {
	return append(binary.LittleEndian.AppendUint32(dst, uint32(length)), byte(t))
}

// isClear reports whether the object's bytes in a frame are unencrypted.
func (t frameType) isClear() bool { return t == frameClear || t == frameBlocks || t == frameUnchecked }

// sealData fills in the header and the CRCs of the data frame that begins at dst[start]. The frame's data must already
// be in dst.
func sealData(dst []byte, start int, t frameType) {
	sums, data := dst[start+headerBytes:][:sumsBytes], dst[start+headerBytes+sumsBytes:]
	clear(sums)
	for i, piece := 0, 0; i < len(data); i, piece = i+pieceBytes, piece+1 {
		binary.LittleEndian.PutUint32(sums[4*piece:], crc32.Checksum(data[i:min(i+pieceBytes, len(data))], castagnoli))
	}
	dst[start+4] = byte(t)
	endFrame(dst, start)
}

// appendBlocks appends the header and the CRCs of a frame of blocks. The caller sends the data separately.
func appendBlocks(dst, sums []byte, length int64) []byte {
	dst = append(appendHeader(dst, frameBlocks, blockSums+length), sums...)
	return append(dst, make([]byte, blockSums-len(sums))...)
}

// mustBe returns an error if t is not want, the frame type that the protocol requires next.
func (t frameType) mustBe(want frameType) error {
	if t != want {
		return fmt.Errorf("%w: type %d instead of %d", errFrame, t, want)
	}
	return nil
}
