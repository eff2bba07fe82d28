package s3client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/s3test"
)

func TestRefusals(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	header := func(field, value string) http.Header { return http.Header{field: {value}} }
	cases := []struct {
		name string
		stub s3test.Stub
		want object.OriginError // the error of a GET; a HEAD has no code
	}{
		{"404", s3test.Stub{Status: 404, Code: "NoSuchKey"}, object.OriginError{Status: 404, Code: "NoSuchKey"}},
		{"403", s3test.Stub{Status: 403, Code: "AccessDenied"}, object.OriginError{Status: 403, Code: "AccessDenied"}},
		{"500", s3test.Stub{Status: 500, Code: "InternalError"}, object.OriginError{Status: 500, Code: "InternalError"}},
		{
			"503 in seconds",
			s3test.Stub{Status: 503, Code: "SlowDown", Header: header("Retry-After", "7")},
			object.OriginError{Status: 503, Code: "SlowDown", RetryAfter: 7},
		},
		{
			"503 with a date",
			s3test.Stub{Status: 503, Code: "SlowDown", Header: header("Retry-After", "Thu, 01 Jan 2026 00:00:09 GMT")},
			object.OriginError{Status: 503, Code: "SlowDown", RetryAfter: 9},
		},
		{
			"503 for years",
			s3test.Stub{Status: 503, Code: "SlowDown", Header: header("Retry-After", "99999999")},
			object.OriginError{Status: 503, Code: "SlowDown", RetryAfter: 3600},
		},
		{
			"redirect",
			s3test.Stub{Status: 301, Code: "PermanentRedirect", Header: header("Location", "/b/other")},
			object.OriginError{Status: 301, Code: "PermanentRedirect"},
		},
		{
			"temporary redirect",
			s3test.Stub{Status: 307, Code: "TemporaryRedirect", Header: header("Location", "/b/other")},
			object.OriginError{Status: 307, Code: "TemporaryRedirect"},
		},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := script(t, 1000, s3test.Meta{}, func(o *Options) { o.Now = func() time.Time { return now } })
			s.Script("b", "dir/k", c.stub, c.stub, c.stub)
			_, getErr := s.Get(within(t), object.Fetch{Key: s.key}, Call{})
			_, headErr := s.Head(within(t), s.key, Call{})
			get, head := asOriginError(getErr), asOriginError(headErr)
			if get == nil || head == nil {
				t.Fatal(getErr, headErr)
			}
			elsewhere := c.want.Status < 400
			if c.want.Message = "scripted: " + c.want.Code; elsewhere {
				c.want.Message = `The bucket is elsewhere: region "", endpoint "", Location "/b/other". Set s3.region and s3.endpoint.`
			}
			if *get != c.want {
				t.Errorf("GET: %+v", get)
			}
			requests := 2
			if c.want.Status == http.StatusForbidden {
				requests++ // the reason for a refused HEAD is requested with a GET
			} else {
				c.want.Code = ""
				if !elsewhere {
					c.want.Message = http.StatusText(c.want.Status)
				}
			}
			if *head != c.want {
				t.Errorf("HEAD: %+v", head)
			}
			if n := s.Count("", "", ""); n != requests {
				t.Errorf("%d requests: one was retried or redirected", n)
			}
		})
	}
}

// For a deleted object S3 returns the delete marker's version and time.
func TestDeleteMarkers(t *testing.T) {
	for _, status := range []int{404, 405} {
		s := script(t, 1000, s3test.Meta{}, nil)
		stub := s3test.Stub{Status: status, Code: "x", Header: http.Header{
			"X-Amz-Delete-Marker": {"true"}, "X-Amz-Version-Id": {"marker"}, "Last-Modified": {s3test.LastModified.Format(http.TimeFormat)},
		}}
		s.Script("b", "dir/k", stub, stub)
		_, getErr := s.Get(within(t), object.Fetch{Key: s.key}, Call{})
		_, headErr := s.Head(within(t), s.key, Call{})
		for _, err := range []error{getErr, headErr} {
			e := asOriginError(err)
			if e == nil || e.Status != status || !e.DeleteMarker || e.Version != "marker" || !e.LastModified.Equal(s3test.LastModified) {
				t.Errorf("%d: %+v", status, e)
			}
		}
	}
}

func TestNoAnswer(t *testing.T) {
	closed, err := ports.TakeAddress()
	if err != nil {
		t.Fatal(err)
	}
	s := script(t, 1000, s3test.Meta{}, nil)
	refused := connect(t, "http://"+closed, nil)
	hasty := connect(t, s.URL, func(o *Options) { o.Timeout = 200 * time.Millisecond })
	_, refusedErr := refused.Get(within(t), object.Fetch{Key: s.key}, Call{})
	s.Script("b", "dir/k", s3test.Stub{Drop: true})
	_, droppedErr := s.Get(within(t), object.Fetch{Key: s.key}, Call{})
	gate := s.Hold("b", "dir/k", s3test.BeforeHeaders)
	_, silentErr := hasty.Head(within(t), s.key, Call{})
	gate.Open()
	cases := []struct {
		name   string
		err    error
		status int
	}{{"refused", refusedErr, 502}, {"dropped", droppedErr, 502}, {"silent", silentErr, 504}}
	for _, c := range cases {
		got := asOriginError(c.err)
		if got == nil || got.Status != c.status || !got.Temporary() {
			t.Errorf("%s: %v", c.name, c.err)
			continue
		}
		if errors.Is(c.err, context.Canceled) || errors.Is(c.err, context.DeadlineExceeded) {
			t.Errorf("%s looks like the caller's own context: %v", c.name, c.err)
		}
		if strings.Contains(got.Message, "127.0.0.1") {
			t.Errorf("%s tells a client where the origin is: %s", c.name, got.Message)
		}
	}
}

func TestCallerCancels(t *testing.T) {
	s := script(t, 1000, s3test.Meta{}, nil)
	gate := s.Hold("b", "dir/k", s3test.BeforeHeaders)
	ctx, cancel := context.WithCancel(within(t))
	go func() {
		<-gate.Reached()
		cancel()
	}()
	if _, err := s.Get(ctx, object.Fetch{Key: s.key}, Call{}); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestEmptyNamesAreNotSent(t *testing.T) {
	s := script(t, 1000, s3test.Meta{}, nil)
	_, getErr := s.Get(within(t), object.Fetch{}, Call{})
	_, headErr := s.Head(within(t), object.Key{}, Call{})
	for _, err := range []error{getErr, headErr} {
		if refused := asOriginError(err); refused == nil || refused.Status != http.StatusNotFound {
			t.Error(err)
		}
	}
	if n := s.Count("", "", ""); n != 0 {
		t.Errorf("%d requests", n)
	}
}

// Clients see what S3 says about their request, and nothing about the node's.
func TestDetailsOfErrors(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w,
			"<Error><Code>InvalidArgument</Code><Message>m</Message><ArgumentName>a</ArgumentName>"+
				"<ArgumentValue>&lt;b</ArgumentValue><BucketName>acme</BucketName><AWSAccessKeyId>AK</AWSAccessKeyId></Error>")
	}))
	defer s.Close()
	_, err := connect(t, s.URL, nil).Write(within(t),
		&object.Write{Method: "PUT", Key: object.Key{Name: "k"}, Hash: "UNSIGNED-PAYLOAD"}, Call{})
	if e := asOriginError(err); e == nil || e.Details != "<ArgumentName>a</ArgumentName><ArgumentValue>&lt;b</ArgumentValue>" {
		t.Errorf("%+v", err)
	}
}
