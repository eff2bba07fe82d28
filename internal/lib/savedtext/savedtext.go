// Package savedtext reads text as editors and shells save it: in UTF-8, or in UTF-16 with a byte order mark, and with
// lines that end in LF, CRLF or CR.
package savedtext

import (
	"bytes"
	"io"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// newDecoder returns a decoder that removes a byte order mark, and decodes UTF-16 if the mark says so. It replaces
// damaged UTF-16 by U+FFFD, and leaves the bytes of any other text as they are.
func newDecoder() transform.Transformer { return unicode.BOMOverride(transform.Nop) }

// UTF8 returns the text in UTF-8 and without a byte order mark.
func UTF8(text []byte) []byte {
	decoded, _, _ := transform.Bytes(newDecoder(), text) // the decoder accepts all bytes
	return decoded
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Text returns the text in UTF-8, without a byte order mark, and with LF for each line end.
func Text(text []byte) string { return lineEnds.Replace(string(UTF8(text))) }

// PEM returns a text of PEM blocks in the form that encoding/pem and crypto/tls accept. The text
// may be several files joined together, each with its own byte order mark.
func PEM(text []byte) []byte {
	lines := strings.Split(strings.ReplaceAll(Text(text), "\ufeff", ""), "\n")
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return []byte(strings.Join(lines, "\n"))
}

// Reader returns a stream of text in UTF-8 and without a byte order mark. Damaged UTF-16 becomes invalid UTF-8, so that
// a caller finds damage in either encoding with utf8.Valid.
func Reader(text io.Reader) io.Reader { return transform.NewReader(text, damageKeeper{newDecoder()}) }

// damageKeeper replaces each U+FFFD that its decoder makes by invalid bytes. In a UTF-8 text that character stays,
// because an object's name may contain it.
type damageKeeper struct{ transform.Transformer }

// Transform implements transform.Transformer.
func (k damageKeeper) Transform(dst, src []byte, atEOF bool) (nDst, nSrc int, err error) {
	nDst, nSrc, err = k.Transformer.Transform(dst, src, atEOF)
	if isCopy := bytes.HasSuffix(src[:nSrc], dst[:nDst]); !isCopy {
		copy(dst, bytes.ReplaceAll(dst[:nDst], []byte("\ufffd"), []byte("\xff\xff\xff")))
	}
	return nDst, nSrc, err
}
