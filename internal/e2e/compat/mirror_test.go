package compat

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/s3test"
)

// sharedMirror reads and purges a mirror that nodes of both builds serve.
func (l *lab) sharedMirror(t *testing.T) {
	hub, s3, files := hubtest.Start(t), s3test.Start(t), hubtest.Files{}
	for i := range 30 {
		files[fmt.Sprint("file", i)] = hubtest.File{Text: strings.Repeat(fmt.Sprint(i, ","), 1000)}
	}
	for i := range 6 {
		files[fmt.Sprint("large", i)] = hubtest.File{Text: strings.Repeat(fmt.Sprint(i), 1<<20), IsLarge: true}
	}
	commit := hub.Commit("models/acme/tiny", "main", files)
	var all []*node
	for i := range members {
		buckets := bucketAt(s3, "b") + fmt.Sprintf("  - {name: hf, huggingface: {endpoint: %q, refresh: 1h}}\n", hub.URL)
		all = append(all, newNode(t, i, clusterSections(i, gossipKey), buckets))
		all[i].start(l.mixedBuild(i))
	}
	for _, n := range all {
		n.serves(members)
	}
	for _, n := range all {
		n.loadsModel(commit, files)
	}
	later := hub.Commit("models/acme/tiny", "later", files)
	for _, n := range all {
		n.loadsModel(later, files)
	}

	hub.SetAccess("models/acme/tiny", hubtest.Private)
	all[1].purge(`{"bucket": "hf", "prefix": "models/acme/tiny/", "wait": "30s"}`)
	for _, n := range all {
		for path := range files {
			if status, _ := n.text("/hf/acme/tiny/resolve/" + commit + "/" + path); status != http.StatusUnauthorized {
				t.Errorf("%s: %s after the purge: %d", n.name, path, status)
			}
		}
	}
}

// upgradedMirror tests that the files which the release has cached serve later commits, and that the previous
// release can come back.
func (l *lab) upgradedMirror(t *testing.T) {
	hub := hubtest.Start(t)
	files := hubtest.Files{"small": {Text: "small"}, "large": {Text: strings.Repeat("x", 1<<20), IsLarge: true}}
	n := newNode(t, 0, "server: {address: "+address(0)+"}\n",
		fmt.Sprintf("  - {name: hf, huggingface: {endpoint: %q, refresh: 1s}}\n", hub.URL))
	for _, b := range l.turns() {
		commit := hub.Commit("models/acme/tiny", "main", files)
		n.start(b)
		n.serves(1)
		testkit.Until(t, "the new commit", func() bool {
			_, body := n.text("/hf/api/models/acme/tiny")
			return strings.Contains(body, commit)
		})
		n.loadsModel(commit, files)
		if got := hub.CDNBytes(); got != 1<<20 {
			t.Errorf("%s: the CDN has sent %d bytes, want one copy", b.name, got)
		}
		n.stop()
	}
}

func (n *node) loadsModel(commit string, files hubtest.Files) {
	n.t.Helper()
	for path, f := range files {
		if status, body := n.text("/hf/acme/tiny/resolve/" + commit + "/" + path); status != http.StatusOK || body != f.Text {
			n.t.Errorf("%s: %s: %d %.200s", n.name, path, status, body)
		}
	}
}

// text returns the status and the body of a GET.
func (n *node) text(path string) (int, string) {
	n.t.Helper()
	response, err := n.do(n.t.Context(), http.MethodGet, n.public(path), "")
	testkit.Must(n.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	testkit.Must(n.t, err)
	return response.StatusCode, string(body)
}
