package upload_test

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// littleMemory is a budget for requests in which a body of 100,000 bytes fits, but only if it has no other way.
const littleMemory = 240_000

func TestBodiesHaveOneLength(t *testing.T) {
	for _, c := range gatewaytest.BodyLengths {
		f, w := newForRoles(t, nil)
		head := "PUT /all/k HTTP/1.1\r\nHost: h\r\nConnection: close\r\nX-Role: write\r\nX-Amz-Content-Sha256: " +
			gatewaytest.HashOf(c.IsEncoded) + "\r\n"
		if c.Decoded != "" {
			head += "X-Amz-Decoded-Content-Length: " + c.Decoded + "\r\n"
		}
		got, want := f.Raw(head+c.Rest), ""
		if c.Status == 200 {
			want = `PUT k? "hello" changes ["k"]`
		}
		if !strings.HasPrefix(got, fmt.Sprint("HTTP/1.1 ", c.Status)) || strings.Join(w.Received, "") != want {
			t.Errorf("%#v: %s; S3 was asked for %q", c, got, w.Received)
		}
	}
}

// TestBodiesSignedForS3HaveOneLength sends made-up signatures, which only S3 could refuse.
func TestBodiesSignedForS3HaveOneLength(t *testing.T) {
	for _, c := range gatewaytest.BodyLengths {
		var stored atomic.Bool
		f, _ := gatewaytest.StartDelegated(t, func(o *gatewaytest.Options) {
			o.Writer = gatewaytest.WriteFunc(func(w *object.Write) error {
				err := gatewaytest.ReadAll(w)
				stored.Store(err == nil)
				return err
			})
		}, func(b *serve.Route) { b.Uploads.MaxBytes = 6 })
		signed, head := "host;x-amz-content-sha256;x-amz-date", ""
		if c.Decoded != "" {
			signed, head = signed+";x-amz-decoded-content-length", "X-Amz-Decoded-Content-Length: "+c.Decoded+"\r\n"
		}
		got := f.Raw("PUT /acme/k HTTP/1.1\r\nHost: s3.test\r\nConnection: close\r\n" +
			"X-Amz-Date: 20260101T000000Z\r\nX-Amz-Content-Sha256: " + gatewaytest.HashOf(c.IsEncoded) +
			"\r\nAuthorization: AWS4-HMAC-SHA256 Credential=k/20260101/eu-1/s3/aws4_request, SignedHeaders=" +
			signed + ", Signature=0\r\n" + head + c.Rest)
		if !strings.HasPrefix(got, fmt.Sprint("HTTP/1.1 ", c.Status)) || stored.Load() != (c.Status == 200) {
			t.Errorf("%#v: %s; stored: %t", c, got, stored.Load())
		}
	}
}

// TestDeletesAreReadAfterAllOtherChecks announces a body and sends none. The answer must come all the same.
func TestDeletesAreReadAfterAllOtherChecks(t *testing.T) {
	var clients sync.WaitGroup // the server closes each connection only after a delay
	defer clients.Wait()
	f, w := gatewaytest.StartWithRoles(t, nil)
	for _, c := range []struct{ role, header, status string }{
		{"reader", "Content-Length: 100", "403"},
		{"editor", "Content-Length: 8388609", "400"},
		{"editor", "Transfer-Encoding: chunked\r\nX-Amz-Decoded-Content-Length: 8388609", "400"},
		{"editor", "Content-Length: 100\r\nX-Amz-Copy-Source: secret/k", "403"},
	} {
		clients.Go(func() {
			got := f.Raw("POST /drafts?delete HTTP/1.1\r\nHost: h\r\nExpect: 100-continue\r\nX-Role: " +
				c.role + "\r\n" + c.header + "\r\n\r\n")
			if !strings.HasPrefix(got, "HTTP/1.1 "+c.status) || len(w.Received) > 0 {
				t.Errorf("%+v: %s", c, got)
			}
		})
	}
}

func TestHeldBodiesAreInTheBudget(t *testing.T) {
	form := gatewaytest.ValidForm(func(u *gatewaytest.Form) {
		u.File, u.After = strings.Repeat("x", 100_000), []string{"submit", "Upload"}
	})
	post := func(f *gatewaytest.Gateway) gatewaytest.Response { return f.Post(&form) }
	list := "<Delete>" + strings.Repeat("<Object><Key>user/"+strings.Repeat("k", 200)+"</Key></Object>", 500) + "</Delete>"
	deletes := func(f *gatewaytest.Gateway) gatewaytest.Response {
		return f.SendSigned(writer, "POST", "/written?delete=", list, nil)
	}
	for _, c := range []struct {
		name     string
		send     func(*gatewaytest.Gateway) gatewaytest.Response
		budget   int64
		inMemory bool
		noRoom   bool // on the disk
	}{
		{name: "DeleteObjects", send: deletes, budget: 10 << 20, inMemory: true},
		{name: "a form", send: post, budget: 10 << 20, inMemory: true},
		{name: "a form with little memory", send: post, budget: littleMemory},
		{name: "a form with little memory and no disk", send: post, budget: littleMemory, noRoom: true, inMemory: true},
	} {
		var held atomic.Int64
		spool := t.TempDir()
		f, _ := gatewaytest.StartWritableWith(t, func(o *gatewaytest.Options) {
			o.SpoolDir, o.MemoryBytes = spool, c.budget
			if c.noRoom {
				o.SpoolDir += "/missing"
			}
			o.Writer = gatewaytest.WriteFunc(func(w *object.Write) error {
				held.Store(int64(o.Metrics.GetOrCreateGauge("rookery_request_memory_bytes", nil).Get()))
				if w.Deletes != nil {
					return nil
				}
				if got, err := io.ReadAll(w.Body); string(got) != form.File {
					t.Errorf("%s: S3 got %d bytes and %v, want the file", c.name, len(got), err)
				}
				return nil
			})
		})
		if got := c.send(f); got.Status >= 300 || (held.Load() >= 100_000) != c.inMemory {
			t.Errorf("%s: got %d %s with %d bytes held, want the body in memory: %t", c.name, got.Status, got.Body, held.Load(), c.inMemory)
		}
		if left, err := os.ReadDir(spool); err != nil || len(left) > 0 {
			t.Errorf("%s: files are left: %v, %v", c.name, left, err)
		}
	}
}

func TestFormOfABucketWithoutDiskIsNotSpooled(t *testing.T) {
	var held atomic.Int64
	f, _ := gatewaytest.StartWritableWith(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[len(o.Policy.Routes)-1].NoDisk = true
		o.SpoolDir, o.MemoryBytes = t.TempDir(), littleMemory
		o.Writer = gatewaytest.WriteFunc(func(*object.Write) error {
			held.Store(int64(o.Metrics.GetOrCreateGauge("rookery_request_memory_bytes", nil).Get()))
			return nil
		})
	})
	form := gatewaytest.ValidForm(func(u *gatewaytest.Form) { u.File = strings.Repeat("x", 100_000) })
	if got := f.Post(&form); got.Status >= 300 || held.Load() < 100_000 {
		t.Errorf("got %d %s with %d bytes held, want a success with the file in memory", got.Status, got.Body, held.Load())
	}
}
