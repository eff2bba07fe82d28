package s3api

import (
	"testing"
	"time"

	"rookery/internal/object"
)

const (
	before = "Sun, 01 Mar 2026 09:59:59 GMT"
	same   = "Sun, 01 Mar 2026 10:00:00 GMT"
	after  = "Sun, 01 Mar 2026 10:00:01 GMT"
)

func TestPrecondition(t *testing.T) {
	dated := object.Info{ETag: `"v1"`, LastModified: time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)}
	undated := object.Info{ETag: `"v1"`}
	weak := object.Info{ETag: `W/"v1"`, LastModified: dated.LastModified}
	untagged := object.Info{LastModified: dated.LastModified}
	cases := []struct {
		name string
		c    Conditions
		info object.Info
		want int
	}{
		{"none", Conditions{}, dated, 200},
		{"If-Match same", Conditions{IfMatch: `"v1"`}, dated, 200},
		{"If-Match other", Conditions{IfMatch: `"v2"`}, dated, 412},
		{"If-Match list", Conditions{IfMatch: `"v0", "v1"`}, dated, 200},
		{"If-Match *", Conditions{IfMatch: `*`}, dated, 200},
		{"If-Match * of an untagged object", Conditions{IfMatch: `*`}, untagged, 200},
		{"If-Match unquoted", Conditions{IfMatch: `v1`}, dated, 200},
		{"If-Match is strong: weak asked", Conditions{IfMatch: `W/"v1"`}, dated, 412},
		{"If-Match is strong: weak held", Conditions{IfMatch: `"v1"`}, weak, 412},
		{"If-Match without an ETag", Conditions{IfMatch: `"v1"`}, untagged, 412},
		{"If-Match with a comma in the tag", Conditions{IfMatch: `"a,b"`}, object.Info{ETag: `"a,b"`}, 200},
		{"If-Match with an open quote", Conditions{IfMatch: `"v1`}, dated, 412},
		{"If-Unmodified-Since before", Conditions{IfUnmodifiedSince: before}, dated, 412},
		{"If-Unmodified-Since same", Conditions{IfUnmodifiedSince: same}, dated, 200},
		{"If-Unmodified-Since after", Conditions{IfUnmodifiedSince: after}, dated, 200},
		{"If-Unmodified-Since no date", Conditions{IfUnmodifiedSince: "yesterday"}, dated, 200},
		{"If-Unmodified-Since two dates", Conditions{IfUnmodifiedSince: before + ", " + before}, dated, 200},
		{"If-Unmodified-Since of an undated object", Conditions{IfUnmodifiedSince: before}, undated, 200},
		{"If-Match goes before If-Unmodified-Since", Conditions{IfMatch: `"v1"`, IfUnmodifiedSince: before}, dated, 200},
		{"If-None-Match same", Conditions{IfNoneMatch: `"v1"`}, dated, 304},
		{"If-None-Match other", Conditions{IfNoneMatch: `"v2"`}, dated, 200},
		{"If-None-Match list", Conditions{IfNoneMatch: `"v0" ,, W/"v1"`}, dated, 304},
		{"If-None-Match *", Conditions{IfNoneMatch: `*`}, untagged, 304},
		{"If-None-Match unquoted", Conditions{IfNoneMatch: `v0,v1`}, dated, 304},
		{"If-None-Match is weak", Conditions{IfNoneMatch: `"v1"`}, weak, 304},
		{"If-None-Match without an ETag", Conditions{IfNoneMatch: `"v1"`}, untagged, 200},
		{"If-None-Match in another case", Conditions{IfNoneMatch: `"V1"`}, dated, 200},
		{"If-Modified-Since before", Conditions{IfModifiedSince: before}, dated, 200},
		{"If-Modified-Since same", Conditions{IfModifiedSince: same}, dated, 304},
		{"If-Modified-Since after", Conditions{IfModifiedSince: after}, dated, 304},
		{"If-Modified-Since RFC 850", Conditions{IfModifiedSince: "Sunday, 01-Mar-26 10:00:00 GMT"}, dated, 304},
		{"If-Modified-Since no date", Conditions{IfModifiedSince: "0"}, dated, 200},
		{"If-Modified-Since of an undated object", Conditions{IfModifiedSince: after}, undated, 200},
		{"If-None-Match goes before If-Modified-Since", Conditions{IfNoneMatch: `"v2"`, IfModifiedSince: after}, dated, 200},
		{"If-Match fails before If-None-Match", Conditions{IfMatch: `"v2"`, IfNoneMatch: `"v1"`}, dated, 412},
		{"both hold", Conditions{IfMatch: `"v1"`, IfNoneMatch: `"v1"`}, dated, 304},
	}
	for _, c := range cases {
		if got := c.c.Precondition(&c.info); got != c.want {
			t.Errorf("%s: %d, want %d", c.name, got, c.want)
		}
	}
}

func TestIfRange(t *testing.T) {
	changed := time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC)
	settled := object.Info{ETag: `"v1"`, LastModified: changed, Validated: changed.Add(time.Second)}
	fresh := object.Info{ETag: `"v1"`, LastModified: changed, Validated: changed.Add(999 * time.Millisecond)}
	weak := object.Info{ETag: `W/"v1"`, LastModified: changed, Validated: changed.Add(time.Hour)}
	cases := []struct {
		IfRange string
		info    object.Info
		want    bool
	}{
		{"", settled, true},
		{`"v1"`, settled, true},
		{`v1`, settled, true},
		{`"v2"`, settled, false},
		{`W/"v1"`, settled, false},
		{`"v1"`, weak, false},
		{`W/"v1"`, weak, false},
		{same, settled, true},
		{before, settled, false},
		{after, settled, false}, // the dates must be equal
		{same, fresh, false},    // the object may have changed twice within that second
		{same, weak, true},
		{"Sunday, 01-Mar-26 10:00:00 GMT", settled, true},
		{"rubbish", settled, false},
	}
	for _, c := range cases {
		q := Conditions{IfRange: c.IfRange}
		if got := q.RangeHolds(&c.info); got != c.want {
			t.Errorf("If-Range %q against %s %s: %t, want %t", c.IfRange, c.info.ETag, c.info.Validated, got, c.want)
		}
	}
}
