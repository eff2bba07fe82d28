package s3client

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptrace"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"rookery/internal/object"
	"rookery/internal/origin/roundtrip"
)

// Options select an S3 bucket and how to access it.
type Options struct {
	Name     string // the configured bucket's name, a label of the metrics
	Replica  string // the replica's name, another label; "" is "primary"
	Bucket   string // the bucket's name at S3, or object.Every
	Prefix   string // of the keys at S3, as in object.View; "" shows the whole bucket
	Region   string // "" is the region of the default chain, or else us-east-1
	Endpoint string // an http or https URL; "" is AWS

	// Requests are signed with AccessKey and SecretKey, and not at all with Anonymous. With
	// neither, the SDK's default credential chain is used.
	AccessKey, SecretKey, SessionToken string
	Anonymous                          bool
	KeysFromFile                       bool // the keys are from s3.credentials_file, which faults then name

	PathStyle bool // bucket in the path instead of the host
	WebServer bool // the server takes keys for paths, and has no API of S3
	// LiteralNames says that the store uses each key as it is spelled. The endpoints of AWS need not say so.
	LiteralNames bool
	// Dialect reads the objects from an origin that has another API; nil for S3. It needs Anonymous.
	Dialect Dialect
	// RequesterPays adds x-amz-request-payer to the node's own requests to the bucket.
	RequesterPays bool
	// Timeout limits the wait for the header of an answer, including the connection, and each wait
	// for more of a body. 0 means DefaultTimeout.
	Timeout time.Duration
	// LongTimeout replaces a shorter Timeout once S3 has a list, a copy, a completion or DeleteObjects.
	LongTimeout time.Duration
	MaxConns    int // limit of concurrent connections; 0: none
	// BoundsOnlyIdle applies MaxConns only to idle connections, for a caller whose own limit changes.
	BoundsOnlyIdle bool
	// AllowLinkLocal allows S3 at a link-local address, where clouds have their metadata services.
	// The default credential chain may use those in any case, through its own connections.
	AllowLinkLocal bool
	// CAFile holds the CA certificates (PEM) for the endpoint. "" is the file that AWS_CA_BUNDLE
	// names, or else the system's.
	CAFile string

	// Near and Weight decide between replicas: see origin.Routing. Weight 0 is 1. The client does not use them.
	Near   bool
	Weight int

	Log     *slog.Logger // the SDK's warnings; nil discards them
	Metrics *metrics.Set // nil: a new Set
	// Used is called for every use of S3 that may cost money, with the names of the bucket and of the object, as
	// clients see them. It must be safe for concurrent use and not block. nil: none.
	Used func(bucket, name string, u Usage)
	// Explain returns the cause of a read or a query for Used, and how avoidable it was, from 0 to 1. It must be safe
	// for concurrent use, and must not keep the reply. nil: such requests count as object.CauseUncached.
	Explain func(*object.Reply) (cause object.Cause, avoidable float64)
	// Timed is called with each value of rookery_origin_request_duration_seconds; it may be nil.
	Timed func(took time.Duration)
	// Reserve reserves memory for the body of a write, so that the write can be repeated. It returns false if there is
	// no room, and must be safe for concurrent use. nil: there is never room.
	Reserve func(bucket string, size int64) (free func(), ok bool)
	Now     func() time.Time // nil is time.Now

	// Dial replaces the network in tests. nil is package dialer, with its guard of addresses.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// DefaultTimeout is the default of Options.Timeout.
const DefaultTimeout = 30 * time.Second

// Client sends requests to one bucket at one S3. Safe for concurrent use.
type Client struct {
	// view translates the names in all requests and answers. Behind the exported methods, names are keys at S3.
	view      view
	sdk       *s3.Client // for queries
	objects   sender
	standing  *standing
	responses responseChecker
	// configured is nil for the default chain and for requests without signatures.
	configured  *configured
	owners      *owners
	pages       *pages
	http        connections
	timeout     time.Duration
	longTimeout time.Duration
	now         func() time.Time
	count       counters
	used        func(bucket, name string, u Usage)
	explainer   func(*object.Reply) (object.Cause, float64) // may be nil
	reserve     func(bucket string, size int64) (free func(), ok bool)
	isOther     bool   // S3 does not list the bucket, so only requests that clients have signed go there
	every       *every // for object.Every, whose requests are sent by the clients that of returns; else nil
}

// New returns a client. It sends nothing to S3, but may read the files and the environment of the
// default credential chain. Errors name the wrong option.
func New(ctx context.Context, o Options) (*Client, error) {
	cfg, found, transport, err := o.prepare(ctx)
	if err != nil {
		return nil, err
	}
	fixed, _ := cfg.Credentials.(*configured)
	sdk := newSDK(cfg, &o, transport)
	standing := newStanding(o, cfg.Region, found)
	via := connections{transport, roundtrip.New(transport)}
	c := &Client{
		view:        newView(&o, aws.ToString(sdk.Options().BaseEndpoint)),
		sdk:         sdk,
		objects:     newSender(ctx, sdk, &o, via),
		standing:    standing,
		responses:   responseChecker{standing: standing, now: o.Now},
		configured:  fixed,
		owners:      newOwners(),
		pages:       newPages(),
		http:        via,
		timeout:     o.Timeout,
		longTimeout: o.LongTimeout,
		now:         o.Now,
		count:       newCounters(NewLabels(o), o.Timed),
		used:        o.Used,
		explainer:   o.Explain,
		reserve:     o.Reserve,
	}
	if o.Bucket == object.Every {
		c.every = newEvery(o)
	}
	return c, nil
}

// HasLiteralNames reports whether the store is known to use each key as it is spelled.
func (c *Client) HasLiteralNames() bool { return c.view.isLiteral }

// Close closes the idle connections. Open bodies stay readable.
func (c *Client) Close() {
	c.standing.keys.close()
	c.http.close()
}

// Head gets a key's info. If ifNoneMatch is the current ETag the result is *object.NotModified.
//
// Errors are *object.OriginError (S3's own, or 502 and 504 if it gave no answer), object.ErrBroken,
// and ctx's. The info's Validated is the time before the request was sent. The caller sets its
// purge index (Info.Note).
func (c *Client) Head(ctx context.Context, key object.Key, ifNoneMatch string) (*object.Info, error) {
	return c.head(ctx, headKind, key, ifNoneMatch)
}

func (c *Client) head(ctx context.Context, k kind, key object.Key, ifNoneMatch string) (*object.Info, error) {
	c, err := c.of(ctx, key.Bucket)
	if err != nil {
		return nil, err
	}
	f := object.Fetch{IfNoneMatch: ifNoneMatch}
	if f.Key, err = c.view.keyOf(key); err != nil {
		return nil, err
	}
	info, err := c.sendHead(ctx, k, f, &object.Reply{Key: key})
	if err != nil {
		if err = c.explain(ctx, f.Key, err); err == nil {
			info, err = c.sendHead(ctx, k, f, &object.Reply{Key: key})
		}
	}
	switch {
	case err != nil:
		return nil, err
	case info.Size < 0:
		return c.sized(ctx, f.Key, info)
	}
	return info, nil
}

// sendHead sends one HEAD for a key at S3, and completes reply.
func (c *Client) sendHead(ctx context.Context, k kind, f object.Fetch, reply *object.Reply) (*object.Info, error) {
	ctx, x := c.begin(ctx, k, f.Key.Name)
	x.reply = reply
	res, err := c.objects.send(ctx, &request{http.MethodHead, f})
	if err != nil {
		return nil, x.unanswered(err)
	}
	defer res.Body.Close()
	var info *object.Info
	if f.Key.Part == 0 {
		info, err = c.responses.head(res, f.IfNoneMatch, x.start)
	} else {
		info, err = c.responses.partHead(res, f.Key.Part, x.start)
	}
	if err == nil {
		err, reply.Info = checkInfoSize(info), info
	}
	x.answered(err)
	x.cancel(nil)
	return info, err
}

// Get gets an object or a range of it. To read a part of a multipart upload, use the range in the
// part's Head. The caller closes the Body of the answer; ctx also applies to reading it.
//
// Errors are those of Head, and object.ErrGone if S3 has replaced the version in f.IfMatch.
func (c *Client) Get(ctx context.Context, f object.Fetch) (*object.Fetched, error) {
	c, err := c.of(ctx, f.Key.Bucket)
	if err != nil {
		return nil, err
	}
	reply := &object.Reply{Key: f.Key}
	if f.Key, err = c.view.keyOf(f.Key); err != nil {
		return nil, err
	}
	ctx, x := c.begin(ctx, getKind, f.Key.Name)
	x.reply = reply
	b := &body{exchange: x}
	if _, isDialect := c.objects.(byDialect); !isDialect { // its body may not be that of its last connection
		b.observer.GotConn = b.gotConn
	}
	res, err := c.objects.send(httptrace.WithClientTrace(ctx, &b.observer), &request{http.MethodGet, f})
	if err != nil {
		return nil, x.unanswered(err)
	}
	fetched, err := c.responses.get(res, f, x.start)
	if err == nil && fetched.Info != nil {
		err = checkInfoSize(fetched.Info)
	}
	if err == nil {
		reply.Info, reply.Fetched = fetched.Info, fetched
	}
	x.answered(err)
	if err == nil && fetched.Size < 0 {
		err = c.measure(x, res, f.Key, fetched)
	}
	if err != nil {
		res.Body.Close()
		x.cancel(nil)
		return nil, err
	}
	b.from, b.left = res.Body, fetched.Length
	if res.StatusCode == http.StatusOK {
		b.skip = fetched.Offset
	}
	fetched.Body, fetched.Socket = b, b
	return fetched, nil
}
