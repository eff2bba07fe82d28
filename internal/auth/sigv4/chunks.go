package sigv4

import (
	"bufio"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"strconv"
	"strings"

	"rookery/internal/auth/authn"
)

// maxChunkLine is the longest line between chunks. S3's own have less than 200 bytes.
const maxChunkLine = 1 << 10

// chunkReader decodes a body with the encoding "aws-chunked": chunks with a length, and possibly a signature,
// in front of each, an empty one at the end, and possibly a trailer after it. It returns the last byte only when
// it has read and verified everything.
type chunkReader struct {
	from       *bufio.Reader
	left       int64            // bytes of the body that are still to return
	inChunk    int64            // bytes of the current chunk that are still to read
	started    bool             // the first chunk has begun
	signatures *chunkSignatures // nil if the chunks are not signed
	expected   string           // the name of the trailer in lower case; "" for none
	trailer    string           // its value
	err        error            // the first error, which all later reads return too
}

func newChunkReader(from io.Reader, length int64) *chunkReader {
	return &chunkReader{from: bufio.NewReaderSize(from, 32<<10), left: length}
}

func (c *chunkReader) Read(p []byte) (int, error) {
	if c.err != nil || len(p) == 0 {
		return 0, c.err
	}
	n, err := c.read(p)
	c.left -= int64(n)
	switch {
	case errors.Is(err, io.EOF): // in the middle of the body
		err = fmt.Errorf("%w: %w", ErrBody, io.ErrUnexpectedEOF)
	case err == nil && c.left == 0:
		err = io.EOF
	}
	c.err = err
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	return n, err
}

// read returns some bytes of the body. With the last one, or for an empty body, it has read the end too.
func (c *chunkReader) read(p []byte) (int, error) {
	if c.left == 0 {
		return 0, c.finish()
	}
	if c.inChunk == 0 {
		if err := c.next(); err != nil {
			return 0, err
		}
		if c.inChunk == 0 || c.inChunk > c.left {
			return 0, ErrLength
		}
	}
	most := min(int64(len(p)), c.inChunk)
	if c.left > 1 {
		most = min(most, c.left-1) // the last byte is returned alone
	}
	n, err := c.from.Read(p[:most])
	c.inChunk -= int64(n)
	c.signatures.add(p[:n])
	if err == nil && int64(n) == c.left {
		err = c.finish()
	}
	return n, err
}

// finish reads the last chunk, which is empty, and the trailer. Only line ends may follow.
func (c *chunkReader) finish() error {
	if err := c.next(); err != nil {
		return err
	}
	if c.inChunk != 0 {
		return ErrLength
	}
	if err := c.signatures.endChunk(); err != nil {
		return err
	}
	if err := c.readTrailer(); err != nil {
		return err
	}
	rest, err := io.ReadAll(io.LimitReader(c.from, maxChunkLine))
	if err == nil && (len(rest) == maxChunkLine || strings.Trim(string(rest), "\r\n") != "") {
		return ErrLength
	}
	return err
}

// next reads the line before a chunk, and verifies the chunk before it.
func (c *chunkReader) next() error {
	if c.started {
		if line, err := c.line(); err != nil || line != "" {
			return errors.Join(fmt.Errorf("%w: a chunk is longer than its line says", ErrBody), err)
		}
		if err := c.signatures.endChunk(); err != nil {
			return err
		}
	}
	c.started = true
	line, err := c.line()
	if err != nil {
		return err
	}
	length, extension, _ := strings.Cut(line, ";")
	if c.inChunk, err = strconv.ParseInt(length, 16, 64); err != nil || c.inChunk < 0 || length[0] == '+' {
		return fmt.Errorf("%w: a chunk has no length", ErrBody)
	}
	return c.signatures.begin(extension)
}

// readTrailer reads the lines after the last chunk, until an empty one. Some clients send another empty line
// before the signature, or before everything.
func (c *chunkReader) readTrailer() error {
	for empty := 0; empty < 3; {
		line, err := c.line()
		switch {
		case errors.Is(err, io.EOF) && empty > 0: // the body has its end, and no trailer
			return ErrTrailer
		case err != nil:
			return err
		case line == "" && c.hasTrailer():
			return nil
		case line == "":
			empty++
			continue
		}
		if err := c.readTrailerField(line); err != nil {
			return err
		}
	}
	return fmt.Errorf("%w: it has no checksum or no signature", ErrTrailer)
}

// hasTrailer reports whether the whole trailer was read.
func (c *chunkReader) hasTrailer() bool {
	return c.expected == "" || c.trailer != "" && (c.signatures == nil || c.signatures.trailed)
}

func (c *chunkReader) readTrailerField(line string) error {
	name, value, _ := strings.Cut(line, ":")
	value = strings.TrimSpace(value)
	switch name = strings.ToLower(strings.TrimSpace(name)); {
	case name == c.expected && !isChecksum(value):
		return ErrChecksum
	case name == c.expected && c.trailer == "":
		c.trailer = value
		return nil
	case name == "x-amz-trailer-signature" && c.signatures != nil && c.trailer != "":
		return c.signatures.checkTrailer(c.expected+":"+c.trailer+"\n", value)
	}
	return fmt.Errorf("%w: it has %.40q", ErrTrailer, line)
}

// isChecksum accepts base64, which cannot end the line that it is written to.
func isChecksum(value string) bool {
	return value != "" && len(value) <= 128 &&
		strings.Trim(value, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=-") == ""
}

// line reads a line without its end.
func (c *chunkReader) line() (string, error) {
	var line []byte
	for {
		b, err := c.from.ReadByte()
		switch {
		case err != nil:
			return "", err
		case b == '\n':
			return strings.TrimSuffix(string(line), "\r"), nil
		case len(line) == maxChunkLine:
			return "", fmt.Errorf("%w: a line between chunks is too long", ErrBody)
		}
		line = append(line, b)
	}
}

// chunkSignatures verifies the signatures of chunks. Each covers the one before it, and the first covers that of
// the header. Its methods do nothing for nil.
type chunkSignatures struct {
	key     [sha256.Size]byte
	scope   string // the time and the scope of the credential, as lines of the signed text
	last    string // the signature before that of the current chunk
	given   string // that of the current chunk
	sum     hash.Hash
	trailed bool // the trailer was signed
}

const chunkSignature = "chunk-signature="

// emptySum is the SHA-256 of nothing.
const emptySum = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

// begin starts a chunk with the text after its length.
func (s *chunkSignatures) begin(extension string) error {
	if s == nil {
		return nil
	}
	given, ok := strings.CutPrefix(extension, chunkSignature)
	if !ok {
		return fmt.Errorf("%w: a chunk has no signature", ErrBody)
	}
	s.given, s.sum = given, sha256.New()
	return nil
}

func (s *chunkSignatures) add(p []byte) {
	if s != nil {
		s.sum.Write(p)
	}
}

func (s *chunkSignatures) endChunk() error {
	if s == nil {
		return nil
	}
	sum := hex.EncodeToString(s.sum.Sum(nil))
	return s.check("AWS4-HMAC-SHA256-PAYLOAD\n"+s.scope+"\n"+s.last+"\n"+emptySum+"\n"+sum, s.given)
}

func (s *chunkSignatures) checkTrailer(lines, given string) error {
	sum := sha256.Sum256([]byte(lines))
	s.trailed = true
	return s.check("AWS4-HMAC-SHA256-TRAILER\n"+s.scope+"\n"+s.last+"\n"+hex.EncodeToString(sum[:]), given)
}

func (s *chunkSignatures) check(text, given string) error {
	mac := hmacSHA256(s.key[:], text)
	want := hex.EncodeToString(mac[:])
	if subtle.ConstantTimeCompare([]byte(want), []byte(given)) != 1 {
		return &authn.Denied{Reason: authn.BadSignature, Told: authn.WrongSignature}
	}
	s.last = want
	return nil
}
