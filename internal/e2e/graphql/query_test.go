package graphql

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

func TestWarmGalleryCostsS3OneList(t *testing.T) {
	w := start(t, open)
	w.putPictures("g/", 100)
	const gallery = `{objects(prefix:"g/"){nodes{key size contentType again:contentType metadata{name value} cache url}}}`
	w.query(gallery).RequireStatus(200).RequireInBody(`"MISS"`)
	if got := len(w.S3.Requests()); got != 101 {
		t.Errorf("the cold gallery took %d requests", got)
	}
	for i := range 100 { // without the bytes, a HEAD is a hit only in the first second
		w.Do("GET", fmt.Sprintf("/photos/g/%04d.png", i)).RequireStatus(200)
	}
	w.S3.Forget()
	a := resultOf(w.query(gallery).RequireStatus(200).RequireInBody(`"HIT"`).HeaderIs("Cache-Control", "private, no-store"))
	if requests := w.S3.Requests(); len(requests) != 1 || requests[0].Query != "list" {
		t.Errorf("S3 got %v", requests)
	}
	if len(a.Data.Objects.Nodes) != 100 || len(a.Errors) > 0 || a.Extensions.Cost != 113 {
		t.Errorf("%d objects, %d errors, %d points", len(a.Data.Objects.Nodes), len(a.Errors), a.Extensions.Cost)
	}
	if points := w.Count(`rookery_graphql_cost_points_total{bucket="photos"}`); points != 226 {
		t.Errorf("the metric has %d points", points)
	}
}

func TestPages(t *testing.T) {
	w := start(t, open)
	w.putPictures("a b/", 3)
	w.query(`{objects(delimiter:"/"){prefixes nodes{key} next}}`).RequireStatus(200).
		RequireInBody(`{"prefixes":["a b/"],"nodes":[],"next":null}`, `"cost":13`)
	page := func(after any) web.Response {
		return w.Do("POST", "/photos?graphql", web.Body(encode(map[string]any{
			"query":     `query($n:Int, $after:String){objects(first:$n, after:$after){nodes{key tags{name}} next}}`,
			"variables": map[string]any{"n": 2, "after": after},
		})))
	}
	next := resultOf(page(nil).RequireStatus(200).RequireInBody("0000.png", "0001.png", `"cost":15`)).Data.Objects.Next
	page(next).RequireStatus(200).RequireInBody(`[{"key":"a b/0002.png"`, `"next":null`)
	w.query(`{objects(first:-1){next}}`).RequireStatus(200).RequireInBody("InvalidArgument")
	w.query(`{object(key:""){size}}`).RequireStatus(200).RequireInBody("InvalidArgument")
}

func TestNewerVersionOfTheHeadReplacesThatOfTheList(t *testing.T) {
	w := start(t, open+"\n    cache: {lists: 5m}")
	w.put("a", "old", s3test.Meta{})
	w.query(`{objects{nodes{size}}}`).RequireStatus(200).RequireInBody(`"size":3`)
	etag := w.put("a", "newer", s3test.Meta{LastModified: time.Now()})
	w.query(`{objects{nodes{size}}}`).RequireStatus(200).RequireInBody(`"size":3`)
	w.query(`{objects{nodes{size etag contentType}}}`).RequireStatus(200).RequireInBody(`"size":5`, etag)
}

func TestHTTP(t *testing.T) {
	w := start(t, open+`
    cors: [{allowed_origins: "https://app.test", allowed_methods: GET, allowed_headers: Content-Type}]
  - {name: plain, anonymous_lists: true, s3: {S3, bucket: photos}, auth: {enabled: false}}
  - {name: judged, s3: {S3, bucket: judged}, auth: {enabled: true, s3: {enabled: true, hosts: s3.test}}, graphql: {enabled: true}}`)
	w.putPicture("a")
	body, strict, app := bodyOf("{__typename}"), web.Header("Accept", "application/graphql-response+json"),
		web.Header("Origin", "https://app.test")
	w.Do("GET", "/photos/?graphql&query=%7B__typename%7D").RequireStatus(200).RequireInBody(`"Query"`)
	w.query("{nothing}").RequireStatus(200).RequireInBody("Cannot query field")
	w.query("{nothing}", strict).RequireStatus(400).HeaderIs("Content-Type", "application/graphql-response+json; charset=utf-8")
	w.query("mutation{x}", strict).RequireStatus(400)
	w.query("subscription{changes{id}}", strict).RequireStatus(400).RequireInBody("text/event-stream")
	w.query("subscription{changes{id}}", web.Header("Accept", "text/event-stream")).RequireStatus(501).RequireInBody("no events")
	w.query("{__typename}", web.Header("Content-Type", "text/plain")).RequireStatus(415)
	w.Do("POST", "/photos?graphql", web.Body("\ufeff"+body+"\r\n")).RequireStatus(200).RequireInBody(`"Query"`)
	w.Do("POST", "/photos?graphql", web.Body("["+body+"]")).RequireStatus(400).RequireInBody("Batches")
	w.Do("POST", "/photos?graphql", web.Body(body), app).RequireStatus(200).HeaderIs("Access-Control-Allow-Origin", "https://app.test")
	post := web.Header("Access-Control-Request-Method", "POST")
	w.Do("OPTIONS", "/photos?graphql", app, post, web.Header("Access-Control-Request-Headers", "content-type")).RequireStatus(200)
	w.Do("OPTIONS", "/photos?delete", app, post).RequireStatus(403)
	w.Do("POST", "/judged?graphql", web.Body(body)).RequireStatus(501)
	w.Do("GET", "/plain?graphql").RequireStatus(200).RequireInBody("<ListBucketResult")
	for _, target := range []string{"/plain?graphql", "/photos/a?graphql", "/photos?delete"} {
		w.Do("POST", target, web.Body(body)).RequireStatus(405)
	}
	w.Do("DELETE", "/photos?graphql").RequireStatus(405)
}

func TestFieldsOfAWebsiteAreNoPages(t *testing.T) {
	w := start(t, `
  - {name: photos, s3: {S3, bucket: photos}, auth: {enabled: false}, anonymous_versions: true,
     index_document: index.html, error_document: index.html, graphql: {enabled: true}}`)
	for _, key := range []string{"index.html", "docs/index.html", "folder/", "folder/index.html"} {
		w.putPicture(key)
	}
	w.put("moved", "", s3test.Meta{Header: http.Header{"X-Amz-Website-Redirect-Location": {"/docs/"}}})
	w.query(`{objects{nodes{key}}}`).RequireStatus(200).RequireInBody("AccessDenied")
	w.query(`{a:object(key:"docs"){key} b:object(key:"docs/"){key}}`).RequireStatus(200).RequireInBody(`{"data":{"a":null,"b":null}`)
	w.query(`{object(key:"folder/"){size tags{name}}}`).RequireStatus(200).
		RequireInBody(`{"data":{"object":{"size":15,"tags":[{"name":"album"}]}}`)
	w.query(`{object(key:"moved"){size}}`).RequireStatus(200).RequireInBody(`{"data":{"object":{"size":0}}`)
}

func TestPointsCountInRateLimits(t *testing.T) {
	w := start(t, open+"\n    rate_limits: {per_address: {requests_per_second: 1, window: 1m}}") // 60 requests
	w.putPictures("", 50)
	w.query(`{objects(first:30){nodes{contentType}}}`).RequireStatus(200).RequireInBody(`"cost":43`)
	w.S3.Forget()
	if r := w.query(`{objects{nodes{contentType}}}`).RequireStatus(429).RequireInBody("SlowDown"); r.Header.Get("Retry-After") == "" {
		t.Error("no Retry-After")
	}
	if requests := w.S3.Requests(); len(requests) != 1 {
		t.Errorf("S3 got %v, want only the list", requests)
	}
	w.Do("GET", "/photos/0000.png").RequireStatus(429)
}

// repeat joins n copies of a text, in which # is the number of the copy.
func repeat(n int, text string) string {
	var all strings.Builder
	for i := range n {
		all.WriteString(strings.NewReplacer("#", fmt.Sprint(i), "^", fmt.Sprint(i+1)).Replace(text) + " ")
	}
	return all.String()
}

func TestQueriesPastEachLimitAreRefusedInLittleMemory(t *testing.T) {
	w := start(t, open)
	w.putPictures("", 1000)
	w.put("long", "x", s3test.Meta{Header: http.Header{"X-Amz-Meta-Long": {strings.Repeat("<", 2000)}}})
	long := strings.Repeat("a", 8000)
	const types = "fields{type{ofType{ofType{"
	cases := map[string]struct {
		query, want string
		atS3        int // the most requests
	}{
		"length":     {"{" + strings.Repeat(" ", 17<<10) + "__typename}", "query length", 0},
		"body":       {strings.Repeat(" ", 70<<10), "EntityTooLarge", 0},
		"depth":      {"{__schema{types{" + strings.Repeat("ofType{", 15) + "name" + strings.Repeat("}", 18), "max depth", 0},
		"selections": {"{" + repeat(501, "a#:__typename") + "}", "too many selections", 0},
		"nested fragments": {
			"{...f0}" + repeat(40, "fragment f# on Query{...f^ ...f^}") + "fragment f40 on Query{__typename}", "too many selections", 0,
		},
		"overlaps": {"{" + repeat(1400, "__typename") + "}", "verlap", 0},
		"variables": {
			repeat(500, "{...f}") + "fragment f on Query{object(key:[" + repeat(2000, "$a") + "]){key}}", "QueryTooComplex", 0,
		},
		"introspection": {
			"{__schema{types{" + strings.Repeat(types, 3) + repeat(240, "a#:name") + strings.Repeat("}", 12) +
				"fields{" + repeat(240, "b#:name") + "}}}}", "QueryTooComplex", 0,
		},
		"introspection in a list": {"{objects(first:1000){nodes{__schema{types{description}}}}}", "QueryTooComplex", 0},
		"cost of HEADs":           {"{objects(first:1000){nodes{contentType}}}", "CostLimitExceeded", 1},
		"cost of tags":            {"{objects(first:500){nodes{...f}}} fragment f on Object{t:tags{name} url}", "CostLimitExceeded", 1},
		"cost of lists":           {"{" + repeat(200, "a#:objects(first:1){next}") + "}", "CostLimitExceeded", 76},
		"aliases":                 {"{objects(first:1000){nodes{" + repeat(200, "a#:key") + "}}}", "AnswerTooLarge", 1},
		"aliases of __typename":   {"{objects(first:1000){nodes{" + repeat(490, "a#:__typename") + "}}}", "AnswerTooLarge", 1},
		"aliases of nodes":        {"{objects(first:1000){" + repeat(200, "a#:nodes{size}") + "}}", "AnswerTooLarge", 1},
		"long alias":              {"{objects(first:1000){nodes{" + long + ":size}}}", "AnswerTooLarge", 1},
		"long values":             {`{object(key:"long"){metadata{` + repeat(490, "a#:value") + "}}}", "AnswerTooLarge", 1},
	}
	// A refused query may have requests on their way, which a later case would count. So the one with most is last.
	for _, name := range slices.SortedFunc(maps.Keys(cases), func(a, b string) int {
		return cmp.Or(cases[a].atS3-cases[b].atS3, strings.Compare(a, b))
	}) {
		c := cases[name]
		w.S3.Forget()
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		r := w.query(c.query, web.Header("Accept", "application/graphql-response+json"))
		runtime.ReadMemStats(&after)
		allocated := (after.TotalAlloc - before.TotalAlloc) >> 10
		t.Logf("%s: %d KiB", name, allocated)
		if r.Status < 400 || !strings.Contains(r.Text(), c.want) || len(r.Text()) > 1024 {
			t.Errorf("%s: %d with %.300s", name, r.Status, r.Text())
		}
		if requests := len(w.S3.Requests()); allocated > 32<<10 || requests > c.atS3 {
			t.Errorf("%s: %d KiB allocated, %d requests to S3", name, allocated, requests)
		}
	}
	for range 6 { // more than the node has memory for, unless each answer and each refusal has freed its own
		w.query("{objects(first:1000){nodes{" + repeat(25, "a#:key") + "}}}").RequireStatus(200).RequireInBody(`"a24":"0999.png"`)
	}
}
