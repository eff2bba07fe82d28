package peer

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/fips140"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
)

// Sealed frames carry encrypted bytes on the TLS connection, but outside of TLS records. They are faster than TLS
// records, because crypto/tls copies each byte twice on each side, and reads one record at a time. Sealed bytes are
// encrypted and decrypted in place, and a whole frame is written and read at once. docs/dev/formats.md describes the
// construction.

const (
	tagBytes = 16
	// frameTags is the space at the start of a sealed frame's payload that holds the authentication tags, one for each
	// piece of pieceBytes.
	frameTags = tagBytes * maxBulkBytes / pieceBytes
	// piecesPerKey limits each key to encrypting 4 GiB. TLS 1.3 allows 90 times as much (RFC 8446 §5.5).
	piecesPerKey = 1 << 18

	sealLabel = "EXPORTER-rookery-sealed-frames"
	// toClient is the first byte of the context value that is passed to TLS's ExportKeyingMaterial. It marks a key as
	// one for the direction from server to client. The opposite direction has no constant, because only servers send
	// sealed frames.
	toClient = 1
)

var errTag = errors.New("sealed frame has a wrong tag")

// canSeal reports whether this process may send and receive sealed frames, which use AES-GCM with nonces that this
// package chooses. FIPS mode forbids such nonces, so in that mode all bytes stay in TLS.
func canSeal() bool { return !fips140.Enabled() }

// sealer encrypts or decrypts the sealed pieces of one connection, in order. Only one goroutine at a time may use it.
type sealer struct {
	export func(label string, context []byte, length int) ([]byte, error)
	pieces uint64 // number of pieces so far, which is the nonce of the next piece
	aead   cipher.AEAD
	nonce  [12]byte
	// header and tags hold the header and the authentication tags of the frame that is being read.
	header [headerBytes]byte
	tags   [frameTags]byte
}

// newSealer returns the sealer of a connection whose handshake is complete.
func newSealer(secure *tls.Conn) *sealer {
	state := secure.ConnectionState()
	return &sealer{export: state.ExportKeyingMaterial}
}

// next sets the key and the nonce for the next piece.
func (s *sealer) next() error {
	if s.aead == nil || s.pieces%piecesPerKey == 0 {
		key, err := s.export(sealLabel, binary.BigEndian.AppendUint64([]byte{toClient}, s.pieces/piecesPerKey), 16)
		if err != nil {
			return fmt.Errorf("export a key: %w", err)
		}
		block, err := aes.NewCipher(key)
		if err != nil {
			return err
		}
		if s.aead, err = cipher.NewGCM(block); err != nil {
			return err
		}
	}
	binary.BigEndian.PutUint64(s.nonce[4:], s.pieces)
	s.pieces++
	return nil
}

// seal encrypts the bytes of a sealed frame in place, and fills in its tags. The frame's header must already be filled
// in, and the slice must have tagBytes of spare capacity after the frame's end.
func (s *sealer) seal(frame []byte) error {
	header, tags, data := frame[:headerBytes], frame[headerBytes:][:frameTags], frame[headerBytes+frameTags:]
	clear(tags)
	for ; len(data) > 0; tags = tags[tagBytes:] {
		if err := s.next(); err != nil {
			return err
		}
		n := min(len(data), pieceBytes)
		after := (*[tagBytes]byte)(data[n : n+tagBytes]) // Seal overwrites these bytes with the tag, so save them
		saved := *after
		s.aead.Seal(data[:0], s.nonce[:], data[:n], header)
		copy(tags, after[:])
		*after, data = saved, data[n:]
	}
	return nil
}

// open verifies and decrypts whole pieces in place. first is the index of the first of these pieces within its frame.
// spare must be large enough for a piece and its tag.
func (s *sealer) open(data []byte, first int, spare []byte) (err error) {
	for tags := s.tags[first*tagBytes:]; len(data) > 0; tags = tags[tagBytes:] {
		if err := s.next(); err != nil {
			return err
		}
		n := min(len(data), pieceBytes)
		if len(data) < n+tagBytes {
			withTag := append(append(spare[:0], data[:n]...), tags[:tagBytes]...)
			_, err = s.aead.Open(data[:0], s.nonce[:], withTag, s.header[:])
		} else {
			after := (*[tagBytes]byte)(data[n:]) // Open needs the tag here, so put it in temporarily
			saved := *after
			copy(after[:], tags)
			_, err = s.aead.Open(data[:0], s.nonce[:], data[:n+tagBytes], s.header[:])
			*after = saved
		}
		if err != nil {
			return errTag
		}
		data = data[n:]
	}
	return nil
}
