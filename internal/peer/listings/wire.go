package listings

import (
	"errors"
	"time"

	"rookery/internal/lib/wire"
	"rookery/internal/object"
)

// maxMessageBytes limits the size of a message. It allows for the largest list response from S3, plus the message's
// other fields.
const maxMessageBytes = object.MaxDocumentBytes + 64<<10

var errMalformed = errors.New("malformed message about a list")

func appendFlag(dst []byte, flag bool) []byte {
	if flag {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// reader decodes a message. Numbers are varints, and lengths and flags are uvarints.
type reader struct{ wire.Reader }

func newReader(message []byte) reader { return reader{wire.NewReader(message)} }

// end returns an error unless the whole message was read.
func (r *reader) end() error {
	if !r.Done() {
		return errMalformed
	}
	return nil
}

func (r *reader) flag() bool { return r.UpTo(1) == 1 }

// duration reads nanoseconds, which must not be negative.
func (r *reader) duration() time.Duration {
	d := time.Duration(r.Varint())
	if d < 0 {
		r.Fail()
	}
	return d
}
