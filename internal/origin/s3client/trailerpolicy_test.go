package s3client

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// trailerSizes are those of a body that is read ahead, of bodies that may be kept, and of one that streams.
var trailerSizes = []int{0, 1, 10_000, expectFrom + 1}

func noTrailers(o *Options) { o.NoTrailers = true }

// withTrailer adds a checksum that is known only once the body has ended, as a client's is.
func withTrailer(w *object.Write, name, value string) *object.Write {
	rest := w.Body.(*bytes.Reader)
	w.Trailer, w.TrailerValue = name, func() string {
		if rest.Len() > 0 {
			return ""
		}
		return value
	}
	return w
}

func TestAStoreWithoutTrailersGetsPlainBodies(t *testing.T) {
	const text = "123456789"
	for name, sum := range map[string]string{
		"Crc32":     "y/Q5Jg==",
		"Crc32c":    "4waSgw==",
		"Crc64nvme": "rosUhgp5mIg=",
		"Md5":       "JfnnlDI7RTiF9RgfG2JNCw==",
		"Sha1":      "98O8HYCOBHMq32eZZczDTKeuNEE=",
		"Sha256":    "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU=",
		"Sha512":    "2eZ2LdHI6vbWGzxhkvxAjU1tXxF20MKRabwk5xw/J0rSf81YEbMT1oH35V7ALXPUmclUVba1u1A6z1dPuo/+hQ==",
	} {
		s3 := newWriteLog(t, nil)
		w := withTrailer(putOf([]byte(text)), "X-Amz-Checksum-"+name, sum)
		w.Header = []object.Field{
			{Name: "x-amz-sdk-checksum-algorithm", Value: name},
			{Name: "X-Amz-Checksum-Algorithm", Value: name},
			{Name: "X-Amz-Checksum-Type", Value: "FULL_OBJECT"},
			{Name: "Content-Encoding", Value: "gzip"},
			{Name: "Content-Md5", Value: "for the store"},
		}
		if _, err := connect(t, s3.URL, noTrailers).Write(within(t), w, Call{}); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := s3.stored()[0]
		for field := range got.Header {
			if strings.Contains(field, "Checksum") || strings.Contains(field, "Trailer") || strings.Contains(field, "Decoded") {
				t.Errorf("%s: S3 got %s, want no field that announces a trailer", name, field)
			}
		}
		kept := got.Header.Get("Content-Encoding") + ", " + got.Header.Get("Content-Md5") + ", " + got.Header.Get(payloadHash)
		if want := "gzip, for the store, UNSIGNED-PAYLOAD"; string(got.body) != text || kept != want {
			t.Errorf("%s: got %q with %q, want %q with %q", name, got.body, kept, text, want)
		}
	}
}

func TestAWrongTrailerStoresNothing(t *testing.T) {
	s3 := newWriteLog(t, nil)
	endings := map[string]func(io.Reader) io.Reader{"after the last byte": iotest.HalfReader, "with the last byte": iotest.DataErrReader}
	for _, c := range []*Client{connect(t, s3.URL, noTrailers), connect(t, s3.URL, func(o *Options) { noTrailers(o); withRoom(t)(o) })} {
		for name := range checksumBytes {
			for _, size := range trailerSizes {
				for when, ending := range endings {
					w := withTrailer(putOf(numbered(size)), name, strings.Repeat("B", checksumLength(name)))
					w.Body = ending(w.Body)
					_, err := c.Write(within(t), w, Call{})
					refusal, _ := errors.AsType[*s3api.Error](err)
					isRefused := errors.Is(err, object.ErrUpload) && refusal != nil && refusal.Code == "BadDigest"
					if strings.Contains(name, "xxhash") { // the node cannot compute these
						isRefused = errors.Is(err, errTrailer)
					}
					if !isRefused {
						t.Errorf("%s, %d bytes that end %s: got %v, want a refusal", name, size, when, err)
					}
				}
			}
		}
	}
	for _, w := range s3.stored() {
		t.Errorf("S3 got all %d bytes of a body, want no complete request", len(w.body))
	}
}

func TestAClientsOwnSignatureKeepsItsTrailer(t *testing.T) {
	const body = "1\r\na\r\n0\r\nx-amz-checksum-crc32:AAAAAA==\r\n\r\n"
	s3 := newWriteLog(t, nil)
	w := withCRC32(signedWrite(http.MethodPut))
	w.Body, w.Length = strings.NewReader(body), int64(len(body))
	w.Header = append(w.Header, object.Field{Name: "X-Amz-Sdk-Checksum-Algorithm", Value: "CRC32"})
	if _, err := connect(t, s3.URL, noTrailers).Write(within(t), w, Call{}); err != nil {
		t.Fatal(err)
	}
	if got := s3.stored()[0]; string(got.body) != body || got.Header.Get("X-Amz-Sdk-Checksum-Algorithm") != "CRC32" {
		t.Errorf("got %q with %v, want the request unchanged", got.body, got.Header)
	}
}

// The parts lose their checksums, so their upload must not announce any. A copy's checksum is the store's own.
func TestAStoreWithoutTrailersExpectsNoChecksumsOfParts(t *testing.T) {
	s3 := newWriteLog(t, nil)
	c := connect(t, s3.URL, noTrailers)
	begin, copied := putOf(nil), putOf(nil)
	begin.Method, begin.Query, copied.Source = http.MethodPost, "uploads=", &object.Key{Bucket: "b", Name: "from"}
	for _, w := range []*object.Write{begin, copied} {
		w.Header = []object.Field{{Name: "X-Amz-Checksum-Algorithm", Value: "CRC32"}}
		_, _ = c.Write(within(t), w, Call{}) // the empty responses do not matter
	}
	got := ""
	for _, q := range s3.stored() {
		got += q.Method + ":" + q.Header.Get("X-Amz-Checksum-Algorithm") + " "
	}
	if want := "POST: PUT:CRC32 "; got != want {
		t.Errorf("got the algorithms %q, want %q", got, want)
	}
}

func avoidsTrailers(o *Options) { o.AvoidsTrailers = true }

// trailedPart returns a part of an upload with the right CRC32 in a trailer.
func trailedPart(body []byte) *object.Write {
	w := withTrailer(putOf(body), crc32Trailer, crc32Of(body))
	return asPart(w)
}

func asPart(w *object.Write) *object.Write {
	w.Query = "partNumber=1&uploadId=u"
	return w
}

func crc32Of(body []byte) string {
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(body)))
}

func TestOnlyAStoreOverHTTPSIsTrustedWithTrailersByDefault(t *testing.T) {
	for endpoint, want := range map[string][2]trailerUse{
		"http://s3.test": {omitTrailer, tryTrailer}, "https://s3.test": {sendTrailer, sendTrailer},
	} {
		c := connect(t, endpoint, avoidsTrailers)
		to := c.objects.(*direct)
		if got := [2]trailerUse{c.trailers.useFor(withCRC32(putOf(nil)), to), c.trailers.useFor(trailedPart(nil), to)}; got != want {
			t.Errorf("%s: got %v for an object and a part, want %v", endpoint, got, want)
		}
	}
}

func TestChecksumsInHeadersPassUnchangedByDefault(t *testing.T) {
	fields := []object.Field{
		{Name: "X-Amz-Checksum-Algorithm", Value: "CRC32"},
		{Name: "X-Amz-Sdk-Checksum-Algorithm", Value: "CRC32"},
		{Name: "X-Amz-Checksum-Type", Value: "FULL_OBJECT"},
		{Name: "X-Amz-Checksum-Crc32", Value: someCRC32},
	}
	for query, method := range map[string]string{"": "PUT", "uploads=": "POST", "partNumber=1&uploadId=u": "PUT", "uploadId=u": "POST"} {
		s3, w := newWriteLog(t, nil), putOf(nil)
		w.Method, w.Query, w.Header = method, query, fields
		_, _ = connect(t, s3.URL, avoidsTrailers).Write(within(t), w, Call{}) // the empty response does not matter
		got := s3.stored()[0]
		for _, f := range fields {
			if got.Header.Get(f.Name) != f.Value {
				t.Errorf("%s ?%s: got %s: %q, want %q", method, query, f.Name, got.Header.Get(f.Name), f.Value)
			}
		}
	}
}
