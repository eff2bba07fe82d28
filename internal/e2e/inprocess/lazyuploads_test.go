package inprocess

import (
	"fmt"
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/s3test"
)

const lazy = "cache: {on_write: lazy, freshness: {default: 1h}}"

func TestLazyUploadCostsOneHeadAtItsFirstRead(t *testing.T) {
	t.Parallel()
	a := newApplication(t, 2, lazy, nil)
	for i := range a.Nodes {
		for _, size := range []int64{10_000, 2*mib + 1} {
			for version := range 3 {
				a.S3.Forget()
				o := a.upload(i, fmt.Sprintf("%s/%d/%d", bucket, i, size), version, size)
				a.requests(o.Key, 0, 0)
				first := a.download(version%2, o)
				if got := first.Header.Get("X-Cache"); got != "REVALIDATED" || first.Header.Get("Last-Modified") == "" {
					t.Errorf("%s: got %s with the header %v, want REVALIDATED and that of S3", o.Key, got, first.Header)
				}
				a.download(1-version%2, o)
				a.requests(o.Key, 1, 0)
			}
		}
	}
	o := a.upload(0, bucket+"/range", 1, 2*mib)
	body := a.call(1, http.MethodGet, bucket+"/range", nil, "Range", "bytes=1500000-1500099").Body
	if len(body) != 100 || o.Check(body, 1_500_000) != nil {
		t.Errorf("a range has %d bytes, or wrong ones; want 100", len(body))
	}
	a.requests(o.Key, 1, 0)
}

func TestLazyUploadIsNeverServedWithoutS3(t *testing.T) {
	t.Parallel()
	a := newApplication(t, 1, lazy, nil)
	for _, key := range []string{"replaced", "deleted", "unconfirmed", "purged"} {
		a.upload(0, bucket+"/"+key, 1, 1000)
	}
	replaced := pattern.Object{Bucket: bucket, Key: "replaced", Version: "2", Size: 1000}
	a.S3.Put(replaced, s3test.Meta{})
	a.download(0, replaced)
	a.S3.Delete(bucket, "deleted")
	a.wantStatus(http.MethodGet, bucket+"/deleted", http.StatusNotFound)
	a.purged(0, `"key": "purged"`)
	a.wantStatus(http.MethodGet, bucket+"/purged", http.StatusOK)
	a.requests("purged", 0, 1)
	a.S3.Everything(&s3test.Stub{Status: http.StatusInternalServerError})
	a.wantStatus(http.MethodGet, bucket+"/unconfirmed", http.StatusBadGateway)
}

// The bytes of these uploads would not be used, so a HEAD before their GET would be a further request.
func TestLazyLeavesOutUploadsThatNeedAGet(t *testing.T) {
	t.Parallel()
	a := newApplication(t, 1, "cache: {on_write: lazy, freshness: {max_size: 1MiB}}", nil)
	for _, o := range []pattern.Object{
		a.upload(0, bucket+"/no-store", 1, 1000, "Cache-Control", "no-store"),
		a.upload(0, bucket+"/private", 1, 1000, "Cache-Control", "private"),
		a.upload(0, bucket+"/archived", 1, 1000, "X-Amz-Storage-Class", "DEEP_ARCHIVE"),
		a.upload(0, bucket+"/large", 1, mib+1),
		a.upload(0, bucket+"/empty", 1, 0),
	} {
		a.download(0, o)
		a.requests(o.Key, 0, 1)
	}
}

func TestLazyUploadSurvivesARestart(t *testing.T) {
	t.Parallel()
	a := newApplication(t, 1, lazy, nil)
	o := a.upload(0, bucket+"/k", 1, 1000)
	a.CloseAll()
	a.startAll()
	a.download(0, o)
	a.requests(o.Key, 1, 0)
}
