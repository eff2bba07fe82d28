package serve

import (
	"io"
	"strings"

	"rookery/internal/object"
)

// Response is what the client gets: a status, a header and a body. Handlers set it, the formatter makes its text, and
// Exchange.Send writes it. It owns the body, and closes one that is replaced.
type Response struct {
	Status int
	// Header is the header of a response that is not an object's. It includes Content-Length wherever there is a body
	// of a known length or, for a HEAD, would be one. Names may repeat. The Core adds ExtraHeader and the request's id.
	Header []object.Field
	// ExtraHeader is added to every response, also to objects and errors.
	ExtraHeader []object.Field
	// Private says that the response is for this client only, which shared caches cannot tell from the request.
	Private bool
	// KeepAlive says that a handler has accepted the request with its body. The connection is then used again, even
	// after an error, unless a part of the body stays unread.
	KeepAlive bool

	body      io.ReadCloser // nil for HEAD, 304 and errors
	stream    *Stream       // nil for other responses
	text      string        // the body of errors, probes and writes
	length    int64         // bytes that Send will write; -1 if unknown
	sentEarly int64         // bytes of the body that an EarlyWriter has sent

	found       *object.Result // the node's result; nil if there is none
	foundHeader []object.Field // of found, for Event.Header
	page        *object.Result // the error document that replaces the XML of an error; nil for none
	selection   selection      // for responses with an object; else zero
	overrides   []object.Field
	checksums   bool // the client asked for them
	signed      bool // the request has an AWS signature, checked or not

	failed bool // the response is an error, although an object may have been selected before
	edits  HeaderEdits

	vary        string // the request fields that handlers have used
	neverPublic bool   // Private applies even to an object that is marked public

	// The header of an error is built in this memory, because a 404 can be as frequent as a hit.
	errorFields [8]object.Field
	errorValues [64]byte
}

// Length returns the number of bytes that Send will write; -1 if that is unknown.
func (r *Response) Length() int64 { return r.length }

// ObjectInfo returns the info of the object that the read handler has found; nil if there is none.
func (r *Response) ObjectInfo() *object.Info {
	if r.found == nil {
		return nil
	}
	return &r.found.Info
}

// Stream returns the response if it is a stream, and otherwise nil. The server then calls BeginStream and EndStream
// instead of Send.
func (r *Response) Stream() *Stream { return r.stream }

// Respond replaces the response by one with text as its body. It adds nothing to header, not even Content-Length.
func (r *Response) Respond(status int, text string, header ...object.Field) {
	r.drop()
	r.Status, r.Header, r.selection = status, header, selection{}
	r.text, r.length = text, int64(len(text))
}

// RespondFrom is Respond for a body of length bytes, or -1 for an unknown length. The Core closes the body, whether it
// is sent or not.
func (r *Response) RespondFrom(status int, body io.ReadCloser, length int64, header ...object.Field) {
	r.Respond(status, "", header...)
	r.body, r.length = body, length
}

// SetErrorPage makes the error that the handler returns have an object as its body, instead of S3's XML. The exchange
// closes it. nil changes nothing.
func (r *Response) SetErrorPage(page *object.Result) {
	if page != nil {
		r.drop()
		r.page, r.body = page, page.Body
	}
}

// Vary adds a request field's name to the Vary of the response, whatever its status.
func (r *Response) Vary(name string) {
	if r.vary != "" {
		for listed := range strings.SplitSeq(r.vary, ", ") {
			if listed == name {
				return
			}
		}
		name = r.vary + ", " + name
	}
	r.vary = name
}

// ForcePrivate makes the response private even if the object is marked public.
func (r *Response) ForcePrivate() { r.Private, r.neverPublic = true, true }

// EditHeader has the edits applied when the response's header is complete. It is for Hooks.Respond.
func (r *Response) EditHeader(edits HeaderEdits) { r.edits = edits }

// ContinueEarly turns a complete response into the rest of an early one, of whose body sent bytes have left. Those
// began with the XML declaration.
func (r *Response) ContinueEarly(sent int64) {
	if strings.HasPrefix(r.text, "<?xml") {
		_, r.text, _ = strings.Cut(r.text, "?>")
	}
	r.length, r.sentEarly = int64(len(r.text)), sent
}

// drop closes a body that will not be sent.
func (r *Response) drop() {
	if r.body != nil {
		_ = r.body.Close() // its error no longer matters
		r.body = nil
	}
	r.closeStream()
	r.length, r.page = 0, nil
}

func (r *Response) closeStream() {
	if s := r.stream; s != nil && s.Close != nil {
		s.Close()
	}
	r.stream = nil
}
