package savedtext

import (
	"bytes"
	"io"
)

// WithLineFeeds returns a stream of UTF-8 text with LF for each line end.
func WithLineFeeds(text io.Reader) io.Reader { return &lineFeedReader{from: text} }

// TableWithLineFeeds is WithLineFeeds for CSV. A CR between quotation marks stays, because it belongs to its cell.
func TableWithLineFeeds(text io.Reader) io.Reader { return &lineFeedReader{from: text, isTable: true} }

type lineFeedReader struct {
	from     io.Reader
	isTable  bool
	isQuoted bool
	afterCR  bool // the last byte was a CR that became LF
}

// Read implements io.Reader.
func (r *lineFeedReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if !r.isTable && !r.afterCR && bytes.IndexByte(p[:n], '\r') < 0 {
		return n, err
	}
	kept := p[:0]
	for _, b := range p[:n] {
		endsCRLF := r.afterCR && b == '\n'
		r.afterCR = b == '\r' && !r.isQuoted
		if r.isTable && b == '"' {
			r.isQuoted = !r.isQuoted
		}
		switch {
		case r.afterCR:
			kept = append(kept, '\n')
		case !endsCRLF:
			kept = append(kept, b)
		}
	}
	return len(kept), err
}
