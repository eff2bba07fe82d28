package serve

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"rookery/internal/object"
)

// dateLine is the length of a Date line.
const dateLine = len("Date: " + http.TimeFormat + "\r\n")

// appendLasting appends the lines that stay the same for as long as the object does. For an object in memory they are
// built once and cached with it.
func (fm *formatter) appendLasting(dst []byte) []byte {
	slot := fm.prepared()
	if slot == nil {
		var room [24]object.Field
		return appendFields(dst, fm.withoutSignedDate(fm.lastingFields(room[:0])))
	}
	lasting := slot.Load()
	if lasting == nil {
		made := appendFields(nil, fm.lastingFields(nil))
		lasting = &made
		slot.Store(lasting)
	}
	date, rest := (*lasting)[:dateLine], (*lasting)[dateLine:]
	switch {
	case fm.response.signed:
		return append(dst, rest...)
	case fm.response.found.Outcome == object.Revalidated: // the cached Date is that of an earlier response
		dst = append(object.AppendDate(append(dst, "Date: "...), fm.made()), "\r\n"...)
	default:
		dst = append(dst, date...)
	}
	return append(dst, rest...)
}

// prepared returns the slot where the lasting lines of such a response are cached. It returns nil if
// they depend on the request.
func (fm *formatter) prepared() *atomic.Pointer[[]byte] {
	r := fm.response
	kept := r.found.Prepared
	switch {
	case kept == nil, r.overrides != nil, r.neverPublic, fm.replacesCDNControl():
		return nil
	case r.Private && fm.trustsPublic(): // the slots outlast a reload, and other buckets may share them
		return nil
	case r.Status == http.StatusOK && r.checksums && r.Private:
		return &kept.PrivateWithChecksums
	case r.Status == http.StatusOK && r.checksums:
		return &kept.WithChecksums
	case r.Status == http.StatusOK && r.Private:
		return &kept.PrivateWhole
	case r.Status == http.StatusOK:
		return &kept.Whole
	case r.Status == http.StatusNotModified && r.Private:
		return &kept.PrivateUnchanged
	case r.Status == http.StatusNotModified:
		return &kept.Unchanged
	}
	return nil
}

// withoutSignedDate removes Date from the lasting fields if the request is signed.
func (fm *formatter) withoutSignedDate(lasting []object.Field) []object.Field {
	if fm.response.signed {
		return lasting[1:]
	}
	return lasting
}

// lastingFields are the fields that stay the same for as long as the object does. Date is the first. Vary is not
// among them, since handlers add to it.
func (fm *formatter) lastingFields(room []object.Field) []object.Field {
	r := fm.response
	info, v := &r.found.Info, r.selection
	fields := slices.Grow(room[:0], len(info.Header)+14)
	date, modified, length, contentRange := fm.formatValues()
	fields = append(fields, object.Field{Name: "Date", Value: date})
	typed := false
	for _, f := range info.Header {
		typed = typed || f.Name == "Content-Type"
		if f.Name != "Vary" && passes(f.Name, v.status) && (r.checksums || !object.IsChecksum(f.Name)) {
			fields = append(fields, object.Field{Name: WireName(f.Name), Value: f.Value})
		}
	}
	if v.hasBody() {
		for _, override := range r.overrides {
			typed = typed || override.Name == "Content-Type"
			fields = slices.DeleteFunc(fields, func(f object.Field) bool { return f.Name == override.Name })
			fields = append(fields, override)
		}
		if !typed {
			fields = append(fields, object.Field{Name: "Content-Type", Value: defaultContentType})
		}
		fields = append(fields,
			object.Field{Name: "Content-Length", Value: length}, object.Field{Name: "Accept-Ranges", Value: "bytes"})
	}
	if v.status == http.StatusPartialContent {
		fields = append(fields, object.Field{Name: "Content-Range", Value: contentRange})
	}
	if info.ETag != "" {
		fields = append(fields, object.Field{Name: "ETag", Value: info.ETag})
	}
	if !info.LastModified.IsZero() {
		fields = append(fields, object.Field{Name: "Last-Modified", Value: modified})
	}
	if fm.replacesCDNControl() {
		fields = slices.DeleteFunc(fields, isForCDNs)
	}
	return fm.keepPrivate(joinLists(fields))
}

// replacesCDNControl reports whether the object has a CDN-Cache-Control that this response must not have.
func (fm *formatter) replacesCDNControl() bool {
	header := fm.response.found.Info.Header
	return fm.isHiddenFromCDNs(header) && slices.ContainsFunc(header, isForCDNs)
}

// formatValues returns the values of Date, Last-Modified, Content-Length and Content-Range. They share one allocation.
func (fm *formatter) formatValues() (date, modified, length, contentRange string) {
	r := fm.response
	info, v := &r.found.Info, r.selection
	var room [160]byte
	dates := object.AppendDate(room[:0], fm.made())
	first := len(dates)
	dates = object.AppendDate(dates, info.LastModified)
	b := strconv.AppendInt(dates, v.to-v.from, 10)
	last := len(b)
	if v.status == http.StatusPartialContent {
		b = strconv.AppendInt(append(b, "bytes "...), v.from, 10)
		b = strconv.AppendInt(append(b, '-'), v.to-1, 10)
		b = strconv.AppendInt(append(b, '/'), info.Size, 10)
	}
	all := string(b)
	return all[:first], all[first:len(dates)], all[len(dates):last], all[last:]
}

// made is the time at which the origin made or last confirmed the response. Shared caches compute an
// object's lifetime from its Date (Expires − Date, RFC 9111 §4.2.1), and add its Age. Requests that
// are signed for AWS get the current time instead, because SDKs set their clocks by it.
func (fm *formatter) made() time.Time {
	found := fm.response.found
	// A revalidation that changes nothing may leave the info's time as it was.
	isJustMade := found.Outcome == object.Revalidated && found.Info.Get("Date") == "" && !fm.ages()
	if at := found.Info.Made(); !isJustMade && !at.IsZero() {
		return at
	}
	return fm.event.madeAt()
}

// ages reports whether a response has an Age: a stored response is used for it, or another cache
// sent it (RFC 9111 §5.1).
func (fm *formatter) ages() bool {
	found := fm.response.found
	return found.Outcome == object.Hit || found.Outcome == object.Stale || heldInPart(found) ||
		found.Info.Get("Age") != ""
}

func (fm *formatter) age() int64 {
	return max(0, int64(fm.event.Answered.Sub(fm.response.found.Info.Validated).Seconds()))
}

// defaultContentType is what S3 sends for an object that was stored without a type.
const defaultContentType = "binary/octet-stream"

// passes reports whether a field of the origin's belongs in a response with that status.
func passes(name string, status int) bool {
	if !object.DescribesObject(name) {
		return false
	}
	switch status {
	case http.StatusPartialContent:
		// A checksum covers the whole object; a client would check it against
		// the part.
		return !object.IsChecksum(name)
	case http.StatusNotModified: // RFC 9110 §15.4.5
		switch name {
		case "Cache-Control", "Content-Location", "Expires", "Vary", "X-Amz-Version-Id":
			return true
		}
		return false
	}
	return true
}

// WireName is a field's name as S3 writes it. SDKs take the case of a metadata key from
// x-amz-meta-*.
func WireName(name string) string {
	switch {
	case strings.HasPrefix(name, "X-Amz-"):
		return strings.ToLower(name)
	case name == "Etag":
		return "ETag"
	}
	return name
}
