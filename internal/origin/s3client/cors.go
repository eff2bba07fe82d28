package s3client

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"rookery/internal/lib/cache"
	"rookery/internal/object"
)

const (
	// corsFor is how long the node caches the CORS header fields that S3 has returned for a web page's Origin.
	corsFor = time.Minute
	// corsRetry is how long the node waits before it requests CORS header fields again, after S3 has failed to respond.
	corsRetry = 10 * time.Second
	// corsTimeout limits the wait for S3's CORS header fields. The timeout is short, because a browser's request is
	// blocked until the fields arrive.
	corsTimeout = 2 * time.Second
	maxPages    = 1000
	// maxCORSRequests limits the concurrent CORS requests to S3, because clients may send any Origin.
	maxCORSRequests = 8
)

// corsFields are the header fields that the node passes from S3 to a browser. Access-Control-Allow-Credentials is left
// out on purpose. S3 sends that field even if the allowed origin is a pattern such as https://*. Rookery's clients can
// authenticate with cookies, so any matching site could then read with a visitor's cookies.
var corsFields = []string{
	"Access-Control-Allow-Origin", "Access-Control-Allow-Methods", "Access-Control-Allow-Headers",
	"Access-Control-Expose-Headers", "Access-Control-Max-Age",
}

// pages caches S3's CORS fields for each web page.
type pages struct {
	slots chan struct{}
	mu    sync.Mutex
	known cache.LRU[pageQuery, *page]
}

// pageQuery is the cache key for CORS fields. It distinguishes preflights from reads, because some S3 servers send
// different fields for the two kinds of request.
type pageQuery struct {
	object.CORSQuery
	preflight bool
}

// page holds S3's latest CORS fields for one web page.
type page struct {
	lock   chan struct{} // allows one request to S3 at a time for this page
	mu     sync.Mutex
	fields []object.Field
	until  time.Time
}

func newPages() *pages {
	return &pages{slots: make(chan struct{}, maxCORSRequests), known: cache.LRU[pageQuery, *page]{Max: maxPages}}
}

func (p *pages) get(q pageQuery) *page {
	p.mu.Lock()
	defer p.mu.Unlock()
	one, ok := p.known.Get(q)
	if !ok {
		one = &page{lock: make(chan struct{}, 1)}
		p.known.Add(q, one)
	}
	return one
}

func (p *page) get(now time.Time) (fields []object.Field, fresh bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.fields, now.Before(p.until)
}

func (p *page) set(fields []object.Field, until time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fields, p.until = fields, until
}

// CORS returns the CORS header fields that S3 would send to the web page that q describes. It returns nil if S3 does
// not allow the page to read, or does not respond in time. If key names an object, CORS gets the fields by reading the
// object's first byte with the page's Origin. Otherwise CORS sends a preflight, which needs no permissions.
func (c *Client) CORS(ctx context.Context, q object.CORSQuery, key object.Key) []object.Field {
	c, err := c.of(ctx, key.Bucket, Call{})
	if err != nil {
		return nil
	}
	name := key.Name
	if _, ok := c.objects.(*direct); !ok && name == "" {
		return nil // directory buckets and access points have no known URL for a preflight
	}
	one := c.pages.get(pageQuery{q, name == ""})
	if fields, fresh := one.get(c.now()); fresh {
		return fields
	}
	ctx, cancel := context.WithTimeout(ctx, corsTimeout)
	defer cancel()
	for _, sem := range []chan struct{}{one.lock, c.pages.slots} {
		select {
		case sem <- struct{}{}:
			defer func() { <-sem }()
		case <-ctx.Done():
			fields, _ := one.get(c.now())
			return fields
		}
	}
	fields, fresh := one.get(c.now())
	if fresh {
		return fields
	}
	if name != "" {
		if key, err = c.view.keyOf(key); err != nil {
			return nil
		}
		name = key.Name
	}
	latest, valid := c.fetchCORS(context.WithoutCancel(ctx), q, name)
	switch valid {
	case corsFor:
		fields = latest
	case 0:
		return fields
	}
	one.set(fields, c.now().Add(valid)) // if S3 has not responded, the previous fields stay in use
	return fields
}

// fetchCORS returns S3's CORS fields and how long to cache them. The duration is normally corsFor, and is corsRetry if
// S3 has failed. It is 0 (do not cache) if S3 responds to a read with a 4xx that has no CORS fields. Some S3 servers
// omit these fields from all errors, so that response says nothing about the CORS rules.
func (c *Client) fetchCORS(ctx context.Context, q object.CORSQuery, name string) ([]object.Field, time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, corsTimeout)
	defer cancel()
	kind := headKind
	if name != "" && q.Method == http.MethodGet {
		kind = getKind
	}
	ctx, x := c.begin(ctx, kind, name, Call{})
	defer x.cancel(nil)
	send := c.sendPreflight
	if name != "" {
		send = c.readAsPage
	}
	res, err := c.followingRegion(ctx, func() (*http.Response, error) { return send(ctx, q, name) })
	if err != nil {
		_ = x.unanswered(err)
		return nil, corsRetry
	}
	defer res.Body.Close()
	x.answered(nil)
	allowed := res.Header.Get(corsFields[0]) != ""
	switch {
	case allowed && (name != "" || res.StatusCode < 300):
		return pageFields(res.Header), corsFor
	case res.StatusCode >= 500 && res.StatusCode != http.StatusNotImplemented:
		return nil, corsRetry
	case name != "" && res.StatusCode >= 400:
		return nil, 0
	}
	return nil, corsFor
}

func pageFields(h header) (fields []object.Field) {
	for _, name := range corsFields {
		if value := h.Joined(name); value != "" && !hasControl(value) {
			fields = append(fields, object.Field{Name: name, Value: value})
		}
	}
	return fields
}

// sendPreflight sends a preflight without a signature, as browsers do.
func (c *Client) sendPreflight(ctx context.Context, q object.CORSQuery, _ string) (*http.Response, error) {
	d := c.objects.(*direct)
	at := d.at.Load()
	r := at.request.WithContext(ctx)
	r.Method = http.MethodOptions
	r.URL = at.urlOf(sampleKey)
	r.Header = http.Header{"Origin": {q.Origin}, "Access-Control-Request-Method": {q.Method}}
	if q.Headers != "" {
		r.Header["Access-Control-Request-Headers"] = []string{q.Headers}
	}
	return d.http.Do(r)
}

// readAsPage sends a signed read of an object, with the web page's origin in the Origin header.
func (c *Client) readAsPage(ctx context.Context, q object.CORSQuery, name string) (*http.Response, error) {
	bucket, from := &c.view.Bucket, s3.WithAPIOptions(smithyhttp.SetHeaderValue("Origin", q.Origin))
	if q.Method == http.MethodHead {
		return unparsed(ctx, c.sdk.HeadObject, &s3.HeadObjectInput{Bucket: bucket, Key: &name}, c.inRegion, from)
	}
	in := &s3.GetObjectInput{Bucket: bucket, Key: &name, Range: aws.String("bytes=0-0")}
	return unparsed(ctx, c.sdk.GetObject, in, c.inRegion, from)
}
