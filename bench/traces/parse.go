package traces

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/bench/s3sim"
	"rookery/internal/lib/savedtext"
)

// columns are those that a trace must have, in any order. read_bytes and closed_ms are optional, and others are
// ignored.
var columns = []string{"start_ms", "end_ms", "method", "key", "range", "if_match", "status", "object_size"}

var (
	firstByteForm = regexp.MustCompile(`(\d+(?:\.\d+)?) ms to first byte`)
	bandwidthForm = regexp.MustCompile(`(\d+(?:\.\d+)?) MB/s`)
)

// readTraces reads the CSV files in dir.
func readTraces(dir string) (all []*Trace, err error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, file := range files {
		extension := filepath.Ext(file.Name())
		if !strings.EqualFold(extension, ".csv") || strings.HasPrefix(file.Name(), ".") {
			continue
		}
		path := filepath.Join(dir, file.Name())
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		t, err := parse(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		t.name = strings.TrimSuffix(file.Name(), extension)
		all = append(all, t)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s has no .csv files", dir)
	}
	return all, nil
}

// parse reads a trace: a line with the delays, a line with the names of the columns, and a line for each request.
func parse(saved []byte) (*Trace, error) {
	text := savedtext.Text(saved)
	first, rest, _ := strings.Cut(text, "\n")
	link, err := parseLink(first)
	if err != nil {
		return nil, fmt.Errorf("line 1: %w", err)
	}
	table := csv.NewReader(strings.NewReader("\n" + rest)) // the empty line keeps the lines' numbers
	table.FieldsPerRecord = -1
	if at := strings.IndexAny(rest, ",;\t"); at >= 0 { // spreadsheets save with any of them
		table.Comma = rune(rest[at])
	}
	p := parser{sizes: map[string]int64{}}
	for {
		fields, err := table.Read()
		switch {
		case errors.Is(err, io.EOF) && len(p.requests) == 0:
			return nil, errors.New("has no requests")
		case errors.Is(err, io.EOF):
			return &Trace{link: link, requests: p.requests}, nil
		case err != nil:
			return nil, err // names the line
		}
		if err := p.add(fields); err != nil {
			line, _ := table.FieldPos(0)
			return nil, fmt.Errorf("line %d: %w", line, err)
		}
	}
}

func parseLink(line string) (s3sim.Link, error) {
	firstByte, bandwidth := firstByteForm.FindStringSubmatch(line), bandwidthForm.FindStringSubmatch(line)
	if firstByte == nil || bandwidth == nil {
		return s3sim.Link{}, errors.New(`the delays are missing, such as "# 100 ms to first byte, 25 MB/s"`)
	}
	delay, err := parseMillis("the time to first byte", firstByte[1])
	perSecond, _ := strconv.ParseFloat(bandwidth[1], 64) // digits
	if perSecond == 0 {
		err = errors.New("the bandwidth must be above 0 MB/s")
	}
	return s3sim.Link{FirstByte: delay, PerSecond: perSecond * 1e6}, err
}

func parseMillis(name, text string) (time.Duration, error) {
	d, err := time.ParseDuration(text + "ms")
	if err != nil || strings.Trim(text, "0123456789.") != "" {
		return 0, fmt.Errorf("%s is %q, not a number of milliseconds", name, text)
	}
	return d, nil
}

// missing is the size of a key without an object.
const missing = -1

// parser collects the lines of a trace.
type parser struct {
	names    []string // of the columns; nil before their line
	sizes    map[string]int64
	requests []request
}

func (p *parser) add(fields []string) error {
	switch {
	case strings.TrimSpace(strings.Join(fields, "")) == "":
		return nil
	case p.names == nil:
		return p.setNames(fields)
	case len(fields) < len(p.names):
		return fmt.Errorf("has %d fields, not %d", len(fields), len(p.names))
	}
	r, err := parseRequest(func(name string) string {
		if at := slices.Index(p.names, name); at >= 0 {
			return fields[at]
		}
		return ""
	})
	if err != nil {
		return err
	}
	p.requests = append(p.requests, r)
	if r.method == methodList {
		return nil
	}
	if size, seen := p.sizes[r.key]; seen && size != r.size {
		return fmt.Errorf("%s has changed since an earlier line, which cannot be replayed", r.key)
	}
	p.sizes[r.key] = r.size
	return nil
}

func (p *parser) setNames(fields []string) error {
	for name := range strings.SplitSeq(strings.TrimRight(strings.Join(fields, ","), ", "), ",") {
		p.names = append(p.names, strings.ToLower(strings.TrimSpace(name)))
	}
	for _, name := range columns {
		if !slices.Contains(p.names, name) {
			return fmt.Errorf("the column %s is missing; a trace needs %s", name, strings.Join(columns, ", "))
		}
	}
	return nil
}

// parseRequest reads the fields of a line by the names of their columns.
func parseRequest(field func(name string) string) (r request, err error) {
	trimmed := func(name string) string { return strings.TrimSpace(field(name)) }
	r = request{method: trimmed("method"), key: field("key"), byteRange: trimmed("range"), size: missing}
	if r.start, err = parseMillis("start_ms", trimmed("start_ms")); err != nil {
		return r, err
	}
	if r.end, err = parseMillis("end_ms", trimmed("end_ms")); err != nil {
		return r, err
	}
	if r.ifMatch, err = strconv.ParseBool(trimmed("if_match")); err != nil {
		return r, fmt.Errorf("if_match is %q, not 0 or 1", trimmed("if_match"))
	}
	if r.status, err = strconv.Atoi(trimmed("status")); err != nil {
		return r, fmt.Errorf("status is %q, not a number", trimmed("status"))
	}
	if r.exists() {
		if r.size, err = strconv.ParseInt(trimmed("object_size"), 10, 64); err != nil || r.size < 0 {
			return r, fmt.Errorf("object_size is %q, not a number of bytes", trimmed("object_size"))
		}
	}
	if err := r.check(); err != nil {
		return r, err
	}
	return parseAbandonment(r, trimmed("read_bytes"), trimmed("closed_ms"))
}

// parseAbandonment adds the fields read_bytes and closed_ms to a valid request. Both may be empty.
func parseAbandonment(r request, read, closed string) (request, error) {
	if read == "" || r.usedBytes() == 0 { // lists and errors are read to their ends
		return r, nil
	}
	bytes, err := strconv.ParseInt(read, 10, 64)
	if err != nil || bytes < 0 || bytes > r.usedBytes() {
		return r, fmt.Errorf("read_bytes is %q, not a number from 0 to the body's %d bytes", read, r.usedBytes())
	}
	if r = r.abandonAfter(bytes); r.unread == 0 || closed == "" {
		return r, nil
	}
	if r.closed, err = parseMillis("closed_ms", closed); err == nil && r.closed < r.end {
		err = errors.New("closed_ms is before end_ms")
	}
	return r, err
}

// check returns an error if the simulated S3 would not answer the request as recorded.
func (r *request) check() (err error) {
	status := http.StatusNotFound
	switch {
	case r.end < r.start:
		return errors.New("end_ms is before start_ms")
	case r.method == methodList:
		status = http.StatusOK
		if _, err := url.ParseQuery(r.key); err != nil {
			return fmt.Errorf("the key of a LIST is its query: %w", err)
		}
	case r.method != http.MethodGet && r.method != http.MethodHead:
		return fmt.Errorf("method is %q, not GET, HEAD or LIST", r.method)
	case r.key == "":
		return errors.New("key is empty")
	case r.exists():
		_, _, status, err = r.span()
	}
	if err == nil && status != r.status {
		return fmt.Errorf("status is %d, but a replay of this request gets %d", r.status, status)
	}
	return err
}
