package transform

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

const (
	secret = "s3cr3t"
	memory = 2 << 20
)

// rig is a Maker with one service, and a pool with one slot.
type rig struct {
	t       *testing.T
	maker   *Maker
	service *Service
	pool    *worker.Pool
	log     bytes.Buffer
}

func newRig(t *testing.T, serve http.HandlerFunc) *rig {
	server := httptest.NewServer(serve)
	t.Cleanup(server.Close)
	r := &rig{t: t, pool: worker.NewPool(worker.Options{Limits: worker.Limits{Memory: memory, Workers: 1, Timeout: time.Minute}})}
	t.Cleanup(r.pool.Close)
	r.service = &Service{
		Bucket: "b", Name: "redact", URL: server.URL + "/run?key=" + secret, Version: "3",
		Params:   map[string][]string{"lang": {"en", "de"}},
		MaxInput: 1 << 20, MaxOutput: 1 << 20, Timeout: time.Minute, MaxConcurrent: 2,
	}
	r.maker = NewMaker(MakerOptions{
		Find: func(string, string) *Service { return r.service }, Pool: r.pool, Log: slog.New(slog.NewTextHandler(&r.log, nil)),
	})
	return r
}

func (r *rig) description(query string) string {
	return description{"redact", r.service.hash(), query}.String()
}

func (r *rig) derive(text string) (*object.Derived, error) {
	return r.deriveFrom(r.description("lang=de"), strings.NewReader(text), len(text))
}

func (r *rig) deriveFrom(variant string, source io.Reader, size int) (*object.Derived, error) {
	key := object.Key{Bucket: "b", Name: "dir/ä +.txt", Variant: variant}
	info := &object.Info{Size: int64(size), Header: []object.Field{
		{Name: "Content-Type", Value: "text/plain"}, {Name: "Content-Encoding", Value: "gzip"}, {Name: "X-Amz-Meta-Owner", Value: "ann"},
	}}
	open := func(context.Context, object.Range) (io.ReadCloser, error) { return io.NopCloser(source), nil }
	return r.maker.Derive(r.t.Context(), key, object.Original{Key: key.Source(), Info: info, Open: open})
}

// hasFree reports whether the pool has a free slot, and so many free bytes.
func (r *rig) hasFree(bytes int64) bool {
	reserved, err := r.pool.Reserve(r.t.Context(), bytes, nil)
	if err == nil {
		reserved.Release()
	}
	return err == nil
}

func refusal(err error) object.DeriveError {
	if e, ok := errors.AsType[*object.DeriveError](err); ok {
		return *e
	}
	return object.DeriveError{}
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Content-Type", "text/x-result")
	w.Write(bytes.ToUpper(body))
}

func TestTheRequestThatAServiceGets(t *testing.T) {
	requests := make(chan *http.Request, 1)
	r := newRig(t, func(w http.ResponseWriter, r *http.Request) { requests <- r; echo(w, r) })
	r.service.URL = strings.Replace(r.service.URL, "//", "//user:pass@", 1)
	d, err := r.derive("text")
	if err != nil || string(d.Body) != "TEXT" || d.ContentType != "text/x-result" || d.ContentEncoding != "" {
		t.Fatalf("%+v, %v", d, err)
	}
	want := http.Header{
		"User-Agent": {"rookery"}, "Accept-Encoding": {"identity"}, "Connection": {"close"}, "Authorization": {"Basic dXNlcjpwYXNz"},
		"Content-Type": {"text/plain"}, "Content-Encoding": {"gzip"}, "Content-Length": {"4"},
		"Rookery-Bucket": {"b"}, "Rookery-Key": {"dir%2F%C3%A4%20%2B.txt"}, "Rookery-Transform": {"redact"}, "Rookery-Transform-Version": {"3"},
	}
	got := <-requests
	if got.Method != http.MethodPost || got.RequestURI != "/run?key="+secret+"&lang=de" || !reflect.DeepEqual(got.Header, want) {
		t.Errorf("%s %s %v", got.Method, got.RequestURI, got.Header)
	}
}

func TestResultsCountUntilTheyAreReleased(t *testing.T) {
	r := newRig(t, echo) // its longer responses are chunked
	for _, size := range []int{0, 1000, smallResult, smallResult + 1, 1 << 20} {
		d, err := r.derive(strings.Repeat("a", size))
		if err != nil || string(d.Body) != strings.Repeat("A", size) {
			t.Fatalf("%d bytes: %v", size, err)
		}
		if size > 0 && r.hasFree(memory-int64(size)+1) || size <= smallResult && !r.hasFree(memory-smallResult-1) {
			t.Errorf("a result of %d bytes holds the wrong share", size)
		}
		if d.Release(); !r.hasFree(memory) {
			t.Errorf("a result of %d bytes was not released", size)
		}
	}
}

// raw returns a service that sends bytes and closes the connection.
func raw(text string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		conn, _, _ := http.NewResponseController(w).Hijack()
		io.WriteString(conn, strings.ReplaceAll(text, "TARGET", r.RequestURI))
		conn.Close()
	}
}

func TestFailuresOfAService(t *testing.T) {
	const ok, body = "HTTP/1.1 200 OK\r\n", "Content-Length: 2\r\n\r\nab"
	stalls := func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}
	for _, c := range []struct {
		serve http.HandlerFunc
		cause string
	}{
		{raw("HTTP/1.1 500 TARGET\r\n" + body), "status is 500"},
		{raw("HTTP/1.1 206 Partial\r\nContent-Range: bytes 0-1/9\r\n" + body), "status is 206"},
		{raw("HTTP/1.1 204 None\r\n\r\n"), "status is 204"},
		{raw("HTTP/1.1 303 See\r\nLocation: TARGET\r\n" + body), "status is 303"},
		{raw(ok + "Content-Encoding: identity\r\nContent-Encoding: gzip\r\n" + body), "Content-Encoding"},
		{raw(ok + "Content-Type: TARGET\r\n" + body), "Content-Type"},
		{raw(ok + "Content-Length: 3\r\n\r\nab"), "cut off"},
		{raw(ok + "Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n"), "cut off"},
		{raw(ok + "\r\nab"), "not chunked"},
		{raw(ok + "Content-Length: 5\r\n\r\nabcde"), "max_output"},
		{raw(ok + "Transfer-Encoding: chunked\r\n\r\n5\r\nabcde\r\n0\r\n\r\n"), "max_output"},
		{raw("TARGET\r\n\r\n"), "valid response"},
		{raw(""), "valid response"},
		{stalls, "timeout"},
	} {
		r := newRig(t, c.serve)
		if r.service.MaxOutput = 4; c.cause == "timeout" {
			r.service.Timeout = 50 * time.Millisecond
		}
		_, err := r.derive("text")
		if e := refusal(err); e.Status != http.StatusBadGateway || e.Code != CodeFailed || !strings.Contains(r.log.String(), c.cause) {
			t.Errorf("%s: %v, log %s", c.cause, err, &r.log)
		}
		if told := fmt.Sprint(err, &r.log, r.description("")); strings.Contains(told, secret) || strings.Contains(told, "127.0.0.1") {
			t.Errorf("%s: the URL is in %s", c.cause, told)
		}
		if !r.hasFree(memory) {
			t.Errorf("%s: memory is still reserved", c.cause)
		}
	}
}

// The unspecified address would lead to the test's own service.
func TestAddressesAreGuarded(t *testing.T) {
	r := newRig(t, echo)
	r.service.URL = strings.Replace(r.service.URL, "127.0.0.1", "0.0.0.0", 1)
	if _, err := r.derive("text"); refusal(err).Status != http.StatusBadGateway || !strings.Contains(r.log.String(), "refuse to connect") {
		t.Errorf("%v, log %s", err, &r.log)
	}
}

func TestAFailedSourceIsNotTheServicesFault(t *testing.T) {
	r := newRig(t, echo)
	source := io.MultiReader(strings.NewReader("te"), iotest.ErrReader(object.ErrGone))
	if _, err := r.deriveFrom(r.description("lang=en"), source, 4); !errors.Is(err, object.ErrGone) || r.log.Len() > 0 || !r.hasFree(memory) {
		t.Errorf("%v, log %s", err, &r.log)
	}
}

func TestOnlyTheConfiguredServiceIsCalled(t *testing.T) {
	r := newRig(t, func(http.ResponseWriter, *http.Request) { t.Error("the service was called") })
	foreign := []string{r.description("lang=fr"), r.description(""), r.description("lang=en&x=1"), "transform:"}
	foreign = append(foreign, r.description("lang=en"))
	r.service.URL += "2"
	foreign = append(foreign, r.description("lang=en"))
	r.service.Version = "4"
	for _, variant := range foreign {
		if _, err := r.deriveFrom(variant, nil, 0); !errors.Is(err, object.ErrCannotDerive) {
			t.Errorf("%s: %v", variant, err)
		}
	}
	_, err := r.deriveFrom(r.description("lang=en"), nil, 1<<20+1)
	if e := refusal(err); e.Status != http.StatusRequestEntityTooLarge || !strings.Contains(e.Message, "transforms.redact.max_input") {
		t.Error(err)
	}
}

func TestCallsBeyondTheLimitWaitOrAreRefused(t *testing.T) {
	arrived, proceed := make(chan bool, 4), make(chan bool)
	r := newRig(t, func(w http.ResponseWriter, r *http.Request) { arrived <- true; <-proceed; echo(w, r) })
	r.service.Queue, r.service.MaxOutput = 1, 100
	errs := make(chan error)
	for range 4 {
		go func() { _, err := r.derive("text"); errs <- err }()
	}
	<-arrived
	<-arrived
	select {
	case err := <-errs:
		if e := refusal(err); e.Status != http.StatusServiceUnavailable || e.RetryAfter == 0 {
			t.Error(err)
		}
	case <-arrived:
		close(proceed)
		t.Fatal("three calls at once")
	}
	if !r.hasFree(memory) {
		t.Error("calls without a response hold a slot or memory")
	}
	r.pool.SetLimits(worker.Limits{Memory: memory, Workers: 1, Queue: 3, Timeout: time.Minute})
	close(proceed)
	for range 3 {
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
}
