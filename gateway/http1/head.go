// Package http1 parses the simplest HTTP/1.1 requests: GET and HEAD without a body, in a
// grammar stricter than the standard's. It refuses nothing. Requests that do not fit are
// left to a complete HTTP engine, so the two can never disagree about where a request
// ends. With a reused Head it allocates one string for each request.
package http1

import (
	"bytes"
	"strings"
)

// MaxFields is the largest number of header fields that Parse accepts.
const MaxFields = 48

// Verdict is Parse's result for the bytes that a client has sent.
type Verdict uint8

// The results of Parse.
const (
	Incomplete Verdict = iota // the beginning of a plain request
	Plain                     // a complete plain request
	Other                     // a request for the complete HTTP engine
)

// Head is a request line with its header fields. Its strings stay valid after the buffer they were
// parsed from is reused. Only reuse a Head for the next request if nothing refers to it any more.
type Head struct {
	Method string // GET or HEAD
	Target string // in origin form, as received
	Host   string
	// Close says that the client wants the connection closed after the answer.
	Close bool
	// Size is the size in bytes, counted with one space after each colon.
	Size int64

	names, values []string // in the order in which they arrived
	lengths       uint64   // the lengthBit of each name
}

var (
	getStart  = []byte("GET /")
	headStart = []byte("HEAD /")
	endOfHead = []byte("\r\n\r\n")
)

// Parse parses the head of the next request at the front of b. If the result is Plain, h is filled and
// n is the length of the head. scanned is how much of b an earlier call has found Incomplete.
func (h *Head) Parse(b []byte, scanned int) (n int, result Verdict) {
	if !begins(b, getStart) && !begins(b, headStart) {
		return 0, Other
	}
	from := max(0, scanned-len(endOfHead)+1)
	end := indexEnd(b[from:])
	if end < 0 {
		if bareLineFeed(b[from:]) {
			return 0, Other
		}
		return 0, Incomplete
	}
	n = from + end + len(endOfHead)
	if !h.parse(string(b[:n-2])) {
		return 0, Other
	}
	return n, Plain
}

// indexEnd returns the same as bytes.Index(b, endOfHead). It is faster, because it searches for a single byte, the
// line feed.
func indexEnd(b []byte) int {
	for i := 0; ; i++ {
		next := bytes.IndexByte(b[i:], '\n')
		if next < 0 {
			return -1
		}
		i += next
		if i >= 1 && b[i-1] == '\r' && bytes.HasPrefix(b[i+1:], endOfHead[2:]) {
			return i - 1
		}
	}
}

// begins reports whether b begins with start, or is the beginning of start.
func begins(b, start []byte) bool {
	n := min(len(b), len(start))
	return bytes.Equal(b[:n], start[:n])
}

// bareLineFeed reports whether a line ends without a carriage return. Another engine may take that for
// the end of the head, so waiting for more bytes could block for ever. A line feed at the front of b is
// ignored, since its carriage return is before b.
func bareLineFeed(b []byte) bool {
	for i := 1; i < len(b); i++ {
		next := bytes.IndexByte(b[i:], '\n')
		if next < 0 {
			return false
		}
		i += next
		if b[i-1] != '\r' {
			return true
		}
	}
	return false
}

// parse parses all lines of a head, each with its line end.
func (h *Head) parse(text string) bool {
	end := strings.IndexByte(text, '\r')
	line, rest := text[:end], text[end+2:]
	if text[end+1] != '\n' || !h.requestLine(line) {
		return false
	}
	h.Host, h.Close, h.names, h.values, h.lengths = "", false, h.names[:0], h.values[:0], 0
	if h.names == nil { // a reused Head grows by append
		n := min(strings.Count(rest, "\n"), MaxFields)
		room := make([]string, 2*n)
		h.names, h.values = room[:0:n], room[n:n]
	}
	h.Size = int64(len(line) + len("\r\n\r\n"))
	for rest != "" {
		used := h.field(rest)
		if used == 0 {
			return false
		}
		rest = rest[used:]
	}
	return h.Host != ""
}

// requestLine parses "GET /target HTTP/1.1". Parse has checked the line up to the slash.
func (h *Head) requestLine(line string) bool {
	method := "GET"
	if line[0] == 'H' {
		method = "HEAD"
	}
	target, ok := strings.CutSuffix(line[len(method)+1:], " HTTP/1.1")
	if !ok || !plainTarget(target) {
		return false
	}
	h.Method, h.Target = method, target
	return true
}

// plainTarget reports whether a target only has characters of a path and a query (RFC 3986 §3.3, §3.4),
// with valid percent-encoding.
func plainTarget(target string) bool {
	for i := 0; i < len(target); i++ {
		c := target[i]
		if classes[c]&inTarget == 0 {
			return false
		}
		if c != '%' {
			continue
		}
		if len(target) < i+3 || classes[target[i+1]]&classes[target[i+2]]&hexDigit == 0 {
			return false
		}
		i += 2
	}
	return true
}

// field parses the line at the front of text. It returns the line's length with its end, or 0 if the line
// is not plain.
func (h *Head) field(text string) int {
	colon := 0
	for colon < len(text) && classes[text[colon]]&inToken != 0 {
		colon++
	}
	if colon == 0 || colon == len(text) || text[colon] != ':' {
		return 0
	}
	end := colon + 1 + valueLength(text[colon+1:]) // at the latest at the line end, which every line has
	if text[end] != '\r' || text[end+1] != '\n' {
		return 0
	}
	from, to := colon+1, end
	for from < to && text[from] <= ' ' {
		from++
	}
	for from < to && text[to-1] <= ' ' {
		to--
	}
	if !h.add(text[:colon], text[from:to]) {
		return 0
	}
	return end + 2
}

// add stores a field. It returns false if the field affects where the request ends or what follows it.
func (h *Head) add(name, value string) bool {
	h.Size += int64(len(name) + len(value) + len(": \r\n"))
	switch len(name) {
	case len("Host"):
		if equalFold(name, "Host") {
			first := h.Host == ""
			h.Host = value
			return first && plainHost(value)
		}
	case len("Connection"):
		if equalFold(name, "Connection") && !h.connection(value) {
			return false
		}
	}
	if changesFraming(name) || len(h.names) == MaxFields {
		return false
	}
	h.names, h.values = append(h.names, name), append(h.values, value)
	h.lengths |= lengthBit(name)
	return true
}

// connection accepts only the two usual values; others name fields or protocols.
func (h *Head) connection(value string) bool {
	ends := equalFold(value, "close")
	h.Close = h.Close || ends
	return ends || equalFold(value, "keep-alive")
}

// changesFraming reports whether a field concerns a body or another protocol.
func changesFraming(name string) bool {
	switch len(name) {
	case len("Te"):
		return equalFold(name, "Te")
	case len("Expect"):
		return equalFold(name, "Expect")
	case len("Upgrade"): // and Trailer
		return equalFold(name, "Upgrade") || equalFold(name, "Trailer")
	case len("Content-Length"): // and HTTP2-Settings
		return equalFold(name, "Content-Length") || equalFold(name, "Http2-Settings")
	case len("Transfer-Encoding"):
		return equalFold(name, "Transfer-Encoding")
	}
	return false
}

func plainHost(host string) bool {
	for i := range len(host) {
		if classes[host[i]]&inHost == 0 {
			return false
		}
	}
	return host != ""
}
