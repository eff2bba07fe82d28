package s3client

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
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
	now = now.Add(bucketsAgain)
	for range 3 {
		if got := read("stranger"); got != "NoSuchBucket" {
			t.Error(got)
		}
	}
	if n := lists(); n != 2 || len(s.Queries("stranger")) > 0 {
		t.Errorf("%d lists of buckets for an unknown name", n)
	}
	put("stranger") // a new bucket
	now = now.Add(bucketsAgain)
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
	if _, err := s.Buckets(within(t)); err != nil { // this list lacks the bucket, and stays in use
		t.Fatal(err)
	}
	s.Put(pattern.Object{Bucket: key.Bucket, Key: key.Name, Size: 9}, s3test.Meta{})
	for _, anyBucket := range []bool{true, false} {
		signed := &object.Signed{Host: "s3.test", Path: "/partner/k", AnyBucket: anyBucket}
		got, err := s.Permit(within(t), &object.Write{Key: key, Method: http.MethodGet, Signed: signed}, Call{})
		if isRelayed := err == nil && got.IsOfOtherBucket; isRelayed != anyBucket {
			t.Errorf("got %+v and %v, want a response of the other bucket: %t", got, err, anyBucket)
		}
	}
	if _, err := s.Head(within(t), key, Call{}); err == nil || s.Count("", key.Bucket, key.Name) != 1 {
		t.Errorf("the node's own HEAD gets %v, and S3 got %v; want an error, and one request of a client", err, s.Requests())
	}
}
