package s3api

import (
	"bufio"
	"encoding/xml"
	"errors"
	"io"
	"strings"
)

// maxXMLToken is the size of the longest tag, comment or text. encoding/xml holds a whole token in memory, and needs
// many times its size for attributes.
const maxXMLToken = 16 << 10

// xmlReader reads a client's XML as a stream, in little memory. The caller descends only into elements that it knows,
// which limits the depth. Errors are ErrMalformedXML and those of the body.
type xmlReader struct {
	from    *bufio.Reader
	decoder *xml.Decoder
	left    int64 // bytes that the document may still have
	inToken int   // bytes of the current token
	err     error // of the body
}

func newXMLReader(body io.Reader, most int64) *xmlReader {
	x := &xmlReader{from: bufio.NewReader(body), left: most}
	x.decoder = xml.NewDecoder(x) // uses ReadByte, and has no buffer of its own
	return x
}

// document reads a document with the given root to its end, and calls child as children does.
func (x *xmlReader) document(root string, child func(name string) error) error {
	const byteOrderMark = "\ufeff"
	first, err := x.from.Peek(len(byteOrderMark))
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if string(first) == byteOrderMark {
		_, _ = x.from.Discard(len(first)) // they are in the buffer
	}
	tag, err := x.tag()
	if start, ok := tag.(xml.StartElement); !ok || start.Name.Local != root {
		return x.fault(err)
	}
	if err := x.children(child); err != nil {
		return err
	}
	if _, err := x.tag(); !errors.Is(err, io.EOF) {
		return x.fault(err)
	}
	return nil
}

// children reads up to the end of the current element. It calls child after each start tag, which must read that
// element.
func (x *xmlReader) children(child func(name string) error) error {
	for {
		switch tag, err := x.tag(); tag := tag.(type) {
		case xml.EndElement:
			return nil
		case xml.StartElement:
			if err := child(tag.Name.Local); err != nil {
				return err
			}
		default:
			return x.fault(err)
		}
	}
}

// text reads up to the end of an element that has only text, of at most the given size.
func (x *xmlReader) text(most int) (string, error) {
	var text strings.Builder
	for {
		switch token, err := x.token(); token := token.(type) {
		case xml.EndElement:
			return text.String(), nil
		case xml.Comment:
		case xml.CharData:
			if text.Len()+len(token) > most {
				return "", ErrMalformedXML
			}
			text.Write(token)
		default:
			return "", x.fault(err)
		}
	}
}

// tag returns the next token that is no white space, comment or processing instruction.
func (x *xmlReader) tag() (xml.Token, error) {
	for {
		x.skipSpace()
		token, err := x.token()
		switch token.(type) {
		case xml.Comment, xml.ProcInst:
		default:
			return token, err
		}
	}
}

func (x *xmlReader) token() (xml.Token, error) {
	x.inToken = 0
	return x.decoder.Token()
}

// skipSpace skips white space between elements, so that it does not count as one long token.
func (x *xmlReader) skipSpace() {
	for {
		x.inToken = 0
		b, err := x.ReadByte()
		if err != nil {
			return // the next token meets it again
		}
		if b != ' ' && b != '\t' && b != '\r' && b != '\n' {
			x.left++
			_ = x.from.UnreadByte() // a byte was just read
			return
		}
	}
}

// fault returns the error for an unexpected token: that of the body, if it is the reason.
func (x *xmlReader) fault(err error) error {
	if err != nil && x.err != nil && !errors.Is(x.err, io.EOF) {
		return x.err
	}
	return ErrMalformedXML
}

// ReadByte enforces the limits on bytes.
func (x *xmlReader) ReadByte() (b byte, err error) {
	if x.err == nil {
		b, x.err = x.from.ReadByte()
		x.left--
		x.inToken++
	}
	if x.err == nil && (x.left < 0 || x.inToken > maxXMLToken) {
		x.err = ErrMalformedXML
	}
	return b, x.err
}

// Read exists for xml.NewDecoder, which only calls ReadByte.
func (x *xmlReader) Read([]byte) (int, error) { return 0, errors.ErrUnsupported }
