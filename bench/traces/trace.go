package traces

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"time"

	"rookery/bench/s3sim"
)

// methodList is the method of a list in a trace. Its key is the query.
const methodList = "LIST"

// Trace is the requests of one run of a tool.
type Trace struct {
	name     string
	link     s3sim.Link
	requests []request
}

// Load returns the recorded traces in a directory, or the synthetic ones if dir is "".
func Load(dir string) ([]*Trace, error) {
	if dir == "" {
		return synthetic(), nil
	}
	return readTraces(dir)
}

// Name returns the name of the trace, such as duckdb-count.
func (t *Trace) Name() string { return t.name }

// Abandons reports whether the tool closes a response before its end.
func (t *Trace) Abandons() bool {
	return slices.ContainsFunc(t.requests, func(r request) bool { return r.unread > 0 })
}

// abandonedWholeGets returns the number of GETs without a range that the tool abandons. A node has only the start of
// their objects, and confirms the version with a GET of the first gap.
func (t *Trace) abandonedWholeGets() (n int) {
	for _, r := range t.requests {
		if r.unread > 0 && r.byteRange == "" {
			n++
		}
	}
	return n
}

// objectsReadInRanges returns how many objects get a range that names no version.
func (t *Trace) objectsReadInRanges() int {
	keys := map[string]bool{}
	for _, r := range t.requests {
		if r.byteRange != "" && !r.ifMatch {
			keys[r.key] = true
		}
	}
	return len(keys)
}

// request is a request of a trace, with the answer that it must get.
type request struct {
	start, end time.Duration // since the trace began
	method     string
	key        string
	byteRange  string // the header field; "" for none
	ifMatch    bool
	status     int
	size       int64 // of the object

	// unread is the number of bytes at the body's end that the tool does not read. If there are any, the tool abandons
	// the response: it stops reading at end, and closes the connection at closed, or at once if that is 0.
	unread int64
	closed time.Duration
}

// usedBytes returns the number of the object's bytes that the tool reads from the response.
func (r *request) usedBytes() int64 {
	if r.method != http.MethodGet || !r.exists() {
		return 0
	}
	from, to, _, _ := r.span() // the range has been checked
	return to - from - r.unread
}

// abandonAfter returns the request of a tool that reads only so many bytes of the response.
func (r request) abandonAfter(bytes int64) request {
	r.unread += r.usedBytes() - bytes
	return r
}

// exists reports whether the request is for an object that exists.
func (r *request) exists() bool { return r.method != methodList && r.status != http.StatusNotFound }

var rangeForm = regexp.MustCompile(`^bytes=(?:(\d{1,18})-(\d{0,18})|-(\d{1,18}))$`)

// span returns the bytes [from, to) of the object that the request selects, and the status of S3's answer.
func (r *request) span() (from, to int64, status int, err error) {
	if r.byteRange == "" {
		return 0, r.size, http.StatusOK, nil
	}
	parts := rangeForm.FindStringSubmatch(r.byteRange)
	if parts == nil {
		return 0, 0, 0, fmt.Errorf("range %q is not bytes=FIRST-LAST, bytes=FIRST- or bytes=-LENGTH", r.byteRange)
	}
	number := func(digits string) int64 {
		n, _ := strconv.ParseInt(digits, 10, 64) // 18 digits fit
		return n
	}
	from, to = number(parts[1]), r.size
	switch {
	case parts[3] != "":
		from = max(0, r.size-number(parts[3]))
	case parts[2] != "":
		to = min(r.size, number(parts[2])+1)
	}
	if from >= to {
		return 0, 0, http.StatusRequestedRangeNotSatisfiable, nil
	}
	return from, to, http.StatusPartialContent, nil
}

// reads returns the number of GETs of existing objects.
func (t *Trace) reads() (n int64) {
	for _, r := range t.requests {
		if r.method == http.MethodGet && r.exists() {
			n++
		}
	}
	return n
}

// usedBytes returns the number of the objects' bytes that the tool reads.
func (t *Trace) usedBytes() (n int64) {
	for _, r := range t.requests {
		n += r.usedBytes()
	}
	return n
}
