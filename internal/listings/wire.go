package listings

import (
	"encoding/binary"
	"errors"
	"time"

	"rookery/internal/object"
)

// maxMessageBytes leaves room for the largest document and the fields beside it.
const maxMessageBytes = object.MaxDocumentBytes + 64<<10

var errMalformed = errors.New("malformed message about a list")

// appendText appends a length and the bytes. Numbers are varints, and lengths and flags uvarints.
func appendText(dst []byte, text string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

func appendFlag(dst []byte, flag bool) []byte {
	if flag {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// reader decodes a message. After the first error it returns zero values.
type reader struct {
	rest []byte
	bad  bool
}

// end returns an error unless the whole message was read.
func (r *reader) end() error {
	if r.bad || len(r.rest) > 0 {
		return errMalformed
	}
	return nil
}

// upTo reads an unsigned number that must not exceed limit.
func (r *reader) upTo(limit uint64) uint64 {
	n, width := binary.Uvarint(r.rest)
	if r.bad = r.bad || width <= 0 || n > limit; r.bad {
		return 0
	}
	r.rest = r.rest[width:]
	return n
}

func (r *reader) number() int64 {
	n, width := binary.Varint(r.rest)
	if r.bad = r.bad || width <= 0; r.bad {
		return 0
	}
	r.rest = r.rest[width:]
	return n
}

func (r *reader) flag() bool { return r.upTo(1) == 1 }

// duration reads nanoseconds, which must not be negative.
func (r *reader) duration() time.Duration {
	d := time.Duration(r.number())
	r.bad = r.bad || d < 0
	return d
}

// bytes returns a part of the message.
func (r *reader) bytes() []byte {
	n := r.upTo(maxMessageBytes)
	if r.bad = r.bad || n > uint64(len(r.rest)); r.bad {
		return nil
	}
	b := r.rest[:n:n]
	r.rest = r.rest[n:]
	return b
}

// text returns a copy, so that a name in the cache does not keep the whole message.
func (r *reader) text() string { return string(r.bytes()) }
