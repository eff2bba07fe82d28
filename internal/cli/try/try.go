// Package try reports what a node would do with one request. It sends the request through the gateway with the node's
// own policy, so it has no copy of any rule. Only S3, the issuers of tokens and the policy servers are replaced. It
// opens no connection, and its report has no secret of the configuration.
package try

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/xml"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"net/url"
	"sync"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/chain"
	"rookery/internal/serve/hooks"
	"rookery/internal/serve/observe"
	"rookery/internal/serve/upload"
)

// Request is a client's request, and what S3 has for it.
type Request struct {
	Method  string
	URL     url.URL
	Header  http.Header // may be nil
	Address netip.Addr  // of the connection
	// Claims are those of a token that counts as valid; nil sends none.
	Claims map[string]any
	// AccessKey names the bucket's SigV4 key that signs the request; "" for none.
	AccessKey string

	Status int         // S3's for the object: 200 or an error
	Size   int64       // of the object, or of an upload, in bytes
	Object http.Header // the object's header; may be nil
}

// trial is one request on its way through a gateway.
type trial struct {
	Request
	cfg     *config.Config
	secret  string // signs the token with Claims
	store   *store
	metrics *metrics.Set

	// The gateway's handlers set the following. The reads of a GraphQL query run at the same time, so mu guards
	// what they set: bucket, matches and failure.
	mu       sync.Mutex
	bucket   string // "" for none
	isParsed bool   // the request has reached the bucket's handlers, so sent and final are set
	sent     s3api.Operation
	final    s3api.Operation
	who      *auth.Identity // nil unless the client was authorised
	matches  []hooks.Match
	variant  serve.Variant
	failure  string // S3's code of an error
}

// Run returns the report for a request. If an expression fails, it returns the report and the error.
func Run(ctx context.Context, cfg *config.Config, r Request) (*Report, error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	r.Header = cloned(r.Header)
	t := &trial{Request: r, cfg: cfg, secret: rand.Text() + rand.Text()}
	report, err := t.send(ctx)
	if err != nil || t.bucket == "" {
		return report, err
	}
	b := cfg.Bucket(t.bucket)
	if r.Claims != nil || r.AccessKey != "" { // the credentials depend on the bucket
		t = &trial{Request: r, cfg: cfg, secret: t.secret}
		if err := t.addCredentials(ctx, b); err != nil {
			return nil, err
		}
		if report, err = t.send(ctx); err != nil || t.bucket == "" {
			return report, err
		}
	}
	return report, t.explain(report, b)
}

func cloned(h http.Header) http.Header {
	if h == nil {
		return http.Header{}
	}
	return h.Clone()
}

// send sends the request through a new serve.Core, and returns a report with the response.
func (t *trial) send(ctx context.Context) (*Report, error) {
	core, err := t.newCore(ctx)
	if err != nil {
		return nil, err
	}
	x := new(serve.Exchange)
	x.Request = serve.Request{
		Method: t.Method, Target: t.URL.RequestURI(), Host: t.URL.Host, Header: t.Header,
		Remote: netip.AddrPortFrom(t.Address, 1).String(), Secure: t.URL.Scheme == "https",
	}
	if t.Method == http.MethodPut && t.Header.Get("X-Amz-Copy-Source") == "" {
		x.Request.BodyBytes, x.Request.Body = t.Size, io.LimitReader(zeros{}, t.Size)
	}
	core.Serve(ctx, x)
	report := &Report{Status: x.Status, Hooks: []Hook{}}
	report.setHeader(x.HeaderFields())
	var body errorBody
	_ = x.Send(ctx, &body) // it fails for a long body, of which nothing is needed
	if x.Status >= http.StatusBadRequest {
		var document struct{ Message string }
		_ = xml.Unmarshal(body.text.Bytes(), &document) // a HEAD and an error page have no message
		report.Code, report.Message = t.failure, document.Message
	}
	return report, nil
}

func (t *trial) newCore(ctx context.Context) (*serve.Core, error) {
	policy, err := run.PolicyWithoutNode(ctx, t.offlineConfig())
	if err != nil {
		return nil, err
	}
	t.store, t.metrics = &store{Request: &t.Request}, metrics.NewSet()
	for i := range policy.Routes {
		r := &policy.Routes[i]
		if t.cfg.Buckets[i].HuggingFace == nil {
			r.Middleware = append([]serve.Middleware{t.watchRequest}, r.Middleware...)
		} else { // the rules see only the names of the objects that a mirror reads, so the last of them is reported
			r.Middleware = append(r.Middleware, t.watchRequest)
		}
		r.Variants = append([]serve.Middleware{t.watchRead}, r.Variants...)
		if all, ok := r.Hooks.(*hooks.Hooks); ok {
			all.Watch(t.watchHook)
		}
		if r.S3Access != nil {
			r.S3Access.Permit = t.store.permit
			if t.cfg.Buckets[i].Auth.S3.Addressing == config.ProbeAddresses {
				r.S3Access.CheckAddress = nil // there is no S3 to probe
			}
		}
		if b := &t.cfg.Buckets[i]; b.OPA != nil || b.OpenFGA != nil {
			r.Guard = r.Guard.Behind(allowAll{}) // as any rule does, it makes the response private
		}
	}
	log := slog.New(slog.DiscardHandler)
	outputs := &observe.Options{
		Log: log, Metrics: t.metrics,
		Answered: func(bucket, _ string, _ int, failure string) {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.bucket, t.failure = cmp.Or(t.bucket, bucket), failure
		},
	}
	core := serve.New(serve.Options{
		Reader: t.store, Writes: true, Chain: chain.With(&upload.Sender{Writer: t.store, Log: log}),
		Observers: outputs.Observers, Log: log, Metrics: t.metrics,
	})
	return core, core.SetPolicy(policy)
}

// watchRequest records the operation before and after the bucket's handlers.
func (t *trial) watchRequest(next serve.Handler) serve.Handler {
	return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
		t.bucket, t.sent, t.isParsed = x.Bucket.Bucket, x.Op, true
		err := next.Serve(ctx, x)
		t.final, t.who, t.variant = x.Op, x.Access().Identity(), x.Variant
		return err
	})
}

// watchRead tells the store which object the client reads first.
func (t *trial) watchRead(next serve.Handler) serve.Handler {
	return serve.HandlerFunc(func(ctx context.Context, x *serve.Exchange) error {
		key := x.Key()
		t.store.first.CompareAndSwap(nil, &key)
		return next.Serve(ctx, x)
	})
}

// errorBody keeps a body that is short enough for an error document.
type errorBody struct{ text bytes.Buffer }

func (b *errorBody) Write(p []byte) (int, error) {
	if b.text.Len()+len(p) > 64<<10 {
		return 0, io.ErrShortWrite
	}
	return b.text.Write(p)
}
