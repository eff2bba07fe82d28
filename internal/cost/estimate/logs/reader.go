package logs

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/zeebo/xxh3"

	"rookery/internal/lib/savedtext"
)

const (
	// maxLineBytes limits a line. CloudFront logs requests with up to 20 KB of headers.
	maxLineBytes = 256 << 10
	// maxProblems is how many causes are listed, and maxExampleBytes how much of a line.
	maxProblems, maxExampleBytes = 20, 120
	// maxFirstLines is for how many files copies are recognised.
	maxFirstLines = 100_000
)

var errLong = fmt.Errorf("has more than %d KiB", maxLineBytes>>10)

// Summary counts the lines that were read. Empty lines do not count.
type Summary struct {
	Files int64 `json:"files"`
	// RepeatedFiles begin with the same request as an earlier file, so they are probably copies. They are read too.
	RepeatedFiles int64            `json:"repeated_files"`
	Lines         int64            `json:"lines"`
	Requests      map[Format]int64 `json:"requests"`
	// OtherLines are headers, and a node's messages that are no requests.
	OtherLines int64     `json:"other_lines"`
	Unreadable int64     `json:"unreadable"`
	Problems   []Problem `json:"problems"` // the first causes of unreadable lines
}

// Problem is a cause of unreadable lines, with the first of them.
type Problem struct {
	Cause string `json:"cause"`
	Lines int64  `json:"lines"`
	File  string `json:"file"`
	Line  int64  `json:"line"` // the first is 1
	Text  string `json:"text"` // the beginning of the line
}

// Reader reads files one after the other. Not safe for concurrent use.
type Reader struct {
	Summary Summary

	each         func(*Request) error
	packed, text *bufio.Reader
	gzip         gzip.Reader
	firstLines   map[uint64]bool // the hashes of the files' first requests
}

// NewReader returns a reader that calls each for every request. each must not keep the request.
func NewReader(each func(*Request) error) *Reader {
	return &Reader{
		Summary:    Summary{Requests: map[Format]int64{}, Problems: []Problem{}},
		firstLines: map[uint64]bool{},
		each:       each, packed: bufio.NewReaderSize(nil, 64<<10), text: bufio.NewReaderSize(nil, maxLineBytes),
	}
}

// failure keeps the error of a file, so that it can be told from the errors of damaged content.
type failure struct {
	ctx  context.Context
	from io.Reader
	err  error
}

// Read implements io.Reader.
func (f *failure) Read(p []byte) (n int, err error) {
	if err = f.ctx.Err(); err == nil {
		n, err = f.from.Read(p)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		f.err = err
	}
	return n, err
}

var errDamaged = errors.New("the gzip file is damaged or cut off here, and its rest is missing")

// Read reads one file, which may be packed with gzip. The rest of a damaged one counts as an unreadable line.
func (r *Reader) Read(ctx context.Context, name string, content io.Reader) error {
	r.Summary.Files++
	file := &failure{ctx: ctx, from: content}
	var p parser
	var request Request
	at, isFirst := Problem{File: name}, true
	end := r.open(file)
	next, parse := r.line, p.parse
	if end == nil && r.hasTrail() {
		next = newTrail(r.text).next
		parse = func(record string, r *Request) error { return p.cloudTrail([]byte(record), r) }
	}
	for end == nil {
		at.Line++
		if at.Text, end = next(); errors.Is(end, errLong) {
			r.count(at, end)
			end = nil
			continue
		}
		if at.Text == "" || !r.count(at, parse(at.Text, &request)) {
			continue
		}
		if isFirst {
			r.countIfRepeated(at.Text)
			isFirst = false
		}
		r.Summary.Requests[request.Format]++
		if err := r.each(&request); err != nil {
			return err
		}
	}
	if file.err != nil {
		return fmt.Errorf("read %s: %w", name, file.err)
	}
	if errors.Is(end, errTrail) {
		r.count(at, end)
	} else if !errors.Is(end, io.EOF) {
		r.count(at, errDamaged)
	}
	return nil
}

// hasTrail reports whether the open file is one of CloudTrail. Each of its records counts as a line.
func (r *Reader) hasTrail() bool {
	start, _ := r.text.Peek(64) // an error comes again with the next read
	return isTrail(start)
}

// open makes r.text read the text of a file.
func (r *Reader) open(file io.Reader) error {
	r.packed.Reset(file)
	if start, _ := r.packed.Peek(2); string(start) != "\x1f\x8b" { // an error comes again with the next read
		r.text.Reset(savedtext.WithLineFeeds(savedtext.Reader(r.packed)))
		return nil
	}
	if err := r.gzip.Reset(r.packed); err != nil {
		return err
	}
	r.text.Reset(savedtext.WithLineFeeds(savedtext.Reader(&r.gzip)))
	return nil
}

func (r *Reader) countIfRepeated(firstLine string) {
	if hash := xxh3.HashString(firstLine); r.firstLines[hash] {
		r.Summary.RepeatedFiles++
	} else if len(r.firstLines) < maxFirstLines {
		r.firstLines[hash] = true
	}
}

// line returns the next line without the blanks around it. The last one comes with io.EOF.
func (r *Reader) line() (string, error) {
	line, err := r.text.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		start := string(line[:maxExampleBytes])
		for errors.Is(err, bufio.ErrBufferFull) {
			_, err = r.text.ReadSlice('\n') // another error comes again with the next read
		}
		return start, errLong
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", err
	}
	line = bytes.TrimPrefix(line, []byte("\ufeff")) // of a file that was joined to another
	return string(bytes.TrimSpace(line)), err
}

// count counts a line with the result of its parser, and reports whether it is a request.
func (r *Reader) count(line Problem, err error) bool {
	s := &r.Summary
	s.Lines++
	switch {
	case err == nil:
		return true
	case errors.Is(err, errNoRequest):
		s.OtherLines++
		return false
	}
	s.Unreadable++
	line.Cause = err.Error()
	for i := range s.Problems {
		if s.Problems[i].Cause == line.Cause {
			s.Problems[i].Lines++
			return false
		}
	}
	if len(s.Problems) < maxProblems {
		line.Lines, line.Text = 1, strings.Clone(line.Text[:min(len(line.Text), maxExampleBytes)])
		s.Problems = append(s.Problems, line)
	}
	return false
}
