package hub

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/web"
)

const (
	resolve = "/hf/acme/tiny/resolve/"
	weights = resolve + "COMMIT/model.safetensors"
)

func escaped(path string) string { return strings.ReplaceAll(url.PathEscape(path), "%2F", "/") }

func TestFilesHaveTheHubsBytesAndFieldsAndAreFetchedOnce(t *testing.T) {
	w := start(t, open)
	readAll := func() {
		for path, f := range tiny {
			size, etag := f.Open().Size(), `"`+f.ID()+`"`
			redirect := w.head(resolve+"main/"+escaped(path)).RequireStatus(307).FirstHeaderIs("X-Repo-Commit", w.commit, "X-Linked-Etag", etag,
				"X-Linked-Size", strconv.FormatInt(size, 10), "Cache-Control", "no-store")
			to := redirect.Header.Get("Location")
			if got, _ := url.PathUnescape(to); got != resolve+w.commit+"/"+path {
				t.Fatalf("%s leads to %s", path, to)
			}
			fields := []string{"X-Repo-Commit", w.commit, "ETag", etag, "Content-Length", strconv.FormatInt(size, 10), "X-Xet-Hash", "", "Link", ""}
			w.head(to).RequireStatus(200).FirstHeaderIs(fields...)
			wantRange(w.Get(to).RequireStatus(200).FirstHeaderIs(fields...), f, 0, size)
			w.Get(to, web.Header("If-None-Match", etag)).RequireStatus(304).FirstHeaderIs("X-Repo-Commit", w.commit)
		}
	}
	readAll()
	w.asksHub(0, readAll)
	if got, want := w.hub.CDNBytes(), int64(3*mib+17+1000); got != want {
		t.Errorf("the CDN has sent %d bytes, want %d", got, want)
	}
	w.Get(resolve+"COMMIT/page.html").RequireStatus(200).FirstHeaderIs("Content-Type", "text/plain; charset=utf-8")
}

func TestColdRanges(t *testing.T) {
	w := start(t, open)
	for i, f := range []hubtest.File{tiny["model.safetensors"], tiny["config.json"]} {
		size := f.Open().Size()
		for header, want := range map[string][2]int64{"bytes=8-99": {8, 100}, "bytes=-10": {size - 10, size}, "bytes=3000-": {3000, size}} {
			target := resolve + w.hub.Commit("models/acme/tiny", fmt.Sprint(i), hubtest.Files{"f": f}) + "/f"
			wantRange(w.Get(target, web.Header("Range", header)).RequireStatus(206).
				FirstHeaderIs("Content-Range", fmt.Sprintf("bytes %d-%d/%d", want[0], want[1]-1, size)), f, want[0], want[1])
			wantRange(w.Get(target).RequireStatus(200), f, 0, size)
		}
	}
	w.Get(weights, web.Header("Range", "bytes=99999999-")).RequireStatus(416)
	w.Get(resolve+"COMMIT/empty", web.Header("Range", "bytes=0-")).RequireStatus(416)
}

func TestRoutesOfAllKindsOfRepositories(t *testing.T) {
	w := start(t, `{name: hf, path_prefix: "/a b/mirror", huggingface: {endpoint: HUB}}`)
	for name, route := range map[string]string{
		"datasets/acme/rows": "datasets/acme/rows", "spaces/acme/app": "spaces/acme/app", "models/acme/resolve": "acme/resolve",
		"datasets/squad": "datasets/squad", "models/gpt2": "gpt2", "kernels/acme/add": "kernels/acme/add",
	} {
		f := hubtest.Large(name, 100)
		commit := w.hub.Commit(name, "refs/pr/1", hubtest.Files{"f": f})
		for _, base := range []string{"/hf/", "/a%20b/mirror/"} {
			to := base + route + "/resolve/" + commit + "/f?download=true"
			w.Get(base+route+"/resolve/refs%2Fpr%2F1/f?download=true").RequireStatus(307).FirstHeaderIs("Location", to)
			wantRange(w.Get(to).RequireStatus(200), f, 0, 100)
			w.Get(base+"api/"+name+"/tree/refs%2Fpr%2F1").RequireStatus(200).FirstHeaderIs("X-Repo-Commit", commit)
		}
	}
}

func TestADownloadStaysAtItsCommitWhileTheBranchMoves(t *testing.T) {
	simulate(t, hasty, func(t *testing.T, w *world) {
		first := w.head(resolve + "main/model.safetensors").RequireStatus(307).Header.Get("Location")
		newer := hubtest.Large("newer", 3*mib+17)
		commit := w.hub.Commit("models/acme/tiny", "main", hubtest.Files{"model.safetensors": newer})
		testkit.Until(t, "the new commit", func() bool {
			return w.head(resolve+"main/model.safetensors").RequireStatus(307).Header.Get("X-Repo-Commit") == commit
		})
		wantRange(w.Get(first).RequireStatus(200), tiny["model.safetensors"], 0, 3*mib+17)
		wantRange(w.Get(resolve+commit+"/model.safetensors").RequireStatus(200), newer, 0, 3*mib+17)
	})
}

func TestALocationServesManyRangesAndIsRenewedOnce(t *testing.T) {
	w := start(t, open)
	read := func(from int64) {
		got := w.Get(weights, web.Header("Range", fmt.Sprintf("bytes=%d-%d", from, from+9)))
		wantRange(got.RequireStatus(206), tiny["model.safetensors"], from, from+10)
	}
	isForFile := func(r hubtest.Request) bool { return isForHub(r) && !isAccessCheck(r) }
	read(3 * mib)
	read(2 * mib)
	if got := w.hub.Count(isForFile); got != 1 {
		t.Errorf("%d requests to the Hub for two ranges, want 1", got)
	}
	w.hub.ExpireURLs()
	read(mib)
	read(0)
	if got := w.hub.Count(isForFile); got != 2 {
		t.Errorf("%d requests to the Hub after the URL has expired, want 2", got)
	}
}

func TestWrongResponsesOfTheCDNReachNoClient(t *testing.T) {
	w := start(t, `{name: hf, huggingface: {endpoint: HUB, retry: {max_attempts: 1}, circuit_breaker: {failure_threshold: 100}}}`)
	const target = resolve + "COMMIT/sub/deep/%C3%BC%3F%23.bin"
	for _, wrong := range []struct {
		status int
		body   string
		fields []string
	}{
		{200, strings.Repeat("x", 999), nil},
		{200, strings.Repeat("x", 5000), nil}, // in chunks, without a length
		{200, strings.Repeat("x", 1000), []string{"Content-Encoding", "gzip"}},
		{206, strings.Repeat("x", 1000), []string{"Content-Range", "bytes 0-999/2000"}},
		{206, strings.Repeat("x", 999), []string{"Content-Range", "bytes 1-999/1000"}},
		{403, "", nil},
		{404, "", []string{"X-Error-Code", "EntryNotFound"}},
	} {
		w.answer(isForCDN, wrong.status, wrong.body, wrong.fields...)
		w.Get(target).RequireStatus(502)
	}
	w.hub.Intercept(nil)
	wantRange(w.Get(target).RequireStatus(200), tiny["sub/deep/ü?#.bin"], 0, 1000)
	if strings.Contains(w.Log.String(), "Signature") {
		t.Error("the log has a signed URL")
	}
}

func TestAFileOfAnotherCommitIsRefused(t *testing.T) {
	w := start(t, open)
	w.answer(isForHub, 200, "other", "X-Repo-Commit", strings.Repeat("a", 40), "ETag", `"a"`, "Content-Length", "5")
	w.Get(weights).RequireStatus(502)
}

func TestCompressionLeavesHeadsAndPagesAlone(t *testing.T) {
	w := start(t, `{name: hf, huggingface: {endpoint: HUB}, compress: {enabled: true}}`)
	files := hubtest.Files{}
	for i := range 100 {
		files[fmt.Sprint("file-", i)] = hubtest.File{Text: "x"}
	}
	w.hub.PageSize = 60
	w.hub.Commit("models/acme/many", "main", files)
	gzip := web.Header("Accept-Encoding", "gzip")
	w.Get(resolve+"COMMIT/config.json", gzip).RequireStatus(200).FirstHeaderIs("Content-Encoding", "gzip", "X-Repo-Commit", w.commit)
	w.head(resolve+"COMMIT/config.json", gzip).RequireStatus(200).
		FirstHeaderIs("Content-Length", "4013", "ETag", `"`+tiny["config.json"].ID()+`"`)
	w.Get(resolve+"COMMIT/missing.json", gzip).RequireStatus(http.StatusNotFound).FirstHeaderIs("X-Error-Code", "EntryNotFound")
	if w.Get("/hf/api/models/acme/many/tree/main", gzip).RequireStatus(200).Header.Get("Link") == "" {
		t.Error("the first page has no link")
	}
}
