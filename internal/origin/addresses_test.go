package origin

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// hostStore answers lists. It reads a bucket in front of its domain, and otherwise in the path.
type hostStore struct {
	domain string
	// denial is the 403 for the lists of a bucket: "" for none, "named" if it names the bucket, or "bare".
	denial     string
	deniesRoot bool
	forgery    bool // every object exists, and looks like a list of "bkt"
	isDown     bool
	code       string // of a 400 for every request
}

func (s *hostStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	if inHost, ok := strings.CutSuffix(r.Host, "."+s.domain); ok {
		bucket, key = inHost, r.URL.Path[1:]
	}
	const list = "<ListBucketResult><Name>%s</Name><Prefix>%s</Prefix></ListBucketResult>"
	switch {
	case s.isDown:
		w.WriteHeader(http.StatusServiceUnavailable)
	case s.code != "":
		http.Error(w, "<Error><Code>"+s.code+"</Code></Error>", http.StatusBadRequest)
	case bucket == "" && !s.deniesRoot:
		fmt.Fprint(w, "<ListAllMyBucketsResult><Buckets><Bucket><Name>bkt</Name></Bucket></Buckets></ListAllMyBucketsResult>")
	case key != "" && s.forgery:
		fmt.Fprintf(w, list, "bkt", "")
	case bucket == "", s.denial == "bare", bucket == "foreign":
		http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
	case key != "", s.denial == "named":
		http.Error(w, "<Error><Code>AccessDenied</Code><BucketName>"+bucket+"</BucketName></Error>", http.StatusForbidden)
	default:
		fmt.Fprintf(w, list, bucket, r.URL.Query().Get("prefix"))
	}
}

// probedOrigin is an origin before a hostStore that the test can replace.
type probedOrigin struct {
	*Origin
	store             atomic.Pointer[hostStore]
	requests, elapsed atomic.Int64
}

func openProbed(t *testing.T, bucket string, store hostStore) *probedOrigin {
	o, start := new(probedOrigin), time.Now()
	o.store.Store(&store)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		o.requests.Add(1)
		o.store.Load().ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	var err error
	o.Origin, err = Open(t.Context(), Protection{}, Options{
		Name: bucket, Bucket: bucket, Endpoint: server.URL, PathStyle: true, AccessKey: "key", SecretKey: "secret",
		Now: func() time.Time { return start.Add(time.Duration(o.elapsed.Load())) },
	})
	testkit.Must(t, err)
	t.Cleanup(o.Close)
	return o
}

func verdictOf(err error) string {
	switch unproved, ok := errors.AsType[*object.AddressError](err); {
	case err == nil:
		return "proved"
	case !ok:
		return "failed"
	case unproved.IsRefuted:
		return "refuted"
	}
	return "unknown"
}

func TestOnlyS3sWordProvesAnAddress(t *testing.T) {
	for _, c := range []struct {
		name, host string
		store      hostStore
		want       string
	}{
		{"a store with the domain", "bkt.s3.test", hostStore{domain: "s3.test"}, "proved"},
		{"a store without it", "bkt.s3.test", hostStore{}, "refuted"},
		{"a shorter domain", "bkt.s3.test", hostStore{domain: "test"}, "refuted"},
		{"another port", "bkt.s3.test:81", hostStore{domain: "s3.test"}, "refuted"},
		{"another case", "bkt.S3.test", hostStore{domain: "s3.test"}, "refuted"},
		{"AWS's name at another store", "bkt.s3.amazonaws.com", hostStore{}, "refuted"},
		{"no right to list", "bkt.s3.test", hostStore{domain: "s3.test", denial: "named"}, "unknown"},
		{"an outage", "bkt.s3.test", hostStore{domain: "s3.test", isDown: true}, "failed"},

		{"the path", "s3.test", hostStore{domain: "s3.test"}, "proved"},
		{"the path, by the refusal", "s3.test", hostStore{denial: "named", deniesRoot: true}, "proved"},
		{"the path, by the root", "s3.test", hostStore{denial: "bare"}, "proved"},
		{"the path without any right", "s3.test", hostStore{denial: "bare", deniesRoot: true}, "unknown"},
		{"the path at an IP address", "10.0.0.1:9000", hostStore{isDown: true}, "proved"},
		{"a host that is a bucket", "s3.test", hostStore{domain: "test"}, "refuted"},
		{"a host that is a closed bucket", "s3.test", hostStore{domain: "test", denial: "named"}, "refuted"},
		{"a host that is the same bucket", "bkt.test", hostStore{domain: "test"}, "refuted"},
		{"an object that looks like a list", "s3.test", hostStore{domain: "test", forgery: true}, "refuted"},
	} {
		a := object.Address{Bucket: "bkt", Host: c.host, IsVirtual: strings.Count(c.host, ".") > 1 && c.host[0] == 'b'}
		err := openProbed(t, "bkt", c.store).CheckAddress(t.Context(), a)
		if got := verdictOf(err); got != c.want {
			t.Errorf("%s: got %s (%v), want %s", c.name, got, err, c.want)
		}
	}
}

func TestAnOwnBucketStandsInForRelayedOnes(t *testing.T) {
	for domain, want := range map[string]string{"s3.test": "proved", "": "refuted"} {
		a := object.Address{Bucket: "foreign", Host: "foreign.s3.test", IsVirtual: true, AnyBucket: true}
		err := openProbed(t, object.Every, hostStore{domain: domain}).CheckAddress(t.Context(), a)
		if got := verdictOf(err); got != want {
			t.Errorf("with the domain %q: got %s (%v), want %s", domain, got, err, want)
		}
	}
}

func TestProbesOfAddressesAreRepeated(t *testing.T) {
	with, without := hostStore{domain: "s3.test"}, hostStore{}
	o := openProbed(t, "bkt", with)
	for i, step := range []struct {
		after    time.Duration
		store    hostStore
		want     string
		requests int64
	}{
		{0, with, "proved", 1},
		{provedFor - time.Second, without, "proved", 0},
		{time.Second, without, "refuted", 1},
		{unprovedFor - time.Second, with, "refuted", 0},
		{time.Second, with, "proved", 1},
		{provedFor, hostStore{isDown: true}, "failed", 1},
		{0, hostStore{code: "RequestTimeout"}, "failed", 1},
		{0, hostStore{code: "ExpiredToken"}, "failed", 1},
		{0, with, "proved", 1},
	} {
		o.store.Store(&step.store)
		o.elapsed.Add(int64(step.after))
		got := verdictOf(o.CheckAddress(t.Context(), object.Address{Bucket: "bkt", Host: "bkt.s3.test", IsVirtual: true}))
		if requests := o.requests.Swap(0); got != step.want || requests != step.requests {
			t.Errorf("step %d: got %s after %d requests, want %s after %d", i, got, requests, step.want, step.requests)
		}
	}
}

func TestTheHostsOfAWSNeedNoProbe(t *testing.T) {
	o, err := Open(t.Context(), Protection{}, Options{Name: "bkt", Bucket: "bkt", Region: "eu-west-1", Anonymous: true})
	testkit.Must(t, err)
	defer o.Close()
	for name, want := range map[string]bool{
		"s3.amazonaws.com": true, "s3.eu-west-1.amazonaws.com:443": true, "s3-eu-west-1.amazonaws.com": true,
		"s3.dualstack.us-gov-west-1.amazonaws.com": true, "s3-fips.us-east-1.amazonaws.com": true,
		"s3.cn-north-1.amazonaws.com.cn": true,
		"s3.example.com":                 false, "mine.s3.amazonaws.com": false, "s3-website.eu-west-1.amazonaws.com": false,
		"s3.amazonaws.com.example.com": false,
	} {
		for _, a := range []object.Address{{Bucket: "bkt", Host: name}, {Bucket: "bkt", Host: "bkt." + name, IsVirtual: true}} {
			if got := o.replicas[0].client.KnowsAddress(a); got != want {
				t.Errorf("%+v is known: %t, want %t", a, got, want)
			}
		}
	}
}
