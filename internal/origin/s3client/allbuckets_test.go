package s3client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/memnet"
	"rookery/internal/testkit/s3test"
)

// One client reads all buckets of an endpoint, with one set of metrics. S3 is asked about no others.
func TestEveryBucket(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	var used []string
	s := script(t, 7, s3test.Meta{}, func(o *Options) {
		o.Name, o.Bucket, o.Now = object.Every, object.Every, func() time.Time { return now }
		o.Used = func(bucket, name string, _ Usage) { used = append(used, bucket+"/"+name) }
	})
	put := func(bucket string) {
		s.Put(pattern.Object{Bucket: bucket, Key: "k", Size: int64(len(bucket))}, s3test.Meta{})
	}
	read := func(bucket string) string {
		info, err := s.Head(within(t), object.Key{Bucket: bucket, Name: "k"}, Call{})
		if refused := asOriginError(err); refused != nil {
			return refused.Code
		}
		return fmt.Sprint(info.Size)
	}
	lists := func() int { return len(s.Queries("")) }
	put("news")
	put("products")
	for bucket, want := range map[string]string{"news": "4", "products": "8"} {
		if got := read(bucket); got != want {
			t.Errorf("%s: %s", bucket, got)
		}
	}
	if n := lists(); n != 1 || !slices.Contains(used, "news/k") {
		t.Errorf("%d lists of buckets, %q", n, used)
	}
	if got := read("stranger"); got != "NoSuchBucket" {
		t.Error(got)
	}
	if n := lists(); n != 2 || len(s.Queries("stranger")) > 0 {
		t.Errorf("%d lists of buckets for an unknown name", n)
	}
	put("stranger") // a new bucket
	if got := read("stranger"); got != "8" {
		t.Errorf("a new bucket: %s", got)
	}
	d, err := s.Query(within(t),
		object.Query{Operation: object.ListObjectsV2, Key: object.Key{Bucket: "news"}, List: object.List{MaxKeys: -1}}, Call{})
	if err != nil || !strings.Contains(string(d.Text), "<Name>news</Name>") {
		t.Errorf("%v %v", d, err)
	}
	for n := range 3 * maxNamed {
		s.named(within(t), fmt.Sprint("bucket-", n))
	}
	if n := s.every.clients.Len(); n > maxNamed {
		t.Errorf("%d clients", n)
	}
	for _, name := range s.set.ListMetricNames() {
		if strings.Contains(name, "bucket=") && !strings.Contains(name, `bucket="*"`) {
			t.Errorf("a metric of a single bucket: %s", name)
		}
	}
}

// everyInMemory returns a client for all buckets in a synctest bubble. S3 has the bucket b.
func everyInMemory(t *testing.T) scripted {
	t.Helper()
	network := memnet.New()
	server := s3test.Serve(network.Listen("127.0.0.1:0"))
	t.Cleanup(server.Close)
	return scriptAt(t, server, 7, s3test.Meta{}, func(o *Options) {
		o.Name, o.Bucket, o.Dial = object.Every, object.Every, network.Dial
	})
}

func TestBucketExistsWhenTheStoreSaysSo(t *testing.T) {
	for name, exists := range map[string]func(context.Context, *Client) bool{
		"Exists": func(ctx context.Context, c *Client) bool { has, _ := c.Exists(ctx, "run"); return has },
		"Buckets": func(ctx context.Context, c *Client) bool {
			names, _ := c.Buckets(ctx)
			return slices.Contains(names, "run")
		},
		"Head": func(ctx context.Context, c *Client) bool {
			_, err := c.Head(ctx, object.Key{Bucket: "run", Name: "k"}, Call{})
			return err == nil
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := everyInMemory(t)
			for step, want := range []bool{false, true, false, true} {
				if s.Delete("run", "k"); want {
					s.Put(pattern.Object{Bucket: "run", Key: "k", Size: 1}, s3test.Meta{})
				}
				if got := exists(t.Context(), s.Client); got != want {
					t.Errorf("%s, step %d: the bucket exists: %t, want %t", name, step, got, want)
				}
			}
		})
	}
}

func TestMadeUpBucketsShareFewLists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, end := everyInMemory(t), time.Now().Add(10*time.Second)
		var strangers sync.WaitGroup
		for i := range 60 {
			strangers.Go(func() {
				for time.Sleep(time.Duration(i) * time.Millisecond); time.Now().Before(end); time.Sleep(time.Millisecond) {
					began, name := time.Now(), fmt.Sprint("made-up-", i)
					switch i % 3 {
					case 0:
						_ = s.Has(t.Context(), name)
					case 1:
						_, _ = s.Exists(t.Context(), name)
					default:
						_, _ = s.Buckets(t.Context())
					}
					if took := time.Since(began); took >= 2*listPause {
						t.Errorf("a request has waited for %v, want one pause of %v", took, listPause)
					}
				}
			})
		}
		strangers.Wait()
		if got := len(s.Queries("")); got > 41 {
			t.Errorf("got %d lists in 10 s, want at most 41", got)
		}
	})
}

func TestRequestsForAListedBucketWaitForNoList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := everyInMemory(t)
		s.Put(pattern.Object{Bucket: "news", Key: "k", Size: 1}, s3test.Meta{})
		if err := s.Has(t.Context(), "news"); err != nil {
			t.Fatal(err)
		}
		s.Script("", "", s3test.Stub{Silent: true})
		go func() { _ = s.Has(t.Context(), "made-up") }()
		time.Sleep(2 * listPause) // the list for the made-up name hangs now
		began := time.Now()
		for range 100 {
			if has, err := s.Exists(t.Context(), "news"); !has || s.Has(t.Context(), "news") != nil {
				t.Errorf("the bucket is missing: %v", err)
			}
		}
		if took, lists := time.Since(began), len(s.Queries("")); took >= listPause || lists != 2 {
			t.Errorf("the requests took %v, and S3 got %d lists; want no wait, and the 2 earlier lists", took, lists)
		}
	})
}

func TestListedBucketsOutlastAFailureOfTheStore(t *testing.T) {
	for name, failure := range map[string]s3test.Stub{
		"error":          {Status: http.StatusInternalServerError, Code: "InternalError"},
		"no right":       {Status: http.StatusForbidden, Code: "AccessDenied"},
		"another region": {Status: http.StatusMovedPermanently, Code: "PermanentRedirect"},
		"dropped":        {Drop: true},
		"silent":         {Silent: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := everyInMemory(t)
			s.Put(pattern.Object{Bucket: "news", Key: "k", Size: 1}, s3test.Meta{})
			for range 4 {
				began := time.Now()
				if has, err := s.Exists(t.Context(), "news"); !has || err != nil || time.Since(began) > 2*time.Second {
					t.Errorf("%s: got %t and %v after %v, want the bucket within 2 s", name, has, err, time.Since(began))
				}
				s.Everything(&failure)
			}
			if got := len(s.Queries("")); got != 1 {
				t.Errorf("%s: got %d lists, want 1", name, got)
			}
			for range 4 {
				if names, err := s.Buckets(t.Context()); !slices.Contains(names, "news") {
					t.Errorf("%s: got %q and %v, want the last list", name, names, err)
				}
			}
			if got := len(s.Queries("")); got != 2 && !failure.Drop { // the transport repeats a dropped request
				t.Errorf("%s: got %d lists, want one that succeeds and one that fails", name, got)
			}
		})
	}
}

func TestEveryBucketWithoutTheRightToListThem(t *testing.T) {
	s := script(t, 7, s3test.Meta{}, func(o *Options) { o.Name, o.Bucket = object.Every, object.Every })
	s.Script("", "", s3test.Stub{Status: http.StatusForbidden, Code: "AccessDenied"})
	_, err := s.Head(within(t), object.Key{Bucket: "news", Name: "k"}, Call{})
	if refused := asOriginError(err); refused == nil || refused.Status != http.StatusBadGateway || errors.Is(err, ErrCredentials) {
		t.Errorf("%v", err)
	}
}

func TestOnlyAllowedRequestsOfClientsReachOtherBuckets(t *testing.T) {
	now := time.Unix(1_800_000_000, 0)
	s := script(t, 7, s3test.Meta{}, func(o *Options) {
		o.Name, o.Bucket, o.Now = object.Every, object.Every, func() time.Time { return now }
	})
	key := object.Key{Bucket: "partner", Name: "k"}
	s.Script("", "", slices.Repeat([]s3test.Stub{{Text: "<ListAllMyBucketsResult/>"}}, 3)...)
	if _, err := s.Buckets(within(t)); err != nil {
		t.Fatal(err)
	}
	s.Put(pattern.Object{Bucket: key.Bucket, Key: key.Name, Size: 9}, s3test.Meta{})
	for _, anyBucket := range []bool{true, false} {
		signed := &object.Signed{Host: "s3.test", Path: "/partner/k", AnyBucket: anyBucket}
		got, err := s.Permit(within(t), &object.Write{Key: key, Method: http.MethodGet, Signed: signed}, Call{})
		if isRelayed := err == nil && got.IsOfOtherBucket; isRelayed != anyBucket {
			t.Errorf("got %+v and %v, want a response of the other bucket: %t", got, err, anyBucket)
		}
		if lists := len(s.Queries("")); anyBucket && lists != 1 {
			t.Errorf("got %d lists, want no further one for a request that is relayed anyway", lists)
		}
	}
	if _, err := s.Head(within(t), key, Call{}); err == nil || s.Count("", key.Bucket, key.Name) != 1 {
		t.Errorf("the node's own HEAD gets %v, and S3 got %v; want an error, and one request of a client", err, s.Requests())
	}
}
