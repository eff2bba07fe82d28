package main

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

func TestCheckNamesTheBucketsWithoutAFreshness(t *testing.T) {
	note := regexp.MustCompile(`note: each read is revalidated at S3 in (.*); .* cache: \{ttl: 1h\}`)
	const keyed = "auth: {enabled: true, sigv4: {keys: [{access_key: KEY, secret_key: the-secret-of-the-client-with-32-bytes}]}}"
	var many strings.Builder
	for i := range 11 {
		fmt.Fprintf(&many, "  - {name: n%d, s3: {bucket: n%[1]d}, %s}\n", i, keyed)
	}
	withCache := func(keys string) string {
		return "  - {name: b, s3: {bucket: b}, " + keyed + ", cache: {" + keys + "}}\n"
	}
	for _, c := range []struct{ rest, want string }{
		{withCache("prefetch: true"), "a, b"},
		{withCache(`rules: [{match: "img/*", freshness: {default: 1h}}]`), "a, b"},
		{withCache(`rules: [{match: "*", freshness: {default: 1h}}]`), "a"},
		{withCache("freshness: {default: 1h}"), "a"},
		{withCache("freshness: {default: 0s}"), "a, b"},
		{withCache("ttl: 0s"), "a"},
		{withCache("ttl: 1h"), "a"},
		{withCache("freshness: {no_store: true}"), "a"},
		{withCache("profile: strict"), "a"},
		{"  - {name: hub, huggingface: {}}\n", "a"},
		{"cache: {ttl: 1h}\n", ""},
		{many.String(), "a, n0, n1, n2, n3, n4, n5, n6, n7, n8 and 2 more"},
	} {
		file := logFile(t, t.TempDir(), "rookery.yaml", "admin: {token: x}\nbuckets:\n  - {name: a, s3: {bucket: a}, "+
			keyed+"}\n"+c.rest)
		r, got := rookery(t, nil, "check", "--config", file), ""
		if found := note.FindStringSubmatch(r.stderr); found != nil {
			got = found[1]
		}
		if r.code != exitDone || got != c.want {
			t.Errorf("%s: got exit code %d and %q, want a note on %q", c.rest, r.code, r.stderr, c.want)
		}
	}
}

// secondRead reads an object twice, and returns the X-Cache of the second response.
func secondRead(t *testing.T, url string) (outcome string) {
	t.Helper()
	for range 2 {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		testkit.Must(t, err)
		req.Close = true
		outcome = outcomeOf(t, req)
	}
	return outcome
}

func TestServeABucketWithEachFreshness(t *testing.T) {
	asNewUser(t)
	s3 := s3test.Start(t)
	for i, c := range []struct{ flags, says, want string }{
		{"", "start with --ttl 1h", "200 REVALIDATED"},
		{"--ttl 2d", "cached for 2d", "200 HIT"},
		{"--cache-profile immutable", "cached for a year", "200 HIT"},
		{"--cache-profile lakehouse", "All other reads are revalidated", "200 REVALIDATED"},
		{"--cache-profile followed", "The events do not arrive now", "200 REVALIDATED"},
		{"--cache-profile strict", "strongly consistent", "200 REVALIDATED"},
	} {
		bucket := fmt.Sprint("acme", i)
		s3.Put(pattern.Object{Bucket: bucket, Key: "a.txt", Version: "1", Size: 100}, s3test.Meta{})
		node := servingBucket(t, s3, "s3://"+bucket, strings.Fields(c.flags)...)
		node.printed("(" + c.says + ")")
		if got := secondRead(t, node.printed(`curl .* (http\S+)`)); got != c.want {
			t.Errorf("%q: got %s, want %s", c.flags, got, c.want)
		}
	}
}

// The file of init --public names the line that saves the revalidations.
func TestTheLineOfInitEndsTheRevalidations(t *testing.T) {
	asNewUser(t)
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "acme", Key: "a", Version: "1", Size: 100}, s3test.Meta{})
	t.Setenv("AWS_ACCESS_KEY_ID", "AKID")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "SECRET")
	for line, want := range map[string]string{"profile: strict": "200 REVALIDATED", "ttl: 1h": "200 HIT"} {
		dir := t.TempDir()
		rookery(t, nil, "init", "--bucket", "acme", "--public", "--endpoint", s3.URL, "--disk", "512MiB",
			"--dir", dir, "--data-dir", filepath.Join(dir, "data"))
		port, adminPort, err := choosePorts(new(0))
		file := filepath.Join(dir, "rookery.yaml")
		text := strings.NewReplacer("profile: strict", line, "port: 8080", fmt.Sprint("address: 127.0.0.1\n  port: ", port),
			"port: 9080", fmt.Sprint("port: ", adminPort)).Replace(string(testkit.ReadFile(t, file)))
		testkit.Must(t, err, os.WriteFile(file, []byte(text), 0o600))
		node, base := begin(t, "serve", "--config", file), fmt.Sprint("http://127.0.0.1:", port)
		testkit.Until(t, "the node holds a lease", func() bool {
			node.mustRun()
			r := rookery(t, nil, "status", "--json", "--admin", fmt.Sprint("http://127.0.0.1:", adminPort),
				"--token", string(written(t, dir, "rookery.yaml").Admin.Token))
			return strings.Contains(r.stdout, `"held": true`)
		})
		if got := secondRead(t, base+"/acme/a"); got != want {
			t.Errorf("with %q: got %s, want %s", line, got, want)
		}
	}
}

func TestTheLogNamesTheBucketsWithoutAFreshness(t *testing.T) {
	port, adminPort, err := choosePorts(new(0))
	testkit.Must(t, err)
	node := begin(t, "serve", "--config", logFile(t, t.TempDir(), "rookery.yaml", fmt.Sprintf(`
node: {data_dir: %q}
server: {address: 127.0.0.1, port: %d, drain: 0s}
admin: {port: %d}
cache: {memory: 128MiB, disk: 512MiB}
buckets:
  - name: keyed
    s3: {bucket: acme, endpoint: %q, anonymous: true}
    auth: {enabled: true, sigv4: {keys: [{access_key: KEY, secret_key: the-secret-of-the-client-with-32-bytes}]}}
`, t.TempDir(), port, adminPort, s3test.Start(t).URL)))
	testkit.Until(t, "the log names the bucket", func() bool {
		node.mustRun()
		return strings.Contains(node.stderr.String(), `"each read is revalidated at S3" buckets=keyed`)
	})
}
