package savedtext

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"unicode/utf8"
)

// LineError is an invalid line.
type LineError struct {
	Line int // the first is 1
	Text string
}

func (e *LineError) Error() string { return fmt.Sprintf("line %d %s", e.Line, e.Text) }

// Lines returns the lines of a text, of at most longest bytes each. It removes line ends and the blanks before them,
// and leaves out empty lines. The error of an invalid line is a *LineError, and the last one.
func Lines(text io.Reader, longest int) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		from := bufio.NewReaderSize(WithLineFeeds(Reader(text)), max(longest+1024, 4096)) // blanks may follow a line
		for n := 1; ; n++ {
			line, err := from.ReadSlice('\n')
			if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, bufio.ErrBufferFull) {
				yield("", err)
				return
			}
			line = bytes.TrimRight(line, " \t\n")
			if problem := problemOf(line, longest); problem != "" || errors.Is(err, bufio.ErrBufferFull) {
				if problem == "" {
					problem = "is too long"
				}
				yield("", &LineError{n, problem})
				return
			}
			if len(line) > 0 && !yield(string(line), nil) || err != nil {
				return
			}
		}
	}
}

func problemOf(line []byte, longest int) string {
	switch {
	case len(line) > longest:
		return fmt.Sprintf("has %d bytes or more, and at most %d are possible", len(line), longest)
	case bytes.IndexByte(line, 0) >= 0:
		return "has a zero byte: save the file as UTF-8"
	case !utf8.Valid(line):
		return "is not UTF-8: save the file as UTF-8"
	}
	return ""
}
