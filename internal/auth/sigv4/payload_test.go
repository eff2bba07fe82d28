package sigv4_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
)

// chunkedExample is a body with signed chunks, as in the S3 API reference ("Signature Calculations for the
// Authorization Header: Transferring Payload in Multiple Chunks").
type chunkedExample struct {
	payload, trailer string // header fields
	signature        string
	signedHeaders    string
	body             string
}

func chunk(length, signature string, data string) string {
	return length + ";chunk-signature=" + signature + "\r\n" + data + "\r\n"
}

var (
	manyAs = strings.Repeat("a", 65536)
	fewAs  = strings.Repeat("a", 1024)
)

var chunkedExamples = map[string]chunkedExample{
	"signed chunks": {
		payload: "STREAMING-AWS4-HMAC-SHA256-PAYLOAD", signature: "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9",
		signedHeaders: "content-encoding;content-length;host;x-amz-content-sha256;x-amz-date;" +
			"x-amz-decoded-content-length;x-amz-storage-class",
		body: chunk("10000", "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648", manyAs) +
			chunk("400", "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497", fewAs) +
			chunk("0", "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9", ""),
	},
	"signed chunks and a trailer": {
		payload: "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER", trailer: "x-amz-checksum-crc32c",
		signature: "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e",
		signedHeaders: "content-encoding;host;x-amz-content-sha256;x-amz-date;" +
			"x-amz-decoded-content-length;x-amz-storage-class;x-amz-trailer",
		body: chunk("10000", "b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2", manyAs) +
			chunk("400", "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7", fewAs) +
			"0;chunk-signature=2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992\r\n" +
			"x-amz-checksum-crc32c:sOO8/Q==\r\n" +
			"x-amz-trailer-signature:d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n",
	},
}

func (e *chunkedExample) request() *auth.Request {
	h := http.Header{
		"X-Amz-Date": {"20130524T000000Z"}, "X-Amz-Content-Sha256": {e.payload}, "X-Amz-Storage-Class": {"REDUCED_REDUNDANCY"},
		"X-Amz-Decoded-Content-Length": {"66560"}, "Content-Encoding": {"aws-chunked"}, "Content-Length": {"66824"},
		"Authorization": {"AWS4-HMAC-SHA256 Credential=" + exampleKey +
			"/20130524/us-east-1/s3/aws4_request,SignedHeaders=" + e.signedHeaders + ",Signature=" + e.signature},
	}
	if e.trailer != "" {
		h["X-Amz-Trailer"] = []string{e.trailer}
	}
	return &auth.Request{Method: "PUT", Target: "/examplebucket/chunkObject.txt", Host: "s3.amazonaws.com", Header: h, Action: auth.Read}
}

func guardOf(s *sigv4.Verifier) *auth.Guard { return auth.NewGuard(false, []auth.Scheme{s}, nil) }

func TestSignedChunksOfS3Examples(t *testing.T) {
	s := newSigV4(t, exampleTime)
	for name, e := range chunkedExamples {
		t.Run(name, func(t *testing.T) {
			r := e.request()
			if _, err := guardOf(s).Authorize(t.Context(), r); err != nil {
				t.Fatal(err)
			}
			for way, from := range map[string]io.Reader{
				"at once": strings.NewReader(e.body), "in single bytes": iotest.OneByteReader(strings.NewReader(e.body)),
			} {
				p, err := guardOf(s).Payload(t.Context(), r, from, int64(len(e.body)))
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(p.Body)
				if err != nil || string(got) != manyAs+fewAs || p.Length != 66560 || p.Hash != "UNSIGNED-PAYLOAD" {
					t.Errorf("%s: %d bytes of %d, %s: %v", way, len(got), p.Length, p.Hash, err)
				}
				if e.trailer != "" && (p.Trailer != e.trailer || p.TrailerValue() != "sOO8/Q==") {
					t.Errorf("%s: trailer %s: %q", way, p.Trailer, p.TrailerValue())
				}
			}
		})
	}
}

// TestChangedChunksNeverEnd changes the body at many offsets. Whatever was changed, the last byte does not come.
func TestChangedChunksNeverEnd(t *testing.T) {
	s := newSigV4(t, exampleTime)
	for name, e := range chunkedExamples {
		t.Run(name, func(t *testing.T) {
			lines := len(e.body) - 600 // the end, with lines of all kinds
			offsets := []int{0, 3, 20, 85, 90, 50_000, 65_620, 65_630, 65_700}
			for at := lines; at < len(e.body); at += 7 {
				offsets = append(offsets, at)
			}
			for _, at := range offsets {
				changed := []byte(e.body)
				changed[at] ^= 1
				p, err := guardOf(s).Payload(t.Context(), e.request(), bytes.NewReader(changed), int64(len(changed)))
				if err != nil {
					t.Fatal(err)
				}
				got, err := io.ReadAll(p.Body)
				if err == nil && string(got) == manyAs+fewAs && strings.EqualFold(string(changed), e.body) {
					continue // another case of a letter that has none
				}
				if err == nil || len(got) >= 66560 {
					t.Errorf("byte %d (%q): %d bytes, %v", at, changed[at], len(got), err)
				}
			}
		})
	}
}

func TestUnsignedChunks(t *testing.T) {
	const sum = "x-amz-checksum-crc32:NhCmhg==\r\n\r\n"
	s := newSigV4(t, exampleTime)
	for _, c := range []struct {
		name, length, body string
		want               string
		err                error
	}{
		{"one chunk", "5", "5\r\nhello\r\n0\r\n" + sum, "hello", nil},
		{"two chunks", "5", "2\r\nhe\r\n3\r\nllo\r\n0\r\n" + sum, "hello", nil},
		{"an empty line before the trailer", "5", "5\r\nhello\r\n0\r\n\r\n" + sum, "hello", nil},
		{"too long", "4", "5\r\nhello\r\n0\r\n" + sum, "", sigv4.ErrLength},
		{"two chunks, too long", "4", "4\r\nhell\r\n1\r\no\r\n0\r\n" + sum, "", sigv4.ErrLength},
		{"too short", "6", "5\r\nhello\r\n0\r\n" + sum, "", sigv4.ErrLength},
		{"no end", "5", "5\r\nhello\r\n", "", sigv4.ErrBody},
		{"no trailer", "5", "5\r\nhello\r\n0\r\n\r\n", "", sigv4.ErrTrailer},
		{"another trailer", "5", "5\r\nhello\r\n0\r\nx-amz-meta-a:b\r\n\r\n", "", sigv4.ErrTrailer},
		{"two trailers", "5", "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n" + sum, "", sigv4.ErrTrailer},
		{"a trailer with a line end", "5", "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:Nh\rCmhg==\r\n\r\n", "", sigv4.ErrChecksum},
		{"a negative length", "5", "-5\r\nhello\r\n0\r\n" + sum, "", sigv4.ErrBody},
		{"an endless line", "5", strings.Repeat("5", 5000), "", sigv4.ErrBody},
		{"cut in the middle", "5", "5\r\nhe", "", sigv4.ErrBody},
	} {
		r := exampleRequest("/examplebucket/k", "host", "0", "X-Amz-Decoded-Content-Length",
			c.length, "X-Amz-Trailer", "x-amz-checksum-crc32")
		r.Header.(http.Header)["X-Amz-Content-Sha256"] = []string{"STREAMING-UNSIGNED-PAYLOAD-TRAILER"}
		p, err := guardOf(s).Payload(t.Context(), r, strings.NewReader(c.body), int64(len(c.body)))
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		got, err := io.ReadAll(p.Body)
		switch {
		case !errors.Is(err, c.err):
			t.Errorf("%s: %q, %v", c.name, got, err)
		case c.err == nil && (string(got) != c.want || p.TrailerValue() != "NhCmhg=="):
			t.Errorf("%s: %q, %q, %v", c.name, got, p.TrailerValue(), err)
		}
	}
}

// TestUnsignedChunksWithoutTrailer expects that no trailer comes unless it was announced.
func TestUnsignedChunksWithoutTrailer(t *testing.T) {
	for body, want := range map[string]error{
		"5\r\nhello\r\n0\r\n\r\n": nil, "5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n": sigv4.ErrTrailer,
	} {
		r := exampleRequest("/examplebucket/k", "host", "0", "X-Amz-Decoded-Content-Length", "5")
		r.Header.(http.Header)["X-Amz-Content-Sha256"] = []string{"STREAMING-UNSIGNED-PAYLOAD-TRAILER"}
		p, err := guardOf(newSigV4(t, exampleTime)).Payload(t.Context(), r, strings.NewReader(body), int64(len(body)))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := io.ReadAll(p.Body); !errors.Is(err, want) || want == nil && string(got) != "hello" || p.Trailer != "" {
			t.Errorf("%q: %q with the trailer %q: %v, want %v", body, got, p.Trailer, err, want)
		}
	}
}

// TestOnlyNamedKeysChangeBuckets checks every scheme and action.
func TestOnlyNamedKeysChangeBuckets(t *testing.T) {
	for _, c := range []struct {
		actions []auth.Action
		may     []auth.Action
	}{
		{nil, []auth.Action{auth.Read, auth.List, auth.Buckets}},
		{[]auth.Action{auth.Write}, []auth.Action{auth.Write, auth.Buckets}},
		{[]auth.Action{auth.Read, auth.Delete}, []auth.Action{auth.Read, auth.Delete, auth.Buckets}},
	} {
		s, err := sigv4.New([]sigv4.Key{{AccessKey: exampleKey, Secret: exampleSecret, Actions: c.actions}}, func() time.Time {
			return exampleTime
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, action := range []auth.Action{auth.Read, auth.List, auth.Buckets, auth.Write, auth.Delete} {
			e := chunkedExamples["signed chunks"]
			r := e.request()
			r.Action = action
			_, err := guardOf(s).Authorize(t.Context(), r)
			if want := slices.Contains(c.may, action); want != (err == nil) {
				t.Errorf("a key for %v and the action %v: %v", c.actions, action, err)
			}
		}
	}
	for name, g := range map[string]*auth.Guard{
		"none": nil, "open": auth.NewGuard(true, nil, nil), "tokens": auth.NewGuard(false, []auth.Scheme{anyone{}}, nil),
	} {
		for _, action := range []auth.Action{auth.Write, auth.Delete} {
			if _, err := g.Authorize(t.Context(),
				&auth.Request{Method: "PUT", Target: "/b/k", Header: http.Header{}, Action: action}); err == nil {
				t.Errorf("guard %s allows %v", name, action)
			}
		}
	}
}

// anyone is a scheme that accepts every request.
type anyone struct{}

func (anyone) Identify(context.Context, *auth.Request) (*auth.Identity, error) {
	return &auth.Identity{Scheme: "jwt", Subject: "ann"}, nil
}
