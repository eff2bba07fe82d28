package savedtext

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"iter"
	"unicode/utf16"
	"unicode/utf8"
)

// Reader returns the text in UTF-8 and without a byte order mark, as UTF8 does, but piece by piece.
// Half of a surrogate pair becomes a byte that is not valid UTF-8. If the first line ends in a bare CR, as some
// spreadsheets for the Mac save it, each bare CR becomes LF.
func Reader(text io.Reader) io.Reader {
	return &lineFeedReader{from: bufio.NewReader(utf8Reader(text))}
}

func utf8Reader(text io.Reader) io.Reader {
	from := bufio.NewReader(text)
	start, _ := from.Peek(3) // an error comes again with the next read
	switch {
	case bytes.HasPrefix(start, []byte{0xff, 0xfe}):
		_, _ = from.Discard(2) // they are in the buffer
		return &utf16Reader{from: from, order: binary.LittleEndian}
	case bytes.HasPrefix(start, []byte{0xfe, 0xff}):
		_, _ = from.Discard(2)
		return &utf16Reader{from: from, order: binary.BigEndian}
	case bytes.HasPrefix(start, []byte("\ufeff")):
		_, _ = from.Discard(3)
	}
	return from
}

// utf16Reader decodes UTF-16.
type utf16Reader struct {
	from  *bufio.Reader
	order binary.ByteOrder
	high  rune   // the first half of a surrogate pair; 0 for none
	text  []byte // decoded
	read  int    // how much of text has been read
}

// invalid stands for what is not a character.
const invalid = 0xff

// Read implements io.Reader.
func (u *utf16Reader) Read(p []byte) (int, error) {
	for u.read == len(u.text) {
		u.text, u.read = u.text[:0], 0
		if err := u.decodeBuffered(); err != nil {
			return 0, err
		}
	}
	n := copy(p, u.text[u.read:])
	u.read += n
	return n, nil
}

// decodeBuffered waits for one code unit, and decodes all that have arrived.
func (u *utf16Reader) decodeBuffered() error {
	units, err := u.from.Peek(max(2, u.from.Buffered()&^1))
	switch {
	case errors.Is(err, io.EOF) && (len(units) == 1 || u.high != 0):
		u.high, u.text = 0, append(u.text, invalid)
	case err != nil:
		return err
	}
	for i := 0; i+1 < len(units); i += 2 {
		u.decode(rune(u.order.Uint16(units[i:])))
	}
	_, err = u.from.Discard(len(units))
	return err
}

func (u *utf16Reader) decode(r rune) {
	high := u.high
	u.high = 0
	switch {
	case high != 0 && utf16.DecodeRune(high, r) != utf8.RuneError:
		u.text = utf8.AppendRune(u.text, utf16.DecodeRune(high, r))
		return
	case high != 0:
		u.text = append(u.text, invalid)
	}
	switch {
	case r >= 0xd800 && r < 0xdc00:
		u.high = r
	case utf16.IsSurrogate(r):
		u.text = append(u.text, invalid)
	default:
		u.text = utf8.AppendRune(u.text, r)
	}
}

// BareCR is the text of a LineError for a bare CR in a file whose first line has another end.
const BareCR = "has a carriage return in it: save the file with Unix or Windows line ends"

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
		from := bufio.NewReaderSize(Reader(text), max(longest+1024, 4096)) // some blanks may follow the line
		for n := 1; ; n++ {
			line, err := from.ReadSlice('\n')
			if err != nil && !errors.Is(err, io.EOF) && !errors.Is(err, bufio.ErrBufferFull) {
				yield("", err)
				return
			}
			line = bytes.TrimRight(line, " \t\r\n")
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
	case bytes.IndexByte(line, '\r') >= 0 && bytes.IndexByte(line, 0) < 0: // not UTF-16 without a mark
		return BareCR
	case len(line) > longest:
		return fmt.Sprintf("has %d bytes or more, and at most %d are possible", len(line), longest)
	case bytes.IndexByte(line, 0) >= 0:
		return "has a zero byte: save the file as UTF-8"
	case !utf8.Valid(line):
		return "is not UTF-8: save the file as UTF-8"
	}
	return ""
}
