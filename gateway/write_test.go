package gateway_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/gateway"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

// TestConnectionAfterAWrite sends a read after a write on the same connection.
func TestConnectionAfterAWrite(t *testing.T) {
	f, _ := gatewaytest.StartWritable(t)
	f.Node.Hold(gatewaytest.Key("o"), "v", 7)
	for range 3 {
		if got := f.SendSigned(gatewaytest.Writer, "PUT", "/written/k", strings.Repeat("x", 100_000), nil); got.Status != 200 ||
			got.Header.Get("Connection") == "close" {
			t.Fatalf("%d %v", got.Status, got.Header)
		}
		if got := f.Do("GET", "/public/o"); got.Status != 200 {
			t.Fatalf("%d", got.Status)
		}
	}
}

// TestAFailedWriteEndsItsConnectionOnlyIfItsBodyIsUnread sends a read after a failed write. A client that has asked for
// "100 Continue" sends its body only if it gets one.
func TestAFailedWriteEndsItsConnectionOnlyIfItsBodyIsUnread(t *testing.T) {
	for _, status := range []int{http.StatusPreconditionFailed, http.StatusServiceUnavailable} {
		for _, readsBody := range []bool{false, true} {
			f := gatewaytest.StartUploads(t, func(w *object.Write) error {
				if readsBody {
					_ = gatewaytest.ReadAll(w) // the client sees a failure as another status
				}
				return &object.OriginError{Status: status, Code: map[int]string{412: "PreconditionFailed", 503: "SlowDown"}[status]}
			}, gateway.Timeouts{}, func(*serve.Policy, *serve.Route) {})
			f.Node.Hold(gatewaytest.Key("o"), "v", 7)
			for _, size := range []int{0, 1, 200, 20_000, 2 << 20} {
				for _, expects := range []bool{false, true} {
					t.Run(fmt.Sprintf("%d/read %t/%d bytes/Expect %t", status, readsBody, size, expects), func(t *testing.T) {
						res, next := putAndGet(t, f, size, expects)
						keeps := readsBody || size == 0
						if res.StatusCode != status || res.Close == keeps || keeps && next != http.StatusOK {
							t.Errorf("got %d, closes: %t, then %d; want %d, closes: %t", res.StatusCode, res.Close, next, status, !keeps)
						}
					})
				}
			}
		}
	}
}

// putAndGet returns the response to a PUT. Unless that ends the connection, it also returns the status of a GET on it.
func putAndGet(t *testing.T, f *gatewaytest.Gateway, size int, expects bool) (_ *http.Response, next int) {
	head, body, _ := strings.Cut(onWire(t, f, gatewaytest.Writer, "PUT", "/written/k", strings.Repeat("x", size)), "\r\n\r\n")
	conn, err := net.Dial("tcp", f.Server.Listener.Addr().String())
	testkit.Must(t, err, conn.SetDeadline(time.Now().Add(testkit.Patience)))
	var sending sync.WaitGroup
	defer sending.Wait()
	defer conn.Close()
	in := bufio.NewReader(conn)
	exchange := func(text string) *http.Response {
		sending.Go(func() { _, _ = io.WriteString(conn, text) }) // fails if the node closes the connection first
		res, err := http.ReadResponse(in, nil)
		testkit.Must(t, err)
		_, err = io.Copy(io.Discard, res.Body)
		testkit.Must(t, err, res.Body.Close())
		return res
	}
	first := head + "\r\n\r\n" + body
	if expects {
		first = head + "\r\nExpect: 100-continue\r\n\r\n"
	}
	res := exchange(first)
	if res.StatusCode == http.StatusContinue {
		res = exchange(body)
	}
	if res.Close {
		return res, 0
	}
	return res, exchange("GET /public/o HTTP/1.1\r\nHost: h\r\n\r\n").StatusCode
}

// TestETagIsSpelledAsInS3 helps scripts that search for "ETag:".
func TestETagIsSpelledAsInS3(t *testing.T) {
	f, _ := gatewaytest.StartWritable(t)
	conn, err := net.Dial("tcp", f.Server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	r := f.NewRequest("PUT", "/written/k", "text", nil)
	gatewaytest.Writer.Sign(r)
	r.Close = true
	if err := r.Write(conn); err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(conn); err != nil || !strings.Contains(string(got), "\r\nETag: \"new\"\r\n") {
		t.Errorf("%v: %s", err, got)
	}
}

func TestPlusIsSpace(t *testing.T) {
	for plusIsSpace, want := range map[bool]string{false: "a+b+c", true: "a b+c"} {
		var source object.Key
		f, _ := gatewaytest.StartWritableWith(t, func(o *gatewaytest.Options) {
			o.Writer = gatewaytest.WriteFunc(func(w *object.Write) error { source = *w.Source; return nil })
			for i := range o.Policy.Routes {
				o.Policy.Routes[i].PlusIsSpace = plusIsSpace
			}
		})
		f.Node.Hold(gatewaytest.Key(want), "v", 5)
		f.Node.Hold(object.Key{Bucket: "written", Name: want}, "v", 5)
		if got := f.Do("GET", "/public/a+b%2Bc"); got.Status != 200 {
			t.Errorf("%t: a read: %d %s", plusIsSpace, got.Status, got.Body)
		}
		got := f.SendSigned(gatewaytest.Writer, "PUT", "/written/k", "", http.Header{"X-Amz-Copy-Source": {"written/a+b%2Bc"}})
		if got.Status != 200 || source.Name != want {
			t.Errorf("%t: a copy of %q: %d %s", plusIsSpace, source.Name, got.Status, got.Body)
		}
		// A signature is valid for the name that the node reads, and for no other.
		for signedAs, name := range map[string]string{"a%20b%2Bc": "a b+c", "a%2Bb%2Bc": "a+b+c"} {
			r := f.NewRequest("GET", "/written/"+signedAs, "", nil)
			gatewaytest.Reader.Sign(r)
			r.URL.Opaque = "/written/a+b%2Bc"
			if got := f.Send(r); got.Status == 200 != (name == want) {
				t.Errorf("%t: signed for %q: %d %s", plusIsSpace, name, got.Status, got.Body)
			}
		}
	}
}
