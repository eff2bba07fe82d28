package admin_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// overlapping are entries for one bucket at S3, and for another one.
var overlapping = object.Views{
	{Name: "all", Bucket: "acme"},
	{Name: "users", Bucket: "acme", Prefix: "users/"},
	{Name: "ann", Bucket: "acme", Prefix: "users/ann/"},
	{Name: "logs", Bucket: "acme", Prefix: "logs/"},
	{Name: "other", Bucket: "other"},
}

// purgeEntries returns a function that sends a purge with the admin token, or with "ci" for the buckets users and ann.
func purgeEntries(t *testing.T, c admin.Council, views object.Views, stores object.StoreViews) func(token, body string) admin.Purge {
	var names []string
	for _, v := range views {
		names = append(names, v.Name)
	}
	settings := admin.NewSettings(token, names, views).WithStores(stores, "").
		WithTokens([]admin.NamedToken{{Name: "ci", Token: "ci", Actions: []string{"purge"}, Buckets: []string{"users", "ann"}}})
	opts := fixture()
	opts.Council, opts.Settings = c, func() *admin.Settings { return settings }
	url := listen(t, opts).URL + "/admin/cache/purge"
	return func(token, body string) (got admin.Purge) {
		t.Helper()
		res, text := send(t, url, body, "Bearer "+token)
		if err := json.Unmarshal([]byte(text), &got); err != nil || res.StatusCode != http.StatusOK {
			t.Fatalf("%.80s: got %d %s, want 200", body, res.StatusCode, text)
		}
		return got
	}
}

// scopesOf describes the scopes of some orders.
func scopesOf(orders []purge.Order) string {
	var all []string
	for _, o := range orders {
		for _, s := range o.Scopes {
			all = append(all, fmt.Sprintf("%v %s:%s", s.Kind, s.Bucket, s.Name))
		}
	}
	return strings.Join(all, ", ")
}

// The requested order comes last, so that its completion implies that of the others.
func TestAPurgeCoversEveryEntryThatShowsItsObjects(t *testing.T) {
	long := strings.Repeat("x", object.MaxNameBytes)
	for body, want := range map[string]string{
		`"bucket":"users","key":"ann/a"`:          "object all:users/ann/a, object ann:a, object users:ann/a",
		`"bucket":"all","keys":["a","logs/b"]`:    "object logs:b, object all:a, object all:logs/b",
		`"bucket":"all","key":"logs/"`:            "object all:logs/",
		`"bucket":"logs","key":"` + long + `"`:    "object logs:" + long,
		`"bucket":"all","prefix":"us"`:            "bucket users:, bucket ann:, prefix all:us",
		`"bucket":"all","prefix":"users/"`:        "bucket users:, bucket ann:, prefix all:users/",
		`"bucket":"all","prefix":"users/b"`:       "prefix users:b, prefix all:users/b",
		`"bucket":"ann","prefix":"a","soft":true`: "prefix all:users/ann/a, prefix users:ann/a, prefix ann:a",
		`"bucket":"users"`:                        "prefix all:users/, bucket ann:, bucket users:",
		`"bucket":"users","tags":["v1"]`:          "tag all:v1, tag ann:v1, tag users:v1",
		`"bucket":"other"`:                        "bucket other:",
		`"all":true`:                              "all :",
	} {
		c := newCouncil()
		got := purgeEntries(t, c, overlapping, nil)(token, "{"+body+"}")
		orders := c.batches[0]
		if scopes := scopesOf(orders); scopes != want {
			t.Errorf("%.80s: got %.200s, want %.200s", body, scopes, want)
		}
		var others []string
		for _, o := range orders[:len(orders)-1] {
			if others = append(others, o.Scopes[0].Bucket); o.Soft != got.Soft || o.Details != nil {
				t.Errorf("%.80s: got %+v, want the softness of the request and no details", body, o)
			}
		}
		if !slices.Equal(got.AlsoPurged, others) || got.LeftOut != nil {
			t.Errorf("%.80s: the response adds %q and leaves out %q, want %q and none", body, got.AlsoPurged, got.LeftOut, others)
		}
	}
}

func TestAPurgeNamesTheEntriesBeyondItsToken(t *testing.T) {
	c := newCouncil()
	got := purgeEntries(t, c, overlapping, nil)("ci", `{"bucket":"users","key":"ann/a"}`)
	if scopes, want := scopesOf(c.batches[0]), "object ann:a, object users:ann/a"; scopes != want {
		t.Errorf("got %s, want %s", scopes, want)
	}
	if !slices.Equal(got.LeftOut, []string{"all"}) || len(got.Warnings) != 1 || !strings.Contains(got.Warnings[0], `"all"`) {
		t.Errorf("got %q and %q, want the bucket all in both", got.LeftOut, got.Warnings)
	}
}

func TestAPurgeCoversTheEntryForEveryBucket(t *testing.T) {
	for _, isProtected := range []bool{false, true} {
		c := newCouncil()
		views := object.Views{{Name: "users", Bucket: "acme", Prefix: "users/", Protected: isProtected}, {Name: "*", Bucket: "*"}}
		send := purgeEntries(t, c, views, nil)
		send(token, `{"bucket":"users","key":"a"}`)
		if scopes, want := scopesOf(c.batches[0]), "object acme:users/a, object users:a"; scopes != want {
			t.Errorf("protected: %t: got %s, want %s", isProtected, scopes, want)
		}
		if got := send("ci", `{"bucket":"users","key":"a"}`); (got.LeftOut == nil) != isProtected {
			t.Errorf("protected: %t: got %q left out, want acme only if clients can read it", isProtected, got.LeftOut)
		}
	}
}

func TestARepeatedPurgeRepeatsTheIDsOfOtherEntries(t *testing.T) {
	c := newCouncil()
	send := purgeEntries(t, c, overlapping, nil)
	for _, id := range []string{"one", "one", "two"} {
		send(token, `{"bucket":"users","key":"ann/a","id":"`+id+`"}`)
	}
	if len(c.known) != 6 {
		t.Errorf("got %d different orders, want three for each id", len(c.known))
	}
}

func TestAnEntryOfAnotherStoreGetsNoEventOfAPurge(t *testing.T) {
	stores := object.StoreViews{
		{View: overlapping[0], Store: "minio:9000", Origin: 1},
		{View: overlapping[1], Store: object.AWS, Origin: 2},
		{View: overlapping[2], Store: object.AWS, Origin: 3},
	}
	c := newCouncil()
	purgeEntries(t, c, overlapping[:3], stores)(token, `{"bucket":"users","prefix":"ann/a"}`)
	for i, want := range []purge.Cause{purge.Quiet, purge.Changed, purge.Changed} {
		if o := c.batches[0][i]; o.DetailsOf(0).Cause != want {
			t.Errorf("got %+v, want the cause %d", o, want)
		}
	}
}

func TestAnEntryAtAnotherEndpointOnlyRevalidates(t *testing.T) {
	stores := object.StoreViews{
		{View: overlapping[0], Store: "minio:9000", Origin: 1},
		{View: overlapping[1], Store: object.AWS, Origin: 2},
		{View: overlapping[2], Store: object.AWS, Origin: 3},
	}
	for _, scope := range []string{``, `,"key":"ann/a"`, `,"prefix":"ann/"`, `,"tags":["v1"]`} {
		c := newCouncil()
		send, body := purgeEntries(t, c, overlapping[:3], stores), `{"bucket":"users"`+scope+`}`
		if got := send(token, body); !slices.Equal(got.AlsoPurged, []string{"ann"}) {
			t.Errorf("%s: the response adds %q, want ann", body, got.AlsoPurged)
		}
		for i, want := range []bool{true, false, false} {
			if o := c.batches[0][i]; strings.HasPrefix(o.ID, purge.RevalidationID) != want || o.Soft {
				t.Errorf("%s: got %+v, want a hard order that only revalidates: %t", body, o, want)
			}
		}
		got := send("ci", body)
		if len(c.batches[1]) != 2 || got.LeftOut != nil || len(got.Warnings) != 1 {
			t.Errorf("%s: a limited token gets %+v and %s, want only a warning of all",
				body, got, scopesOf(c.batches[1]))
		}
	}
}
