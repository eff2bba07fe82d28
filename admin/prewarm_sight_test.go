package admin_test

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/prewarm"
)

// An operator's token sees no task that reads a bucket which it may not list, and cannot cancel one.
func TestPrewarmHidesNames(t *testing.T) {
	opts := fixture()
	opts.Operators = func() admin.Operators { return readers{} }
	f := &fakePrewarm{tasks: []prewarm.Task{
		{Order: prewarm.Order{ID: "seen", Bucket: "public"}},
		{Order: prewarm.Order{ID: "hidden-1", Bucket: "secret"}},
		{Order: prewarm.Order{ID: "hidden-2", Bucket: "public", ManifestBucket: "secret", Manifest: "own/keys"}},
	}}
	opts.Prewarm = f
	base := listen(t, opts).URL + "/admin/cache/prewarm/"
	if _, body := request(t, "GET", base+"tasks", "Bearer ann"); strings.Contains(body, "hidden") || !strings.Contains(body, "seen") {
		t.Errorf("the tasks: %s", body)
	}
	if _, body := request(t, "GET", base+"tasks", "Bearer "+token); strings.Count(body, "hidden") != 2 {
		t.Errorf("the tasks for the admin token: %s", body)
	}
	for id, want := range map[string]int{"seen": 200, "hidden-1": 404, "hidden-2": 404} {
		for _, method := range []string{"GET", "DELETE"} {
			if res, body := request(t, method, base+id, "Bearer ann"); res.StatusCode != want {
				t.Errorf("%s %s: status %d, %s", method, id, res.StatusCode, body)
			}
		}
	}
	if len(f.cancelled) != 1 || f.cancelled[0] != "seen" {
		t.Errorf("cancelled: %q", f.cancelled)
	}
}

// A refusal is the same whatever the bucket contains, and wherever it is at S3.
func TestPrewarmNeedsTheRightToList(t *testing.T) {
	opts := fixture()
	opts.Buckets = []string{"public", "secret"}
	opts.Views = object.Views{{Name: "secret", Bucket: "acme", Prefix: "hr/"}, {Name: "public", Bucket: "acme", Prefix: "hr/www/"}}
	opts.Operators = func() admin.Operators { return readers{} }
	f := &fakePrewarm{dir: t.TempDir()}
	opts.Prewarm = f
	url := listen(t, opts).URL + "/admin/cache/prewarm"
	const mayNotList, notShown = "do not allow your token to list it", "no configured bucket that you may list shows it"
	for _, c := range []struct {
		body   string
		status int
		text   string
	}{
		{`{"bucket":"secret"}`, 403, mayNotList},
		{`{"bucket":"secret","prefix":"own/"}`, 403, mayNotList},
		{`{"bucket":"secret","keys":["own/x"]}`, 403, mayNotList},
		{`{"bucket":"secret","keys":["x"],"s3_bucket":"acme"}`, 403, mayNotList},
		{`{"bucket":"secret","keys":["x"],"s3_bucket":"other"}`, 403, mayNotList},
		{`{"bucket":"secret","manifest":"own/keys"}`, 403, mayNotList},
		{`{"bucket":"public","manifest":"s3://acme/hr/own/manifest.json"}`, 400, notShown},
		{`{"bucket":"public","manifest":"s3://acme/other/manifest.json"}`, 400, notShown},
		{`{"bucket":"public","manifest":"s3://acme/hr/www/keys"}`, 202, `"manifest_bucket": "public"`},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(c.body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer ann")
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		res.Body.Close()
		if err != nil || res.StatusCode != c.status || !strings.Contains(string(body), c.text) {
			t.Errorf("%s: status %d, %s, %v", c.body, res.StatusCode, body, err)
		}
	}
	if left, err := os.ReadDir(f.dir); err != nil || len(left) != 0 || len(f.tasks) != 1 {
		t.Errorf("%d tasks were started, and lists remain: %v, %v", len(f.tasks), left, err)
	}
}
