package roundtrip

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/textproto"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"rookery/internal/object"
)

var errLongHeader = errors.New("the header is too long")

// parser reads the headers of HTTP/1.x responses as net/http does, but builds no map. The names and values of a
// response's fields are all parts of one string.
type parser struct {
	in *bufio.Reader
	// buffer collects the lines of a header. Its memory is reused for each response.
	buffer []byte
	// bytesLeft is how many more bytes of header the current response may have.
	bytesLeft int
}

// readResponse reads the header of the final response into res, and skips interim responses (1xx). All their headers
// together may have at most maxBytes. isLast reports whether the connection cannot carry another response.
func (p *parser) readResponse(res *Response, isHead bool, maxBytes int) (isLast bool, err error) {
	p.bytesLeft = maxBytes
	for {
		isHTTP10, err := p.readStatus(res)
		if err != nil {
			return false, err
		}
		if res.Header, err = p.readFields(); err != nil {
			return false, err
		}
		if res.StatusCode/100 != 1 || res.StatusCode == http.StatusSwitchingProtocols {
			applyPragma(&res.Header)
			err := res.setFraming(isHead, isHTTP10)
			return res.endsConnection(isHead, isHTTP10), err
		}
	}
}

// appendLine appends the next line to p.buffer, without its line ending, and returns that part of p.buffer.
func (p *parser) appendLine() ([]byte, error) {
	start := len(p.buffer)
	for {
		part, err := p.in.ReadSlice('\n')
		if p.bytesLeft -= len(part); p.bytesLeft < 0 {
			return nil, errLongHeader
		}
		p.buffer = append(p.buffer, part...)
		switch {
		case err == nil:
			line := bytes.TrimSuffix(p.buffer[start:len(p.buffer)-1], []byte("\r"))
			p.buffer = p.buffer[:start+len(line)]
			return line, nil
		case errors.Is(err, io.EOF):
			return nil, io.ErrUnexpectedEOF
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
}

// readStatus reads the status line, and sets res.StatusCode.
func (p *parser) readStatus(res *Response) (isHTTP10 bool, _ error) {
	p.buffer = p.buffer[:0]
	line, err := p.appendLine()
	if err != nil {
		return false, err
	}
	version, status, _ := bytes.Cut(line, []byte(" "))
	digits, _, _ := bytes.Cut(bytes.TrimLeft(status, " "), []byte(" "))
	major, minor, isVersion := http.ParseHTTPVersion(string(version))
	code, err := strconv.ParseUint(string(digits), 10, 16)
	if !isVersion || major == 0 || len(digits) != 3 || err != nil {
		return false, fmt.Errorf("malformed status line %.80q", line)
	}
	res.StatusCode = int(code)
	return major == 1 && minor == 0, nil
}

// readFields reads the fields of a header or a trailer, up to and including the empty line.
func (p *parser) readFields() (Header, error) {
	p.buffer = p.buffer[:0]
	for count := 0; ; {
		line, err := p.appendLine()
		if err != nil {
			return nil, err
		}
		if len(line) == 0 {
			return splitFields(string(p.buffer), count), nil
		}
		isContinuation := count > 0 && (line[0] == ' ' || line[0] == '\t')
		isWellFormed := isContinuation || canonicalizeName(line)
		if !isWellFormed || slices.ContainsFunc(line, isControl) {
			return nil, fmt.Errorf("malformed header line %.80q", line)
		}
		if isContinuation { // join it to the previous line with one space (RFC 9112 §5.2)
			previous := bytes.TrimRight(p.buffer[:len(p.buffer)-len(line)], " \t\n")
			p.buffer = append(append(previous, ' '), bytes.TrimLeft(line, " \t")...)
		} else {
			count++
		}
		p.buffer = append(p.buffer, '\n')
	}
}

// isControl reports whether a byte is a control character that no header may contain (RFC 9110 §5.5).
func isControl(c byte) bool { return (c < ' ' && c != '\t') || c == 0x7f }

// canonicalizeName converts the field name at the start of a line to its canonical form, in place. It returns false if
// the line has no valid name. Like net/http, it accepts a name with spaces after its first character, and leaves such a
// name unchanged.
func canonicalizeName(line []byte) bool {
	name, _, hasColon := bytes.Cut(line, []byte(":"))
	if !hasColon || len(name) == 0 || name[0] == ' ' {
		return false
	}
	hasSpace, beginsWord := bytes.IndexByte(name, ' ') >= 0, true
	for i, c := range name {
		switch {
		case c != ' ' && !httpguts.IsTokenRune(rune(c)):
			return false
		case hasSpace:
			continue
		case beginsWord && 'a' <= c && c <= 'z':
			name[i] -= 'a' - 'A'
		case !beginsWord && 'A' <= c && c <= 'Z':
			name[i] += 'a' - 'A'
		}
		beginsWord = c == '-'
	}
	return true
}

// splitFields splits a text of count valid lines into fields.
func splitFields(lines string, count int) Header {
	h := make(Header, count)
	for i := range h {
		var value string
		h[i].Name, lines, _ = strings.Cut(lines, ":")
		value, lines, _ = strings.Cut(lines, "\n")
		h[i].Value = textproto.TrimString(value)
	}
	return h
}

// applyPragma treats "Pragma: no-cache" as "Cache-Control: no-cache" if there is no Cache-Control, as net/http does.
func applyPragma(h *Header) {
	isCacheControl := func(f object.Field) bool { return f.Name == "Cache-Control" }
	if h.Get("Pragma") == "no-cache" && !slices.ContainsFunc(*h, isCacheControl) {
		h.Set("Cache-Control", "no-cache")
	}
}

// setFraming sets ContentLength and IsChunked from the status and the header (RFC 9112 §6.3).
func (res *Response) setFraming(isHead, isHTTP10 bool) error {
	res.ContentLength = -1
	for _, f := range res.Header {
		switch {
		case f.Name == "Content-Length":
			length, err := strconv.ParseUint(f.Value, 10, 63)
			if err != nil || f.Value != res.Header.Get(f.Name) {
				return fmt.Errorf("invalid Content-Length %.80q", res.Header.Joined(f.Name))
			}
			res.ContentLength = int64(length)
		case f.Name == "Transfer-Encoding" && !isHTTP10:
			if res.IsChunked || !strings.EqualFold(f.Value, "chunked") {
				return fmt.Errorf("unsupported Transfer-Encoding %.80q", res.Header.Joined(f.Name))
			}
			res.IsChunked = true
		}
	}
	switch {
	case isHead:
		return nil
	case res.StatusCode/100 == 1, res.StatusCode == http.StatusNoContent, res.StatusCode == http.StatusNotModified:
		res.ContentLength = 0
	case res.IsChunked:
		res.ContentLength = -1
	}
	return nil
}

// endsConnection reports whether the response is the last one on its connection.
func (res *Response) endsConnection(isHead, isHTTP10 bool) bool {
	options := []string{res.Header.Joined("Connection")}
	isPersistent := !isHTTP10 || httpguts.HeaderValuesContainsToken(options, "keep-alive")
	bodyEndsAtClose := !isHead && res.ContentLength < 0 && !res.IsChunked
	return !isPersistent || bodyEndsAtClose || res.StatusCode == http.StatusSwitchingProtocols ||
		httpguts.HeaderValuesContainsToken(options, "close")
}
