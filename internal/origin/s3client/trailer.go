package s3client

import (
	"encoding/base64"
	"io"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/object"
)

// uploadChunk is the chunk size for an upload in the aws-chunked encoding, which has a trailing checksum. AWS refuses
// chunks below 8 KiB, except for the last chunk. MinIO refuses chunks above 16 MiB.
const uploadChunk = 256 << 10

var errTrailer = &object.OriginError{
	Status: http.StatusBadRequest, Code: "InvalidRequest",
	Message: "The value specified in the x-amz-trailer header is not supported",
}

// checksumBytes maps each checksum header that S3 supports to the size of the checksum in bytes.
var checksumBytes = map[string]int{
	"x-amz-checksum-crc32": 4, "x-amz-checksum-crc32c": 4, "x-amz-checksum-crc64nvme": 8,
	"x-amz-checksum-md5": 16, "x-amz-checksum-sha1": 20, "x-amz-checksum-sha256": 32, "x-amz-checksum-sha512": 64,
	"x-amz-checksum-xxhash64": 8, "x-amz-checksum-xxhash3": 8, "x-amz-checksum-xxhash128": 16,
}

// checksumLength returns the length of a checksum's value in a trailer.
func checksumLength(name string) int {
	return base64.StdEncoding.EncodedLen(checksumBytes[strings.ToLower(name)])
}

// setChunkedBody sets a request's body to content in the aws-chunked encoding, with a trailing checksum (S3 API
// reference, "Checking object integrity: Using trailing checksums"). checksum is called after the last byte of content
// has been read.
func setChunkedBody(q *http.Request, w *object.Write, content io.Reader, checksum func() string) {
	q.Body = io.NopCloser(&chunked{content: content, left: w.Length, name: w.Trailer, checksum: checksum})
	q.ContentLength = w.Length/uploadChunk*encodedChunk(uploadChunk) + encodedChunk(w.Length%uploadChunk) +
		int64(len(lastChunk(w.Trailer, ""))+checksumLength(w.Trailer))
	q.Header.Set("X-Amz-Trailer", w.Trailer)
	q.Header.Set("X-Amz-Decoded-Content-Length", strconv.FormatInt(w.Length, 10))
	q.Header.Add("Content-Encoding", "aws-chunked")
}

// encodedChunk returns the encoded length of a chunk with size bytes of content, or 0 if size is 0.
func encodedChunk(size int64) int64 {
	if size == 0 {
		return 0
	}
	return int64(len(chunkStart(size))) + size + int64(len("\r\n"))
}

func chunkStart(size int64) string { return strconv.FormatInt(size, 16) + "\r\n" }

func lastChunk(name, checksum string) string { return "0\r\n" + name + ":" + checksum + "\r\n\r\n" }

// chunked is a reader that applies the aws-chunked encoding to the field content. If content has fewer bytes than
// announced, it must return an error other than io.EOF.
type chunked struct {
	content  io.Reader
	left     int64 // how many bytes of content are still unread
	name     string
	checksum func() string

	framing string // chunk delimiters or the trailer, to be sent before any more content
	inChunk int64  // content bytes left in the current chunk
	ended   bool   // the last chunk and the trailer have been added to framing
}

func (c *chunked) Read(p []byte) (int, error) {
	if c.inChunk == 0 && !c.ended {
		c.inChunk, c.ended = min(c.left, uploadChunk), c.left == 0
		if c.ended {
			c.framing += lastChunk(c.name, c.checksum())
		} else {
			c.framing += chunkStart(c.inChunk)
		}
	}
	framed := copy(p, c.framing)
	c.framing, p = c.framing[framed:], p[framed:]
	switch {
	case c.ended && framed == 0:
		return 0, io.EOF
	case c.ended, len(p) == 0:
		return framed, nil
	}
	n, err := c.content.Read(p[:min(int64(len(p)), c.inChunk)])
	c.left, c.inChunk = c.left-int64(n), c.inChunk-int64(n)
	if c.inChunk == 0 {
		c.framing = "\r\n"
	}
	if err == io.EOF && c.left == 0 {
		err = nil
	}
	return framed + n, err
}
