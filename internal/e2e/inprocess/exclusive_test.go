package inprocess

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

const exclusive = "cache: {profile: exclusive}"

func TestExclusiveKeepsResponsesUntilAWrite(t *testing.T) {
	t.Parallel()
	a := newApplication(t, 2, exclusive, nil)
	const list = bucket + "?list-type=2&prefix=dir/"
	read := a.upload(0, bucket+"/dir/read", 1, 1000)
	a.upload(1, bucket+"/dir/unread", 1, 1000)
	look := func() {
		a.wantListed(list, "dir/new", false)
		a.download(0, read)
		a.wantStatus(http.MethodHead, bucket+"/dir/unread", http.StatusOK)
		a.wantStatus(http.MethodHead, bucket+"/dir/new", http.StatusNotFound)
	}
	look()
	a.awaitAge(pastMaxAge) // no HEAD is confirmed within a second
	a.S3.Forget()
	if look(); len(a.S3.Requests()) > 0 {
		t.Errorf("the second look has cost %v, want no request", a.S3.Requests())
	}

	// A write ends them in every bucket that shows the object.
	a.upload(0, "twin/dir/new", 1, 1000)
	a.wantStatus(http.MethodHead, bucket+"/dir/new", http.StatusOK)
	a.wantListed(list, "dir/new", true)
	a.download(1, a.upload(0, "twin/dir/read", 2, 1000))
}

func TestOnlyTheFirstStartWithTheProfileConfirmsTheCache(t *testing.T) {
	t.Parallel()
	profile := "" // with the lifetimes of exclusive
	a := newApplication(t, 1, exclusive, func(cfg *config.Config, o *run.Options) {
		alone(cfg, o)
		cfg.Buckets[0].Profile = profile
	})
	kept := a.put("kept", 10, s3test.Meta{})
	a.download(0, kept)
	a.download(0, a.put("deleted", 10, s3test.Meta{}))
	a.S3.Delete(bucket, "deleted")
	profile = "exclusive"
	for _, confirmations := range []int{1, 0} {
		a.CloseAll()
		a.startAll()
		a.wantStatus(http.MethodGet, bucket+"/deleted", http.StatusNotFound)
		a.S3.Forget()
		a.download(0, kept)
		a.download(0, kept)
		if got := a.S3.Requests(); len(got) != confirmations {
			t.Errorf("S3 got %v, want %d requests", got, confirmations)
		}
	}
}

func TestCompleteListEndsTheObjectsThatItLacks(t *testing.T) {
	t.Parallel()
	a := newApplication(t, 2, exclusive, nil)
	for n, row := range []struct {
		name, query string
		others      int // objects that stay
		ends        bool
	}{
		{"gone", "list-type=2&prefix=%s", 1, true},
		{"gone", "prefix=%s", 0, true},
		{"gone", "list-type=2&prefix=%sgo", 1, true},
		{"gone", "list-type=2&prefix=%sgone", 1, true},
		{"sub/gone", "list-type=2&encoding-type=url&prefix=%s", 1, true},
		{"gone", "list-type=2&delimiter=/&prefix=%s", 1, true},
		{"sub/gone", "list-type=2&delimiter=/&prefix=%s", 1, false},
		{"gone", "list-type=2&prefix=%sk", 1, false},
		{"gone", "list-type=2&max-keys=1&prefix=%s", 2, false},
		{"gone", "list-type=2&prefix=%[1]s&start-after=%[1]sh", 1, false},
	} {
		dir := fmt.Sprintf("%d/", n)
		for k := range row.others {
			a.put(fmt.Sprintf("%skept%d", dir, k), 10, s3test.Meta{})
			a.wantStatus(http.MethodGet, fmt.Sprintf("%s/%skept%d", bucket, dir, k), http.StatusOK)
		}
		a.put(dir+row.name, 10, s3test.Meta{})
		for range 4 { // so that the other node has a copy
			a.wantStatus(http.MethodGet, bucket+"/"+dir+row.name, http.StatusOK)
		}
		a.S3.Delete(bucket, dir+row.name)
		a.S3.Forget()
		a.wantListed(bucket+"?"+fmt.Sprintf(row.query, dir), dir+row.name, false)
		testkit.Until(t, "the other node has the list", func() bool { return int(a.listMessages(0)+a.listMessages(1)) > n })
		a.wantStatus(http.MethodHead, bucket+"/"+dir+row.name, map[bool]int{true: http.StatusNotFound, false: http.StatusOK}[row.ends])
		if row.others > 0 {
			a.wantStatus(http.MethodGet, bucket+"/"+dir+"kept0", http.StatusOK)
			a.requests(dir+"kept0", 0, 0)
		}
	}

	// An object that is written after the list stays cached.
	later := a.upload(0, bucket+"/0/later", 1, 10)
	for range 3 {
		a.download(0, later)
		a.download(1, later)
	}
	a.requests(later.Key, 0, 1)
}

func TestUnseenWritersAreReported(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	a := newApplication(t, 1, exclusive, nil)
	past := http.Header{"X-Amz-Expiration": {`expiry-date="Fri, 23 Dec 2012 00:00:00 GMT", rule-id="old"`}}
	a.put("expired", 10, s3test.Meta{Header: past})
	for _, key := range []string{"replaced", "deleted", "written"} {
		a.download(0, a.put(key, 10, s3test.Meta{}))
	}
	a.wantStatus(http.MethodGet, bucket+"/expired", http.StatusOK)
	a.wantStatus(http.MethodGet, bucket+"/created", http.StatusNotFound)

	a.S3.Delete(bucket, "expired")
	a.S3.Delete(bucket, "deleted")
	for _, key := range []string{"replaced", "created", "written"} {
		a.put(key, 20, s3test.Meta{})
	}
	a.wantListed(bucket+"?list-type=2", "created", true)
	for key, status := range map[string]int{"expired": 404, "deleted": 404, "replaced": 200, "created": 200, "written": 200} {
		a.wantStatus(http.MethodGet, bucket+"/"+key, status)
	}
	a.upload(0, bucket+"/written", 2, 20) // as if the list had come between a write and its purge

	a.wantStatus(http.MethodGet, "twin/last", http.StatusNotFound)
	a.put("last", 10, s3test.Meta{})
	a.wantListed("twin?list-type=2", "last", true)

	const series = `rookery_unseen_changes_total{bucket="b"}`
	testkit.Until(t, "the last change is counted", func() bool {
		return a.metrics(0)[`rookery_unseen_changes_total{bucket="twin"}`] == 1 && a.metrics(0)[series] >= 3
	})
	var health admin.Health
	a.operators(0, "/health", &health)
	if got := a.metrics(0)[series]; got != 3 || !strings.Contains(strings.Join(health.Reasons, ""), "a writer has bypassed the cluster") {
		t.Errorf("got %v changes and the reasons %q, want 3 and a warning", got, health.Reasons)
	}
}

func TestNoObjectOutlivesItsExpiration(t *testing.T) {
	t.Parallel()
	a := newApplication(t, 2, "cache: {profile: immutable}", nil)
	date := time.Now().Add(2 * time.Second).Truncate(time.Second)
	announced := fmt.Sprintf(`expiry-date="%s", rule-id="old"`, date.UTC().Format(http.TimeFormat))
	for _, key := range []string{"deleted", "overdue"} {
		a.put(key, 10, s3test.Meta{Header: http.Header{"X-Amz-Expiration": {announced}}})
		for range 4 {
			a.wantStatus(http.MethodGet, bucket+"/"+key, http.StatusOK)
		}
	}
	a.awaitAge(time.Until(date))
	a.S3.Delete(bucket, "deleted")
	a.wantStatus(http.MethodHead, bucket+"/deleted", http.StatusNotFound)
	a.S3.Forget()
	a.wantStatus(http.MethodGet, bucket+"/overdue", http.StatusOK) // S3 may take days to delete it
	a.requests("overdue", 2, 0)
}
