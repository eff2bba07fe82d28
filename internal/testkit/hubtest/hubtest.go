// Package hubtest is a small Hugging Face Hub with a CDN, on two loopback addresses, because clients take the same
// host for the Hub. It follows the sources of the Hub's clients and public reports, and shares no code with the mirror.
package hubtest

import (
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
)

// Token is the only token that the Hub accepts.
const Token = "hf_OfTheNodeAndNobodyElse"

// Request is a request that the Hub or the CDN has received.
type Request struct {
	Method, Target string
	Header         http.Header
	IsForCDN       bool
}

// IsForAPI reports whether the request counts against the Hub's limit for its API.
func (r Request) IsForAPI() bool {
	return strings.HasPrefix(r.Target, "/api/") && !strings.HasPrefix(r.Target, "/api/resolve-cache/")
}

// IsProbe reports whether a node checks the Hub with the request.
func (r Request) IsProbe() bool {
	return r.Target == "/" || strings.HasSuffix(r.Target, "/rookery-health-probe")
}

// Hub is the Hub and its CDN. It is safe for concurrent use.
type Hub struct {
	URL, CDN string
	// PageSize is the number of entries on a page of a tree. Set it before the first request.
	PageSize int

	servers   []*nodes.Server
	closing   sync.Once
	cdnBytes  atomic.Int64
	signature atomic.Int64 // that the CDN accepts

	mu        sync.Mutex
	repos     map[string]*repo  // by KIND/ID
	renamed   map[string]string // the present KIND/ID by a former one
	blobs     map[string]File   // by ID
	requests  []Request
	intercept Interceptor
}

// Interceptor may answer a request in place of the Hub or the CDN, and reports whether it has.
type Interceptor func(w http.ResponseWriter, r Request) bool

func newHub() *Hub {
	return &Hub{PageSize: 1000, repos: map[string]*repo{}, renamed: map[string]string{}, blobs: map[string]File{}}
}

// Serve starts a Hub without repositories. The caller closes it.
func Serve() (*Hub, error) {
	h := newHub()
	address, err := ports.TakeAddress() // no other server may get the port after a test has closed the Hub
	if err != nil {
		return nil, err
	}
	hub, err := nodes.Serve(address, h.recording(false, h.serveHub))
	if err != nil {
		return nil, err
	}
	cdn, err := nodes.Serve("127.0.0.2:0", h.recording(true, h.serveCDN))
	if err != nil { // macOS has only one loopback address
		cdn, err = nodes.Serve("[::1]:0", h.recording(true, h.serveCDN))
	}
	if err != nil {
		return nil, errors.Join(err, hub.Close())
	}
	h.URL, h.CDN, h.servers = hub.URL, cdn.URL, []*nodes.Server{hub, cdn}
	return h, nil
}

// Start is Serve for a test, and closes the Hub when that ends.
func Start(t testing.TB) *Hub {
	t.Helper()
	h, err := Serve()
	testkit.Must(t, err)
	t.Cleanup(h.Close)
	return h
}

// StartOn is Start with listeners, which may be in memory. They must be on different hosts.
func StartOn(t testing.TB, forHub, forCDN net.Listener) *Hub {
	h := newHub()
	hub := nodes.ServeOn(forHub, h.recording(false, h.serveHub))
	cdn := nodes.ServeOn(forCDN, h.recording(true, h.serveCDN))
	h.URL, h.CDN, h.servers = hub.URL, cdn.URL, []*nodes.Server{hub, cdn}
	t.Cleanup(h.Close)
	return h
}

// Close stops the Hub and the CDN. It may be called again.
func (h *Hub) Close() {
	h.closing.Do(func() {
		for _, s := range h.servers {
			_ = s.Close() // no test depends on its error
		}
	})
}

// Commit points a branch of the repository KIND/ID to a new commit with these files, and returns the commit.
func (h *Hub) Commit(name, branch string, files Files) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	r := h.repos[name]
	if r == nil {
		kind, id, _ := strings.Cut(name, "/")
		r = &repo{kind: kind, id: id, refs: map[string]string{}, commits: map[string]Files{}}
		h.repos[name] = r
	}
	commit := CommitID(name, len(r.commits))
	r.refs[branch], r.commits[commit] = commit, files
	for _, f := range files {
		h.blobs[f.ID()] = f
	}
	return commit
}

// CommitID returns the id that a repository's commit gets, by its number from 0.
func CommitID(name string, number int) string { return hash(name, number)[:40] }

// SetAccess makes a repository public, gated or private.
func (h *Hub) SetAccess(name string, a Access) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.repos[name].access = a
}

// Alias makes the Hub redirect from a former KIND/ID to the present one. It also does so for an id in another case.
func (h *Hub) Alias(former, present string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.renamed[former] = present
}

// Rename gives a repository another KIND/ID. All its former ones redirect to that.
func (h *Hub) Rename(former, present string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	moved := *h.repos[former]
	_, moved.id, _ = strings.Cut(present, "/")
	h.repos[present], h.renamed[former] = &moved, present
	delete(h.repos, former)
	for older, to := range h.renamed {
		if to == former {
			h.renamed[older] = present
		}
	}
}

// Delete removes a repository.
func (h *Hub) Delete(name string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.repos, name)
}

// Forget removes a commit, as a rewritten history does.
func (h *Hub) Forget(name, commit string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.repos[name].commits[commit] = nil
}

// SendInstead makes the CDN send the bytes of another file for a large one.
func (h *Hub) SendInstead(file, other File) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.blobs[file.ID()] = other
}

// Intercept replaces the interceptor; nil for none.
func (h *Hub) Intercept(i Interceptor) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.intercept = i
}

// ExpireURLs makes the CDN refuse all URLs that the Hub has signed so far.
func (h *Hub) ExpireURLs() { h.signature.Add(1) }

// CDNBytes returns how many bytes of files the CDN has sent.
func (h *Hub) CDNBytes() int64 { return h.cdnBytes.Load() }

// Requests returns the requests so far, without the probes of nodes.
func (h *Hub) Requests() []Request {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(h.requests), Request.IsProbe)
}

// Count returns for how many of the Requests a condition holds.
func (h *Hub) Count(holds func(Request) bool) int {
	return len(slices.DeleteFunc(h.Requests(), func(r Request) bool { return !holds(r) }))
}

func (h *Hub) recording(isCDN bool, serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		request := Request{r.Method, r.RequestURI, r.Header.Clone(), isCDN}
		h.mu.Lock()
		h.requests = append(h.requests, request)
		intercept := h.intercept
		h.mu.Unlock()
		if intercept == nil || !intercept(w, request) {
			serve(w, r)
		}
	}
}

// countingReader counts the bytes that are read from a file.
type countingReader struct {
	io.ReadSeeker
	bytes *atomic.Int64
}

func (c countingReader) Read(p []byte) (int, error) {
	n, err := c.ReadSeeker.Read(p)
	c.bytes.Add(int64(n))
	return n, err
}
