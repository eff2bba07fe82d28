package serve

import (
	"net/http"
	"sync/atomic"

	"rookery/internal/object"
)

// dateLine is the length of a Date line.
const dateLine = len("Date: " + http.TimeFormat + "\r\n")

// appendLasting appends the lines that stay the same for as long as the object does. For an object in memory they are
// built once and cached with it.
func (x *Exchange) appendLasting(dst []byte) []byte {
	slot := x.prepared()
	if slot == nil {
		var room [24]object.Field
		return appendFields(dst, x.withoutSignedDate(x.lastingFields(room[:0])))
	}
	lasting := slot.Load()
	if lasting == nil {
		made := appendFields(nil, x.lastingFields(nil))
		lasting = &made
		slot.Store(lasting)
	}
	if x.signed {
		return append(dst, (*lasting)[dateLine:]...)
	}
	return append(dst, *lasting...)
}

// prepared returns the slot where the lasting lines of such a response are cached. It returns nil if
// they depend on the request.
func (x *Exchange) prepared() *atomic.Pointer[[]byte] {
	kept := x.found.Prepared
	switch {
	case kept == nil, x.checksums, x.overrides != nil, x.neverPublic:
		return nil
	case x.Status == http.StatusOK && x.Private:
		return &kept.PrivateWhole
	case x.Status == http.StatusOK:
		return &kept.Whole
	case x.Status == http.StatusNotModified && x.Private:
		return &kept.PrivateUnchanged
	case x.Status == http.StatusNotModified:
		return &kept.Unchanged
	}
	return nil
}

func appendFields(dst []byte, fields []object.Field) []byte {
	for _, f := range fields {
		dst = appendField(dst, f)
	}
	return dst
}

// appendField writes a header line. Line ends within the value become spaces (RFC 9110 §5.5).
func appendField(dst []byte, f object.Field) []byte {
	dst = append(append(append(dst, f.Name...), ": "...), f.Value...)
	value := dst[len(dst)-len(f.Value):]
	for i, c := range value {
		if c < ' ' && (c == '\r' || c == '\n' || c == 0) {
			value[i] = ' '
		}
	}
	return append(dst, "\r\n"...)
}
