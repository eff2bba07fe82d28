package savedtext

import "bufio"

// lineEnd is how the first line of a text ends.
type lineEnd int

const (
	endUnknown lineEnd = iota
	endInLF            // with or without a CR before it
	endInCR
)

// lineFeedReader replaces each bare CR by LF if the first line ends in one. In other texts a bare CR may be part of a
// name, so it stays.
type lineFeedReader struct {
	from  *bufio.Reader
	first lineEnd
}

// Read implements io.Reader.
func (r *lineFeedReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	for i := 0; i < n && r.first != endInLF; i++ {
		switch {
		case p[i] == '\n' && r.first == endUnknown:
			r.first = endInLF
		case p[i] == '\r' && !r.continuesWithLF(p[i+1:n]):
			p[i], r.first = '\n', endInCR
		}
	}
	return n, err
}

// continuesWithLF reports whether the next byte is LF: the first of rest, or else the first unread one.
func (r *lineFeedReader) continuesWithLF(rest []byte) bool {
	if len(rest) == 0 {
		rest, _ = r.from.Peek(1) // an error comes again with the next read
	}
	return len(rest) > 0 && rest[0] == '\n'
}
