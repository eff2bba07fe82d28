package policy

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth/authn"
	"rookery/internal/lib/netguard"
)

// The policy's reasons for refusing a request.
const (
	Refused = "policy"        // the policy denied the request
	Failed  = "policy_failed" // the policy server gave no valid decision
)

const (
	maxDecisionBytes     = 64 << 10 // the longest answer of a policy server
	maxPolicyConns       = 64
	idlePolicyConnection = 30 * time.Second
)

// Server says where a policy server is, and how it is queried.
type Server struct {
	URL     string         // http or https, with a path if its API is not at the root
	Timeout time.Duration  // of one request
	TTL     time.Duration  // how long a decision is cached; 0 disables the cache
	Bucket  string         // a label in metrics
	Token   string         // a bearer token for the server; "" is none
	Roots   *x509.CertPool // the CAs for the server's certificate; nil uses the system's
	// AllowLinkLocal allows a server at a link-local address.
	AllowLinkLocal bool
	// FailOpen allows reads while the server does not answer. Otherwise they are refused.
	FailOpen bool

	Now     func() time.Time
	Log     *slog.Logger
	Metrics *metrics.Set
}

// policyProtocol is what differs between the kinds of policy servers.
type policyProtocol struct {
	name                                                string // in the log
	requestsTotal, cachedTotal, undecidedTotal, seconds string // the names of the metrics
	// outages are the statuses of a server that can decide nothing now. Others may depend on the document.
	outages      []int
	readDecision func(response []byte) (allow bool, err error)
}

// policyClient queries a policy server. Unless FailOpen is set it fails closed: a request is allowed only if
// the server allows it in time. Safe for concurrent use.
type policyClient struct {
	Server
	policyProtocol
	url       string
	client    *http.Client
	decisions *decisions
	failing   atomic.Bool

	allowed, denied, failed, cached, undecided *metrics.Counter
	took                                       *metrics.PrometheusHistogram
}

// connect returns a client for a path of the server's API. Its idle connections are closed when ctx
// ends; it can still be used after that.
func (s Server) connect(ctx context.Context, protocol policyProtocol, path ...string) (*policyClient, error) {
	u, err := url.Parse(s.URL)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || u.RawQuery != "" ||
		u.Fragment != "" {
		return nil, errors.New("want a URL such as http://127.0.0.1:8181")
	}
	if s.Now == nil {
		s.Now = time.Now
	}
	s.Log = cmp.Or(s.Log, slog.New(slog.DiscardHandler))
	s.Metrics = cmp.Or(s.Metrics, metrics.NewSet())
	counter := func(name, labels string) *metrics.Counter {
		return s.Metrics.GetOrCreateCounter(fmt.Sprintf("%s{bucket=%q%s}", name, s.Bucket, labels))
	}
	return &policyClient{
		Server: s, policyProtocol: protocol, url: u.JoinPath(path...).String(), client: s.newClient(ctx),
		decisions: newDecisions(s.TTL, s.Now),
		allowed:   counter(protocol.requestsTotal, `,outcome="allow"`),
		denied:    counter(protocol.requestsTotal, `,outcome="deny"`),
		failed:    counter(protocol.requestsTotal, `,outcome="failed"`), cached: counter(protocol.cachedTotal, ""),
		undecided: counter(protocol.undecidedTotal, ""),
		took:      s.Metrics.GetOrCreatePrometheusHistogram(fmt.Sprintf("%s{bucket=%q}", protocol.seconds, s.Bucket)),
	}, nil
}

// dialer returns a dialer that checks the address of each connection.
func (s *Server) dialer() *net.Dialer {
	return netguard.Dialer(s.AllowLinkLocal, s.Timeout)
}

// newClient returns an HTTP client that follows no redirects.
func (s *Server) newClient(ctx context.Context) *http.Client {
	transport := netguard.Transport(s.dialer(), s.Roots)
	transport.MaxConnsPerHost, transport.MaxIdleConnsPerHost = maxPolicyConns, maxPolicyConns
	transport.IdleConnTimeout, transport.MaxResponseHeaderBytes = idlePolicyConnection, maxDecisionBytes
	context.AfterFunc(ctx, transport.CloseIdleConnections)
	return &http.Client{
		Transport:     transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// allow returns nil if the server allows what the document describes, and otherwise a *Denied. Without its
// answer, nobody may change the bucket, whatever FailOpen says.
func (p *policyClient) allow(ctx context.Context, r *authn.Request, document []byte) error {
	allow, cached, err := p.decisions.decide(ctx, document,
		func(ctx context.Context) (bool, error) { return p.query(ctx, document) })
	if cached {
		p.cached.Inc()
	}
	if p.opensFor(err) && !r.Action.Changes() && ctx.Err() == nil {
		p.undecided.Inc()
		return nil
	}
	switch {
	case err != nil:
		return &authn.Denied{Reason: Failed, Err: err}
	case !allow:
		return &authn.Denied{Reason: Refused}
	}
	return nil
}

// outage is the error of a server that does not answer, or can decide nothing now.
type outage struct{ error }

func (o outage) Unwrap() error { return o.error }

// opensFor reports whether requests are allowed despite the error. Errors that a client could cause with its
// document refuse its request.
func (p *policyClient) opensFor(err error) bool {
	_, ok := errors.AsType[outage](err)
	return ok && p.FailOpen
}

// query sends the document, and updates the metrics. It logs only the first failure, and the first
// success after failures.
func (p *policyClient) query(ctx context.Context, document []byte) (bool, error) {
	began := p.Now()
	allow, err := p.post(ctx, document)
	p.took.Update(p.Now().Sub(began).Seconds())
	switch {
	case err != nil:
		p.failed.Inc()
		if p.failing.CompareAndSwap(false, true) {
			effect := "reads are refused"
			if p.opensFor(err) {
				effect = "reads are allowed without a decision"
			}
			p.Log.Warn(p.name+" query failed; "+effect, "bucket", p.Bucket, "err", err)
		}
		return false, err
	case allow:
		p.allowed.Inc()
	default:
		p.denied.Inc()
	}
	if p.failing.CompareAndSwap(true, false) {
		p.Log.Info(p.name+" queries succeed again", "bucket", p.Bucket)
	}
	return allow, nil
}

func (p *policyClient) post(ctx context.Context, document []byte) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, p.url, bytes.NewReader(document))
	if err != nil {
		return false, err
	}
	request.Header.Set("Content-Type", "application/json")
	if p.Token != "" {
		request.Header.Set("Authorization", "Bearer "+p.Token)
	}
	// This sends no header, but lets net/http retry if the server closed the idle connection.
	request.Header["Idempotency-Key"] = nil
	response, err := p.client.Do(request)
	if err != nil {
		return false, outage{err}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxDecisionBytes+1))
	switch {
	case err != nil:
		return false, outage{err}
	case slices.Contains(p.outages, response.StatusCode):
		return false, outage{fmt.Errorf("%s answered %d: %.200q", p.name, response.StatusCode, text)}
	case response.StatusCode != http.StatusOK:
		return false, fmt.Errorf("%s answered %d: %.200q", p.name, response.StatusCode, text)
	case len(text) > maxDecisionBytes:
		return false, fmt.Errorf("%s's answer has more than %d bytes", p.name, maxDecisionBytes)
	}
	return p.readDecision(text)
}
