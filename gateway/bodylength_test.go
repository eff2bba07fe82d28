package gateway_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/gateway"
	"rookery/internal/object"
)

// chunked returns the end of a header and a body with Transfer-Encoding.
func chunked(body string) string {
	if body == "" {
		return "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n"
	}
	return fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n0\r\n\r\n", len(body), body)
}

// sized returns the end of a header and a body with Content-Length.
func sized(body string) string { return fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(body), body) }

// bodyLengths are uploads of "hello", or attempts at them. S3 must get all of the first three, and of no other.
var bodyLengths = []struct {
	decoded, rest string
	isEncoded     bool
	status        int
}{
	{"5", chunked("hello"), false, 200},
	{"5", sized("hello"), false, 200},
	{"5", chunked("5\r\nhello\r\n0\r\n\r\n"), true, 200},
	{"", chunked("hello"), false, 411},
	{"4", chunked("hello"), false, 400},
	{"6", chunked("hello"), false, 400},
	{"0", chunked("hello"), false, 400},
	{"5", chunked(""), false, 400},
	{"5", sized(""), false, 400},
	{"5", sized(""), true, 400},
	{"4", sized("hello"), false, 400},
	{"5", sized("5\r\nhello\r\n0\r\n\r\n"), false, 400},
	{"4", sized("5\r\nhello\r\n0\r\n\r\n"), true, 400},
	{"6", chunked("5\r\nhello\r\n0\r\n\r\n"), true, 400},
	{"5", chunked("5\r\nhello\r\n1\r\n!\r\n0\r\n\r\n"), true, 400},
}

func hashOf(isEncoded bool) string {
	if isEncoded {
		return "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
	}
	return "UNSIGNED-PAYLOAD"
}

func TestBodiesHaveOneLength(t *testing.T) {
	for _, c := range bodyLengths {
		f, w := newForRoles(t, nil)
		head := "PUT /all/k HTTP/1.1\r\nHost: h\r\nConnection: close\r\nX-Role: write\r\nX-Amz-Content-Sha256: " +
			hashOf(c.isEncoded) + "\r\n"
		if c.decoded != "" {
			head += "X-Amz-Decoded-Content-Length: " + c.decoded + "\r\n"
		}
		got, want := f.raw(head+c.rest), ""
		if c.status == 200 {
			want = `PUT k? "hello" changes ["k"]`
		}
		if !strings.HasPrefix(got, fmt.Sprint("HTTP/1.1 ", c.status)) || strings.Join(w.received, "") != want {
			t.Errorf("%#v: %s; S3 was asked for %q", c, got, w.received)
		}
	}
}

// TestBodiesSignedForS3HaveOneLength sends made-up signatures, which only S3 could refuse.
func TestBodiesSignedForS3HaveOneLength(t *testing.T) {
	for _, c := range bodyLengths {
		var stored atomic.Bool
		f, _ := newJudged(t, func(o *gateway.Options) {
			o.Writer = writeFunc(func(w *object.Write) error {
				err := readAll(w)
				stored.Store(err == nil)
				return err
			})
		}, func(b *gateway.Route) { b.Uploads.MaxBytes = 6 })
		signed, head := "host;x-amz-content-sha256;x-amz-date", ""
		if c.decoded != "" {
			signed, head = signed+";x-amz-decoded-content-length", "X-Amz-Decoded-Content-Length: "+c.decoded+"\r\n"
		}
		got := f.raw("PUT /acme/k HTTP/1.1\r\nHost: s3.test\r\nConnection: close\r\n" +
			"X-Amz-Date: 20260101T000000Z\r\nX-Amz-Content-Sha256: " + hashOf(c.isEncoded) +
			"\r\nAuthorization: AWS4-HMAC-SHA256 Credential=k/20260101/eu-1/s3/aws4_request, SignedHeaders=" +
			signed + ", Signature=0\r\n" + head + c.rest)
		if !strings.HasPrefix(got, fmt.Sprint("HTTP/1.1 ", c.status)) || stored.Load() != (c.status == 200) {
			t.Errorf("%#v: %s; stored: %t", c, got, stored.Load())
		}
	}
}

// TestDeletesAreReadAfterAllOtherChecks announces a body and sends none. The answer must come all the same.
func TestDeletesAreReadAfterAllOtherChecks(t *testing.T) {
	f, w := newForTokens(t, nil)
	for _, c := range []struct{ role, header, status string }{
		{"reader", "Content-Length: 100", "403"},
		{"editor", "Content-Length: 8388609", "400"},
		{"editor", "Transfer-Encoding: chunked\r\nX-Amz-Decoded-Content-Length: 8388609", "400"},
		{"editor", "Content-Length: 100\r\nX-Amz-Copy-Source: secret/k", "403"},
	} {
		got := f.raw("POST /drafts?delete HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nX-Role: " +
			c.role + "\r\n" + c.header + "\r\n\r\n")
		if !strings.HasPrefix(got, "HTTP/1.1 "+c.status) || len(w.received) > 0 {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

func TestHeldBodiesAreInTheBudget(t *testing.T) {
	var held, most atomic.Int64
	var isFull atomic.Bool
	spool := t.TempDir()
	f, w := newWritableWith(t, func(o *gateway.Options) {
		o.SpoolDir = spool
		o.HoldBody = func(_ context.Context, bytes int64) (func(), error) {
			if isFull.Load() {
				return nil, context.DeadlineExceeded
			}
			most.Store(held.Add(bytes))
			return func() { held.Add(-bytes) }, nil
		}
	})
	deletes := func() reply {
		return sendSigned(t, f, "POST", "/written?delete=", writerKey, writerSecret, twoObjects, nil)
	}
	if got := deletes(); got.status != 200 || most.Load() != int64(len(twoObjects)) || held.Load() != 0 {
		t.Errorf("DeleteObjects: %d; %d bytes were reserved, %d still are", got.status, most.Load(), held.Load())
	}
	form := valid(func(u *upload) { u.file, u.after = strings.Repeat("x", 300_000), []string{"submit", "Upload"} })
	want := fmt.Sprintf(`PUT user/a? %q changes ["user/a"]`, form.file)
	if got := f.post(&form); got.status != 204 || w.received[1] != want || most.Load() < 300_000 || held.Load() != 0 {
		t.Errorf("a form: %d %s; %d bytes were reserved, %d still are", got.status, got.body, most.Load(), held.Load())
	}
	isFull.Store(true)
	if got := deletes(); got.status != http.StatusServiceUnavailable {
		t.Errorf("DeleteObjects without memory: %d %s", got.status, got.body)
	}
	if got := f.post(&form); got.status != 204 || len(w.received) != 3 || w.received[2] != want {
		t.Errorf("a form without memory: %d %s", got.status, got.body)
	}
	if left, err := os.ReadDir(spool); err != nil || len(left) > 0 {
		t.Errorf("files are left: %v, %v", left, err)
	}
}

func TestFormOfABucketWithoutDiskIsNotSpooled(t *testing.T) {
	f, w := newWritableWith(t, func(o *gateway.Options) {
		o.Policy.Routes[len(o.Policy.Routes)-1].NoDisk = true
		o.SpoolDir = t.TempDir()
		o.HoldBody = func(context.Context, int64) (func(), error) { return nil, context.DeadlineExceeded }
	})
	form := valid(func(u *upload) { u.file = strings.Repeat("x", 100_000) })
	if got := f.post(&form); got.status != http.StatusServiceUnavailable || len(w.received) > 0 {
		t.Errorf("a form without memory: %d %s", got.status, got.body)
	}
}
