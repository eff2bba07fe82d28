package roundtrip

import (
	"bufio"
	"bytes"
	"io"
	"net/http"
	"net/textproto"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// readPlain is a fast path for http.ReadResponse, and gives the same result. It handles only an HTTP/1.1 200 or 206
// with exactly one Content-Length, and a 304 with at most one. The whole header must already be in the buffer, and
// parseFields must accept its lines. For any other response readPlain returns nil, and consumes nothing.
func readPlain(in *bufio.Reader, r *http.Request) *http.Response {
	arrived, _ := in.Peek(in.Buffered()) // peeking at buffered bytes cannot fail
	end := bytes.Index(arrived, []byte("\r\n\r\n"))
	if end < 0 {
		return nil
	}
	line, lines, _ := strings.Cut(string(arrived[:end+2]), "\r\n")
	res := &http.Response{Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Request: r, Body: http.NoBody}
	switch line {
	case "HTTP/1.1 200 OK":
		res.Status, res.StatusCode = "200 OK", http.StatusOK
	case "HTTP/1.1 206 Partial Content":
		res.Status, res.StatusCode = "206 Partial Content", http.StatusPartialContent
	case "HTTP/1.1 304 Not Modified":
		res.Status, res.StatusCode = "304 Not Modified", http.StatusNotModified
	default:
		return nil
	}
	res.Header = parseFields(lines)
	lengths := res.Header["Content-Length"]
	isEmpty := res.StatusCode == http.StatusNotModified && r.Method != http.MethodHead
	if isEmpty && res.Header != nil && lengths == nil {
		lengths = []string{"0"}
	}
	if len(lengths) != 1 {
		return nil
	}
	length, err := strconv.ParseUint(lengths[0], 10, 63)
	if err != nil {
		return nil
	}
	if !isEmpty {
		res.ContentLength = int64(length)
	}
	if res.ContentLength > 0 && r.Method != http.MethodHead {
		res.Body = &plainBody{in, res.ContentLength}
	}
	_, _ = in.Discard(end + 4) // this cannot fail, because the bytes are buffered
	return res
}

// parseFields parses header lines that all end with CRLF. It returns nil if a line is not a simple "name: value", or
// has a field that net/http treats specially.
func parseFields(lines string) http.Header {
	count := strings.Count(lines, "\n")
	header, values := make(http.Header, count), make([]string, count)
	for i := 0; lines != ""; i++ {
		var line string
		line, lines, _ = strings.Cut(lines, "\r\n")
		name, value, hasColon := strings.Cut(line, ":")
		if !hasColon || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil
		}
		name, values[i] = textproto.CanonicalMIMEHeaderKey(name), textproto.TrimString(value)
		switch earlier, repeats := header[name]; {
		case name == "Transfer-Encoding", name == "Trailer", name == "Pragma",
			name == "Connection" && !strings.EqualFold(values[i], "keep-alive"):
			return nil
		case repeats:
			header[name] = append(earlier, values[i])
		default:
			header[name] = values[i : i+1 : i+1]
		}
	}
	return header
}

// plainBody is a body with a known length. Like net/http's bodies, it returns io.EOF together with the last bytes, so
// that the connection is released at once.
type plainBody struct {
	in   *bufio.Reader
	left int64
}

func (b *plainBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	n, err := b.in.Read(p[:min(int64(len(p)), b.left)])
	switch b.left -= int64(n); {
	case b.left == 0:
		return n, io.EOF
	case err == io.EOF:
		return n, io.ErrUnexpectedEOF
	}
	return n, err
}

// Close does nothing. The type body, which wraps a plainBody, decides whether the connection is reused or closed.
func (b *plainBody) Close() error { return nil }
