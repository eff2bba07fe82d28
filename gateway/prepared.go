package gateway

import (
	"net/http"
	"sync/atomic"

	"rookery/internal/object"
)

// ofObject reports whether the answer's header is made from the object's info.
func (a *Answer) ofObject() bool { return a.verdict.status != 0 && a.failure == "" }

// dateLine is the length of a Date line.
const dateLine = len("Date: " + http.TimeFormat + "\r\n")

// appendHeader appends all header lines. now is the Date of answers that have none of their own.
func (a *Answer) appendHeader(dst []byte, now string) []byte {
	if !a.ofObject() || a.signed {
		dst = append(append(append(dst, "Date: "...), now...), "\r\n"...)
	}
	if !a.ofObject() {
		return appendFields(dst, a.Header)
	}
	t := fieldText{a.appendLasting(dst)}
	if a.ages() {
		t.text("Age: ")
		t.number(a.age())
		t.text("\r\n")
	}
	t.text("Cache-Status: ")
	t.cacheStatus(a.found, a.Status)
	t.text("\r\nX-Cache: ")
	t.text(a.found.Outcome.String())
	t.text("\r\nX-Request-ID: ")
	t.text(a.requestID)
	t.text("\r\nx-amz-request-id: ")
	t.text(a.requestID)
	t.text("\r\n")
	return appendFields(t.bytes, a.cors)
}

// appendLasting appends the lines that stay the same for as long as the object does. For an object in memory they are
// built once and cached with it.
func (a *Answer) appendLasting(dst []byte) []byte {
	place := a.prepared()
	if place == nil {
		var room [24]object.Field
		fields := a.lastingFields(room[:0])
		if a.signed {
			fields = fields[1:]
		}
		return appendFields(dst, fields)
	}
	lasting := place.Load()
	if lasting == nil {
		made := appendFields(nil, a.lastingFields(nil))
		lasting = &made
		place.Store(lasting)
	}
	if a.signed {
		return append(dst, (*lasting)[dateLine:]...)
	}
	return append(dst, *lasting...)
}

// prepared returns the place where the lasting lines of such an answer are cached. It returns nil if
// they depend on the request.
func (a *Answer) prepared() *atomic.Pointer[[]byte] {
	kept := a.found.Prepared
	switch {
	case kept == nil, a.checksums, a.overrides != nil:
		return nil
	case a.Status == http.StatusOK && a.private:
		return &kept.PrivateWhole
	case a.Status == http.StatusOK:
		return &kept.Whole
	case a.Status == http.StatusNotModified && a.private:
		return &kept.PrivateUnchanged
	case a.Status == http.StatusNotModified:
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
