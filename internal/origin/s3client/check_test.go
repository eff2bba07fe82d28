package s3client

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

func answering(status int, contentType, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", contentType)
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	}
}

// atPath answers one path with a handler, and all others with another.
func atPath(path string, one, others http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == path {
			one(w, r)
		} else {
			others(w, r)
		}
	}
}

func serving(t *testing.T, s3 http.HandlerFunc) (url string) {
	server := httptest.NewServer(s3)
	t.Cleanup(server.Close)
	return server.URL
}

// summary returns a check's result in one line.
func summary(c Checked) string {
	causes := [...]string{"endpoint", "bucket", "region", "credentials", "clock", "account", "cap"}
	switch {
	case c.Fault != nil:
		return causes[c.Fault.Cause] + ": " + c.Fault.Symptom + ": " + c.Fault.Cure
	case c.Unreadable != nil:
		return "unreadable: " + c.Unreadable.Symptom + ": " + c.Unreadable.Cure
	case c.Warning != nil:
		return "warning: " + c.Warning.Cure
	}
	return "ok"
}

func TestCheckNamesTheWrongKey(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	date := func(d time.Duration) string { return now.Add(d).Format(http.TimeFormat) }
	const malformed = "AuthorizationHeaderMalformed"
	ok, denied, noKey := answering(200, "", ""), s3test.Refusing(403, "AccessDenied", ""), s3test.Refusing(404, "NoSuchKey", "")
	badKey, listed := s3test.Refusing(403, "InvalidAccessKeyId", ""), answering(200, "", bucketPage("first", ""))
	every := func(o *Options) { o.Name, o.Bucket = object.Every, object.Every }
	for name, c := range map[string]struct {
		s3     http.HandlerFunc
		change func(*Options)
		want   string
	}{
		"right":                 {ok, nil, "ok"},
		"403 to HeadBucket":     {atPath("/b", denied, noKey), nil, "ok"},
		"no HeadBucket":         {atPath("/b", s3test.Refusing(501, "NotImplemented", ""), noKey), nil, "ok"},
		"rights below a prefix": {atPath("/b/team/"+ProbeKey, noKey, denied), func(o *Options) { o.Prefix = "team/" }, "ok"},
		"an empty probe object": {atPath("/b", denied, s3test.Refusing(416, "InvalidRange", "")), nil, "ok"},
		"no right to list":      {denied, nil, "ok"},
		"no bucket":             {s3test.Refusing(404, "NoSuchBucket", ""), nil, "bucket: NoSuchBucket: correct s3.bucket"},
		"no bucket at a replica": {
			s3test.Refusing(404, "NoSuchBucket", ""), func(o *Options) { o.Replica = "far" },
			"bucket: NoSuchBucket: correct s3.replicas[far].bucket",
		},
		"no name of a bucket": {s3test.Refusing(400, "InvalidBucketName", ""), nil, "bucket: InvalidBucketName: correct s3.bucket"},
		"region as by versitygw": {
			s3test.Refusing(400, malformed, `the region "eu-central-1" is wrong; expecting "us-west-2"`), nil,
			"region: " + malformed + ": set s3.region to us-west-2",
		},
		"region as by MinIO": {
			s3test.Refusing(400, malformed, `the region is wrong; expecting &#39;us-west-2&#39;.`), nil,
			"region: " + malformed + ": set s3.region to us-west-2",
		},
		"region in a redirect": {
			s3test.Refusing(301, "PermanentRedirect", "", bucketRegion, "us-west-2"), nil,
			"region: PermanentRedirect: set s3.region to us-west-2",
		},
		"region without a name": {
			s3test.Refusing(400, malformed, "wrong region", bucketRegion, "<b> c"), nil,
			"region: " + malformed + ": set s3.region to the bucket's region",
		},
		"malformed key": {
			s3test.Refusing(400, malformed, "Credential is mal-formed", bucketRegion, "eu-central-1"), nil,
			"credentials: " + malformed + ": correct the credentials in s3.access_key",
		},
		"wrong key":                 {badKey, nil, "credentials: InvalidAccessKeyId: correct the credentials in s3.access_key"},
		"wrong key as by versitygw": {s3test.Refusing(404, "XAdminUserNotFound", ""), nil, "credentials: XAdminUserNotFound: correct"},
		"wrong key in a file": {
			badKey, func(o *Options) { o.KeysFromFile = true },
			"credentials: InvalidAccessKeyId: write valid credentials to s3.credentials_file",
		},
		"clock": {
			s3test.Refusing(403, "RequestTimeTooSkewed", "", "Date", date(time.Hour)), nil,
			"clock: RequestTimeTooSkewed: set this machine's clock, for example with NTP: it is 60 minutes behind",
		},
		"clock that S3 accepts": {
			s3test.Refusing(404, "NoSuchKey", "", "Date", date(-10*time.Minute)), nil,
			"warning: set this machine's clock, for example with NTP: it is 10 minutes ahead",
		},
		"a web page":             {answering(200, "text/html", "<html>"), nil, "endpoint: the answer is a web page: set s3.endpoint"},
		"a web server":           {http.NotFound, nil, "endpoint: status 404: set s3.endpoint"},
		"a declared web server":  {answering(404, "text/html", "<html>"), webServer, "ok"},
		"one that fails":         {answering(502, "text/html", "<html>"), webServer, "endpoint: status 502"},
		"a code that is no word": {s3test.Refusing(400, "a\tb", ""), nil, "endpoint: status 400: set s3.endpoint"},
		"S3 fails": {
			s3test.Refusing(503, "SlowDown", ""), nil, "endpoint: SlowDown: check that the S3 at s3.endpoint works",
		},
		"no TLS": {
			ok, func(o *Options) { o.Endpoint = strings.Replace(o.Endpoint, "http", "https", 1) },
			"endpoint: the server does not use TLS: begin s3.endpoint with http://",
		},
		"no answer": {
			func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, nil, "endpoint: no answer: check s3.endpoint",
		},
		"every bucket":            {atPath("/", listed, ok), every, "ok"},
		"every bucket, none":      {answering(200, "", "<ListAllMyBucketsResult/>"), every, "ok"},
		"every bucket, one gone":  {atPath("/", listed, s3test.Refusing(404, "NoSuchBucket", "")), every, "ok"},
		"every bucket, no list":   {denied, every, "credentials: AccessDenied: allow the credentials s3:ListAllMyBuckets"},
		"every bucket, wrong key": {badKey, every, "credentials: InvalidAccessKeyId: correct"},
		"every bucket, no answer": {
			func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, every, "endpoint: no answer",
		},
		"every bucket, its region": {
			atPath("/", listed, s3test.Refusing(400, malformed, "", bucketRegion, "r-1")),
			every, "region: " + malformed + ": set s3.region to r-1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			var received, billed atomic.Int64
			url := serving(t, func(w http.ResponseWriter, r *http.Request) {
				received.Add(1)
				w.Header().Set("Date", date(0))
				c.s3(w, r)
			})
			client := connect(t, url, func(o *Options) {
				o.Now = func() time.Time { return now }
				o.Used = func(_, _ string, u Usage) { billed.Add(int64(u.Gets + u.Heads + u.Documents)) }
				if c.change != nil {
					c.change(o)
				}
			})
			if got := summary(client.Check(within(t))); !strings.HasPrefix(got, c.want) {
				t.Errorf("%q, want %q", got, c.want)
			}
			requests, _ := client.Counts()
			if received.Load() > 0 && int64(requests) != received.Load() || name == "right" && billed.Load() != 1 {
				t.Errorf("S3 received %d requests; %d are counted and %d billed", received.Load(), requests, billed.Load())
			}
		})
	}
}

func TestCheckUnderstandsGarage(t *testing.T) {
	const (
		malformed, scope  = "Authorization header malformed, ", "20260101/eu-central-1/s3/aws4_request"
		region, anyRegion = "set s3.region to home", "set s3.region to the s3_region"
		secret            = "correct the credentials"
	)
	for message, wants := range map[string][2]string{ // for one bucket, and for every bucket
		malformed + "expected scope: " + scope:                                                     {region, anyRegion},
		malformed + "unexpected scope: " + scope:                                                   {region, anyRegion},
		malformed + "unexpected scope: '" + scope + "', expected: '20260101/home/s3/aws4_request'": {region, region},

		"Forbidden: Invalid signature":                      {secret, secret},
		"Forbidden: No such key: GK1":                       {secret, secret},
		"Forbidden: Access key GK1 has expired":             {secret, secret},
		"Forbidden: Operation is not allowed for this key.": {"ok", "s3:ListAllMyBuckets"},
	} {
		status, code := 403, "AccessDenied"
		if strings.HasPrefix(message, malformed) {
			status, code = 400, "AuthorizationHeaderMalformed"
		}
		url := serving(t, answering(status, "application/xml",
			"<Error><Code>"+code+"</Code><Message>"+message+"</Message><Region>home</Region></Error>"))
		for i, bucket := range []string{"b", object.Every} {
			client := connect(t, url, func(o *Options) { o.Bucket = bucket })
			if got := summary(client.Check(within(t))); !strings.Contains(got, wants[i]) {
				t.Errorf("%q for the bucket %s: got %q, want %q", message, bucket, got, wants[i])
			}
		}
	}
}

func webServer(o *Options) { o.WebServer = true }

func TestNoNameLeavesAWebServersFolder(t *testing.T) {
	var received atomic.Int64
	client := connect(t, serving(t, func(w http.ResponseWriter, r *http.Request) {
		received.Add(1)
		w.Header().Set("ETag", `"1"`)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader("text"))
	}), webServer)
	for name, isSent := range map[string]bool{
		"../private/a": false, "a/../../b": false, "..": false, `..\private\a`: false, "a..b/..c": true, "%2e%2e/a": true,
	} {
		received.Store(0)
		_, headErr := client.Head(within(t), object.Key{Name: name}, Call{})
		got, getErr := client.Get(within(t), object.Fetch{Key: object.Key{Name: name}}, Call{})
		if getErr == nil {
			got.Body.Close()
		}
		if (received.Load() > 0) != isSent || (headErr == nil) != isSent || (getErr == nil) != isSent {
			t.Errorf("%s: %d requests, %v, %v", name, received.Load(), headErr, getErr)
		}
	}
}

func TestCheckNamesTheCAFile(t *testing.T) {
	server := httptest.NewUnstartedServer(answering(200, "", ""))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	if got := summary(connect(t, server.URL, nil).Check(within(t))); !strings.Contains(got, "set s3.ca_file") {
		t.Error(got)
	}
}

func TestCheckNamesThePathStyle(t *testing.T) {
	c := connect(t, "http://s3.test", func(o *Options) {
		o.PathStyle = false
		o.Dial = func(_ context.Context, _, address string) (net.Conn, error) {
			return nil, &net.DNSError{Name: address, IsNotFound: true}
		}
	})
	c.http.Proxy = nil
	if got := summary(c.Check(within(t))); !strings.Contains(got, "set s3.path_style to true") {
		t.Error(got)
	}
}

func TestCheckWarnsOfARegionThatAWSCorrects(t *testing.T) {
	moved := s3test.Refusing(301, "PermanentRedirect", "", bucketRegion, "eu-west-1")
	every := connectToEvery(t, func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.Host, "eu-west-1") {
			moved(w, r)
		}
	})
	c := every.named(t.Context(), "far")
	if got := summary(c.Check(within(t))); got != "ok" {
		t.Errorf("a bucket whose region cannot be configured: %s", got)
	}
	c.objects.(*direct).anyRegion = false
	if got := summary(c.Check(within(t))); got != "warning: set s3.region to eu-west-1" {
		t.Error(got)
	}
}

func FuzzFaultsAreSafeToShow(f *testing.F) {
	f.Add(400, "AuthorizationHeaderMalformed", `the region 'a' is wrong; expecting 'b'`, "")
	f.Add(301, "Permanent\x1b[0m", "region, expecting \"<a>\"", "x\ny")
	f.Fuzz(func(t *testing.T, status int, code, message, region string) {
		a := advisor{&Options{Replica: Primary, Now: time.Now}}
		fault := a.ofAnswer(&object.OriginError{Status: status, Code: code, Message: message}, header{{Name: bucketRegion, Value: region}})
		if fault == nil {
			return
		}
		if shown := fault.Symptom + fault.Cure; len(shown) > 400 || hasControl(shown) || strings.ContainsAny(shown, "<>") {
			t.Errorf("%+v", fault)
		}
	})
}
