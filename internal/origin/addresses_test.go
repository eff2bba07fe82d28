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
	hangs      bool
	code       string // of a 400 for every request
}

func (s *hostStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	if inHost, ok := strings.CutSuffix(r.Host, "."+s.domain); ok {
		bucket, key = inHost, r.URL.Path[1:]
	}
	const list = "<ListBucketResult><Name>%s</Name><Prefix>%s</Prefix></ListBucketResult>"
	switch {
	case s.hangs:
		<-r.Context().Done()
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
	o.Origin, err = Open(t.Context(), Protection{probeEvery: time.Hour}, Options{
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

var virtualHost = object.Address{Bucket: "bkt", Host: "bkt.s3.test", IsVirtual: true}

// probeStep is a request at virtualHost. requests includes those of a renewal that it starts.
type probeStep struct {
	after    time.Duration
	store    hostStore
	want     string
	requests int64
}

func (o *probedOrigin) follow(t *testing.T, steps ...probeStep) {
	t.Helper()
	for i, step := range steps {
		o.store.Store(&step.store)
		o.elapsed.Add(int64(step.after))
		got := verdictOf(o.CheckAddress(t.Context(), virtualHost))
		o.addresses.wait()
		if requests := o.requests.Swap(0); got != step.want || requests != step.requests {
			t.Errorf("step %d: got %s after %d requests, want %s after %d", i, got, requests, step.want, step.requests)
		}
	}
}

var withDomain, withoutDomain = hostStore{domain: "s3.test"}, hostStore{}

func TestProbesOfAddressesAreRepeated(t *testing.T) {
	for verdict, store := range map[string]hostStore{"refuted": withoutDomain, "unknown": {domain: "s3.test", denial: "named"}} {
		openProbed(t, "bkt", withDomain).follow(t,
			probeStep{0, withDomain, "proved", 1},
			probeStep{provedFor - time.Second, withDomain, "proved", 0},
			probeStep{time.Second, withDomain, "proved", 1},
			probeStep{provedFor - time.Second, store, "proved", 0},
			probeStep{time.Second, store, "proved", 1},
			probeStep{0, store, verdict, 0},
			probeStep{unprovedFor - time.Second, withDomain, verdict, 0},
			probeStep{time.Second, withDomain, "proved", 1},
		)
	}
}

func TestAProofInUseOutlastsFailedProbes(t *testing.T) {
	for _, failing := range []hostStore{{isDown: true}, {code: "RequestTimeout"}, {code: "ExpiredToken"}} {
		o := openProbed(t, "bkt", withDomain)
		o.follow(t, probeStep{0, failing, "failed", 1}, probeStep{0, withDomain, "proved", 1})
		for range 20 {
			o.follow(t, probeStep{provedFor / 2, failing, "proved", 0}, probeStep{provedFor / 2, failing, "proved", 1})
		}
		if o.replicas[0].breaker.doubted() {
			t.Errorf("%+v: the breaker has counted the failed renewals", failing)
		}
	}
}

func TestNoRequestWaitsForARenewal(t *testing.T) {
	o := openProbed(t, "bkt", withDomain)
	o.follow(t, probeStep{0, withDomain, "proved", 1})
	o.store.Store(&hostStore{hangs: true})
	for range 3 {
		o.elapsed.Add(int64(provedFor / 2))
		testkit.Must(t, o.CheckAddress(t.Context(), virtualHost))
	}
	testkit.Until(t, "the renewal reaches S3", func() bool { return o.requests.Load() == 1 })
}

func TestAProofEndsWhenItIsUnusedOrForgotten(t *testing.T) {
	o, down := openProbed(t, "bkt", withDomain), hostStore{isDown: true}
	o.follow(t, probeStep{0, withDomain, "proved", 1}, probeStep{provedFor, down, "failed", 1}, probeStep{0, withDomain, "proved", 1})
	o.ForgetAddresses()
	o.follow(t, probeStep{0, down, "failed", 1}, probeStep{0, withoutDomain, "refuted", 1})
}

func TestTheHostsOfAWSNeedNoProbe(t *testing.T) {
	o, err := Open(t.Context(), Protection{}, Options{Name: "bkt", Bucket: "bkt", Region: "eu-west-1", Anonymous: true})
	testkit.Must(t, err)
	defer o.Close()
	for name, want := range map[string]bool{
		"s3.amazonaws.com": true, "s3.eu-west-1.amazonaws.com:443": true, "s3-eu-west-1.amazonaws.com": true,
		"s3.dualstack.us-gov-west-1.amazonaws.com": true, "s3-fips.us-east-1.amazonaws.com": true,
		"s3.cn-north-1.amazonaws.com.cn": false, // another partition, which may have a bucket of the same name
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
