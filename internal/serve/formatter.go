package serve

import (
	"net/http"
	"slices"
	"strconv"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// formatter makes the text of a Response: its header, and the bodies of errors and probes. It has no state of its own.
type formatter struct {
	*facts
	response *Response
}

// ofObject reports whether the response's header is made from the object's info.
func (fm *formatter) ofObject() bool { return fm.response.selection.status != 0 && !fm.response.failed }

// fields returns the header as a list of fields.
func (fm *formatter) fields() []object.Field {
	if !fm.ofObject() {
		return fm.response.Header
	}
	h := headerBuilder{fieldText: fieldText{make([]byte, 0, 64)}}
	fm.buildObjectHeader(&h)
	return joinLists(fm.response.edits.apply(h.fields))
}

// appendLines appends the header as lines. now is the Date of responses that have none of their own.
func (fm *formatter) appendLines(dst []byte, now string) []byte {
	r := fm.response
	if !fm.ofObject() || r.signed {
		dst = append(append(append(dst, "Date: "...), now...), "\r\n"...)
	}
	if !fm.ofObject() || slices.ContainsFunc(r.ExtraHeader, isList) { // the prepared lines may have that field too
		return appendFields(dst, fm.fields())
	}
	h := headerBuilder{fieldText: fieldText{dst}, asLines: true}
	fm.buildObjectHeader(&h)
	if !r.edits.isEmpty() {
		return r.edits.applyToLines(h.bytes, len(dst))
	}
	return h.bytes
}

// buildObjectHeader builds the header of a 200, 206 or 304: the origin's fields that the status allows, and the node's
// own. A HEAD gets the fields of a GET. Date is left out for signed requests, where the connection's is used.
func (fm *formatter) buildObjectHeader(h *headerBuilder) {
	r := fm.response
	if h.asLines {
		h.bytes = fm.appendLasting(h.bytes)
	} else {
		h.fields = fm.withoutSignedDate(fm.lastingFields(nil))
	}
	if fm.ages() {
		h.begin("Age")
		h.number(fm.age())
		h.end()
	}
	h.begin("Cache-Status")
	h.cacheStatus(r.found, r.Status)
	h.end()
	h.add("X-Cache", r.found.Outcome.String())
	fm.addRequestFields(h, r.found.Info.Header)
}

// completeHeader adds the fields that every response has to the header of one that is not an object's.
func (fm *formatter) completeHeader(fields []object.Field) []object.Field {
	if fm.isHiddenFromCDNs(nil) {
		fields = slices.DeleteFunc(fields, isForCDNs)
	}
	h := headerBuilder{fields: fm.keepPrivate(fields)}
	fm.addRequestFields(&h, nil)
	return joinLists(fm.response.edits.apply(h.fields))
}

// addRequestFields adds the fields that depend on the request. ofObject is the object's header, if there is one.
func (fm *formatter) addRequestFields(h *headerBuilder, ofObject []object.Field) {
	r := fm.response
	h.add("X-Request-ID", fm.event.RequestID)
	h.add("x-amz-request-id", fm.event.RequestID)
	if vary := fm.varyOf(ofObject); vary != "" {
		h.add("Vary", vary)
	}
	if fm.isHiddenFromCDNs(ofObject) {
		h.add("Cdn-Cache-Control", "private")
	}
	if h.asLines {
		h.bytes = appendFields(h.bytes, r.ExtraHeader)
	} else {
		h.fields = append(h.fields, r.ExtraHeader...)
	}
}

// setError replaces the response by S3's error document, or by the error page. p is the client's form of err.
func (fm *formatter) setError(p *s3api.Error, err error) {
	r := fm.response
	if r.page == nil {
		r.drop() // a handler may fail after the read handler has opened the object
	}
	r.Status, r.failed = p.Status, true
	if p.Status == s3api.StatusClientGone {
		r.drop()
		return
	}
	contentType := "application/xml"
	if own, ok := fm.endpoint.(ErrorFormat); ok {
		contentType, r.text = own.ErrorDocument(p, fm.event.RequestID)
	} else {
		r.text = p.Document(fm.event.Path, fm.event.RequestID)
	}
	r.Header = fm.errorFields(p, err, contentType)
	fm.trimForHead()
	fm.usePage(p.Code)
}

// errorFields is the header of an error response. Only if the node was called does it have the cache's
// status; a request that was refused earlier gets none.
func (fm *formatter) errorFields(p *s3api.Error, err error, contentType string) []object.Field {
	r := fm.response
	length := strconv.AppendInt(r.errorValues[:0], int64(len(r.text)), 10)
	t, outcome := fieldText{length}, object.Miss
	switch {
	case r.found != nil:
		t.cacheStatus(r.found, p.Status)
		outcome = r.found.Outcome
	case !fm.event.Answered.IsZero():
		outcome = t.errorStatus(err, p.Status)
	}
	values := t.take() // Content-Length and Cache-Status share one allocation
	fields := append(r.errorFields[:0],
		object.Field{Name: "Content-Type", Value: contentType},
		object.Field{Name: "Content-Length", Value: values[:len(length)]})
	if p.RetryAfter > 0 {
		fields = append(fields, object.Field{Name: "Retry-After", Value: strconv.Itoa(p.RetryAfter)})
	}
	if status := values[len(length):]; status != "" {
		fields = appendCacheFields(fields, status, outcome)
	}
	return append(fields, p.Header...)
}

// usePage replaces the XML of an error response by the error document.
func (fm *formatter) usePage(code string) {
	r := fm.response
	if r.page == nil {
		return
	}
	info := &r.page.Info
	r.text, r.length = "", r.page.Length
	for i := range r.Header {
		switch f := &r.Header[i]; f.Name {
		case "Content-Type":
			f.Value = info.Get(f.Name)
			if f.Value == "" {
				f.Value = defaultContentType
			}
		case "Content-Length":
			f.Value = strconv.FormatInt(info.Size, 10)
		}
	}
	for _, f := range info.Header {
		if f.Name == "Content-Encoding" || f.Name == "Content-Language" {
			r.Header = append(r.Header, f)
		}
	}
	r.Header = append(r.Header, object.Field{Name: "x-amz-error-code", Value: code})
}

// setProbe answers a probe with one word, or with an object that has it as its status. It gives no reasons.
func (fm *formatter) setProbe(ok, asJSON bool) {
	r := fm.response
	r.Status, r.text = http.StatusOK, "ok"
	if !ok {
		r.Status, r.text = http.StatusServiceUnavailable, "unavailable"
	}
	contentType := "text/plain; charset=utf-8"
	if asJSON {
		contentType, r.text = "application/json", `{"status":"`+r.text+`"}`
	}
	r.Header = []object.Field{
		{Name: "Content-Type", Value: contentType},
		{Name: "Content-Length", Value: strconv.Itoa(len(r.text))},
		{Name: "Cache-Control", Value: "no-store"},
	}
	fm.trimForHead()
}

func (fm *formatter) trimForHead() {
	r := fm.response
	if fm.event.Method == http.MethodHead {
		r.text = ""
	}
	r.length = int64(len(r.text))
}
