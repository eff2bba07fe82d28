// Package hub reads the objects of a mirror from the Hugging Face Hub. It is a dialect of s3client, so it gets the same
// breaker, limits, retries and metrics as S3. Package hubname defines the objects' names.
//
// The package owns the node's token. It adds the token only to requests that go to the endpoint and concern the
// object's own repository, which must be one of Options.Repos. It does not follow a redirect to another repository, but
// returns a hubname.Refusal. The client then asks for the new name, and the rules for that name apply.
//
// The Hub's behaviour is taken from the sources of its clients and from public reports.
//
// The Hub and its CDN have separate circuit breakers, so downloads from a working CDN continue until their signed URLs
// expire. After a 429, a node waits as long as the Hub asks.
package hub

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/origin/s3client"
)

// Options select the Hub and the repositories to read from it.
type Options struct {
	Endpoint string   // a URL without a trailing slash
	Token    string   // the access token for the Hub; "" if there is none
	Repos    []string // patterns of the repositories that may be read; see hubname.Repo.IsIn
	// Refresh is how long a mutable object, such as a branch, stays fresh.
	Refresh time.Duration
	// Timeout limits the search for a file's location, which several requests may share.
	Timeout time.Duration
	// Memos shares the locations of large files with other nodes. It is nil if this package is used outside a running
	// node.
	Memos Memos
	// AllowLinkLocal has the same meaning as in s3client.Options.
	AllowLinkLocal bool
	Log            *slog.Logger
	Now            func() time.Time
}

// remembered is the maximum number of entries in each of a Hub's two caches: Hub.locations and Hub.resting.
const remembered = 4096

// Hub implements s3client.Dialect. It is safe for concurrent use, and needs no closing.
type Hub struct {
	o          Options
	endpoint   *url.URL
	locations  *cache.Loading[fileVersion, *location]
	resting    *cache.Loading[hubname.Repo, int] // paused repositories, with the status of their failed refresh
	api, files quota
	warned     atomic.Int64 // when the Hub's refusal of the token was last logged, in Unix nanoseconds
}

// New returns a Hub. It sends no request.
func New(o Options) (*Hub, error) {
	endpoint, err := url.Parse(o.Endpoint)
	if err != nil {
		return nil, fmt.Errorf("the Hub's endpoint: %w", err)
	}
	return &Hub{
		o: o, endpoint: endpoint, locations: cache.NewLoading[fileVersion, *location](remembered),
		resting: cache.NewLoading[hubname.Repo, int](remembered),
	}, nil
}

// IsForCDN reports whether a GET reads a file that the Hub keeps in its large-file storage, behind a CDN. Such a GET is
// recognized by its If-Match, which is a SHA-256 hash.
func IsForCDN(f object.Fetch) bool {
	name, _ := hubname.Parse(f.Key.Name)
	return name.Subject == hubname.File && hubname.IsSHA256(f.IfMatch)
}

// Section implements s3client.Dialect.
func (*Hub) Section() string { return "huggingface" }

// Probe implements s3client.Dialect. Its request does not count against the Hub's rate limit for API calls. If a token
// is configured, Probe requests a nonexistent file in one of Options.Repos, so that the Hub checks the token.
func (h *Hub) Probe(ctx context.Context, via s3client.Transport) (*http.Response, error) {
	c, target := &call{hub: h, via: via}, h.o.Endpoint+"/"
	if h.o.Token != "" && len(h.o.Repos) > 0 {
		repo, _ := hubname.ParseRepo(strings.ReplaceAll(h.o.Repos[0], "*", s3client.ProbeKey))
		c.name = hubname.Name{
			Repo: repo, Subject: hubname.File, Revision: hubname.DefaultRevision, Path: s3client.ProbeKey,
		}
		target = c.route()
	}
	r, err := newRequest(ctx, http.MethodHead, target, "")
	if err != nil {
		return nil, err
	}
	res, err := c.send(r)
	if err == nil && res.StatusCode == http.StatusUnauthorized && !refusesToken(res) {
		res.StatusCode = http.StatusNotFound
	}
	return res, err
}

// Send implements s3client.Dialect.
func (h *Hub) Send(ctx context.Context, via s3client.Transport, method string, f object.Fetch) (*http.Response, error) {
	name, ok := hubname.Parse(f.Key.Name)
	if !ok || !name.Repo.IsIn(h.o.Repos) || f.Key.Version != "" || f.Key.Part != 0 {
		return nil, &object.OriginError{
			Status: http.StatusNotFound, Code: "NoSuchKey",
			Message: "That is no name in a mirror, or its repository is not among huggingface.repos.",
		}
	}
	c := &call{hub: h, via: via, name: name, fetch: f}
	found, err := c.find(ctx)
	var res *http.Response
	if err == nil {
		res, err = found.respond(ctx, method, f)
	}
	if refusal, ok := errors.AsType[*hubname.Refusal](err); ok {
		return h.entityOf(refusal).respond(ctx, method, f)
	}
	return res, err
}

// call is one HEAD or GET of an object.
type call struct {
	hub   *Hub
	via   s3client.Transport
	name  hubname.Name
	fetch object.Fetch
}

// find returns the current version of the object that the call asks for. The error may be a *hubname.Refusal.
func (c *call) find(ctx context.Context) (*entity, error) {
	switch {
	case c.name.Subject == hubname.File:
		return c.file(ctx)
	case c.name.Subject == hubname.Ref:
		return c.refresh(ctx, c.ref)
	case c.fetch.IfNoneMatch != "":
		return c.refresh(ctx, c.document)
	}
	return c.document(ctx)
}
