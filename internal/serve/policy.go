package serve

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/limit"
	"rookery/internal/object"
)

// Policy is the part of the configuration that a reload replaces as a whole. Each request is served
// under the policy that was in force when it arrived.
type Policy struct {
	Routes []Route
	// Reader serves the requests of this policy, so that they see the same buckets as its guards; nil is
	// Options.Reader.
	Reader Reader
	// Filler lets responses to the requests of S3Access fill the cache; nil for none.
	Filler Filler
	// RefuseParents answers names that have a ".." segment with 400, wherever a request has them.
	RefuseParents bool
	// NoAccessLog turns the access log off.
	NoAccessLog bool
	// AccessFilter selects the requests in the access log; nil selects all.
	AccessFilter *AccessFilter
	// Domain turns on virtual-host style: <bucket>.<Domain> selects the bucket.
	Domain string
	// AllowedHosts are the names that requests may have as their host, besides IP addresses and virtual
	// hosts. They are in lower case. Empty: all.
	AllowedHosts []string
	// OnlyLocal refuses clients without credentials unless their host is an IP address or a local name.
	OnlyLocal bool
	// Probes is the path prefix of the probes health and ready. It begins and ends with a slash; "" is
	// "/".
	Probes string
	// MaxRequests limits the requests under way; further ones get a 503 at once. Probes are always
	// answered. 0: no limit.
	MaxRequests int
	// MaxHeaderBytes limits Request.HeaderBytes, MaxURIBytes the raw target. 0: no limit.
	MaxHeaderBytes, MaxURIBytes int64
	// MaxBodyBytes is the size above which a body is refused with a 413. Smaller bodies are refused with
	// a 400. 0: always 400.
	MaxBodyBytes int64
	// AnswerWithin is how long a request may take until its answer begins; after that it gets a 504.
	// 0: no limit.
	AnswerWithin time.Duration
	// SlowAfter is how long a request may take until a warning about it is logged; 0: never.
	SlowAfter time.Duration
	// Rates limits how much clients may request from the node. Probes are not limited.
	Rates limit.Rates
	// Uploads limits uploads to the node.
	Uploads UploadLimits
	// TrustedProxies may name the client and the host of a request in its header.
	TrustedProxies *auth.Networks
	// Addresses checks the client's address of every request but probes; nil allows all.
	Addresses *auth.Addresses
	// Endpoints answer requests for paths of the node itself, in place of any bucket.
	Endpoints Endpoints
}

// Route says how clients reach a bucket, which clients may, and what they may do. Besides its prefix
// each bucket has S3's path style, /<Bucket>/<key>, and with Policy.Domain also the virtual-host
// style.
type Route struct {
	// Bucket is the bucket's name in object.Key. object.Every stands for all names that no other Route has.
	Bucket string
	// PathPrefix is decoded and begins with "/". The longest matching prefix wins, so "/" matches all
	// remaining paths. "" is no prefix.
	PathPrefix string
	// PrefixOnly turns S3's path style off for the bucket.
	PrefixOnly bool
	// IndexDocument is the name of the object that answers for a folder, and ErrorDocument that of the object with the
	// page for 403 and 404. They are for requests without an AWS signature. "" is none.
	IndexDocument, ErrorDocument string
	// PlusIsSpace reads a plus in paths and copy sources as a space, as AWS does.
	PlusIsSpace bool
	// LiteralNames says that the store uses each key as it is spelled, as AWS does. Otherwise it may take keys for
	// paths, so the rules must allow that reading of a name too, and it must stay in the bucket.
	LiteralNames bool
	// WebServer says that the origin may answer the request for a folder with a page that lists its names. It excludes
	// LiteralNames.
	WebServer bool
	// NoDisk forbids temporary files with the bucket's objects.
	NoDisk bool
	// Region is the bucket's region at S3, for clients that ask for it; "" is us-east-1.
	Region string
	// Guard authorises requests before anything is looked up; nil allows everybody to read.
	Guard *auth.Guard
	// S3Access lets S3 decide instead of Guard, which must refuse everybody then. nil: Guard decides.
	S3Access *S3Access
	// BearerChallenge answers clients without a valid token with a 401 that requests one, instead of S3's
	// 403.
	BearerChallenge bool
	// Writes sends requests that change the bucket to S3. They need a Guard.
	Writes bool
	// Passthrough sends further requests to S3 that the node does not know.
	Passthrough Passthrough
	// TrustsCDN leaves CDN-Cache-Control: private out of responses that depend only on Authorization.
	TrustsCDN bool
	// TrustsPublic lets shared caches store an object whose own header says public, whatever its readers need.
	TrustsPublic bool
	// AnonymousLists allows lists without credentials if Guard does. Otherwise they need credentials.
	AnonymousLists bool
	// NoAnonymousVersions refuses clients without credentials if they name or list versions of objects, or ask for
	// tags or attributes.
	NoAnonymousVersions bool
	// NoTokenVersions refuses clients with a token, its session or a certificate if they name or list versions.
	NoTokenVersions bool
	// ClientCacheControl honours the Cache-Control directives of requests.
	ClientCacheControl bool
	// Freshness has the settings for the names that match none of the Rules.
	Freshness object.Freshness
	Rules     object.FreshnessRules
	// HasStrongNames says that the reads of some names are strongly consistent.
	HasStrongNames bool
	// AuditReads records every read in the audit log, not only refused ones.
	AuditReads bool
	// CORSOfS3 returns the CORS fields that S3 sends to a web page, for a bucket without rules in CORS. key is an
	// object that the client may read, or only has a bucket. nil does not ask S3.
	CORSOfS3 func(ctx context.Context, q object.CORSQuery, key object.Key) []object.Field
	// OwnedBy reports whether an AWS account owns the bucket at S3. It returns the errors of Reader, or
	// ErrOwnerUnknown. nil: the owner is unknown.
	OwnedBy func(ctx context.Context, bucket, account string) (bool, error)
	// Buckets returns the sorted names of the buckets that object.Every stands for; nil for other routes.
	Buckets func(ctx context.Context) ([]string, error)
	// HasBucket reports whether S3 has one of these buckets; nil for other routes.
	HasBucket func(ctx context.Context, bucket string) (bool, error)
	// Hidden are the names that object.Every does not stand for, although S3 may have such buckets.
	Hidden []string
	// S3Connections is the bucket's limit of connections to S3; 0: unknown.
	S3Connections int
	// S3Uploads is the number of the bucket's uploads that S3 gets at once; 0: unknown.
	S3Uploads int
	// MaxRequests limits the bucket's requests under way, as Policy.MaxRequests does for the node.
	MaxRequests int
	// Rates limits how much clients may request from the bucket, in addition to the node's Rates.
	Rates limit.Rates
	// Uploads limits uploads to the bucket, in addition to the node's.
	Uploads UploadLimits
	// CORS are the rules for web pages of other origins; without rules these may not read.
	CORS []CORSRule
	// Middleware are further handlers of the bucket. They run in this order, after the CORS fields are set and before
	// all other handlers. nil elements are skipped.
	Middleware []Middleware
	// StreamParameters are the names of the query parameters with which a request may get a Stream.
	StreamParameters []string
	// IgnoresParameter reports whether no handler or hook reads a query parameter. A link with Signature Version 2
	// loses such a parameter unless S3 uses it. nil ignores none.
	IgnoresParameter func(name string) bool
	// QueryResource is the sub-resource of the bucket at which a POST only reads, so it needs no Writes; "" for none.
	// One of Middleware must answer it.
	QueryResource string
	// ReadsByPost is QueryResource for every POST to the bucket.
	ReadsByPost bool
	// Unbilled says that the origin is no S3 with prices, so the bucket's requests save no money.
	Unbilled bool
	// ReaderKeepsContext says that the bucket's Reader may use a read's context after Open has returned, whatever the
	// result. A mirror's Reader does, because it sends requests of its own.
	ReaderKeepsContext bool
	// Variants are handlers for the reads of objects. They run in this order, after the client is authorised for the
	// final name, and may set Exchange.Variant. nil elements are skipped.
	Variants []Middleware
	// Hooks are the operator's own rules; nil for none.
	Hooks Hooks
	// Originals withholds objects from most clients; nil withholds none.
	Originals Originals
	// Protections are the rules of other buckets that hold for this one's keys at S3.
	Protections []Protection
}

// policy is a prepared Policy. Immutable.
type policy struct {
	routes      *routes
	options     bool     // a bucket answers OPTIONS requests that are no preflights
	hosts       []string // Policy.AllowedHosts
	onlyLocal   bool
	probes      string
	reader      Reader
	filler      Filler      // may be nil
	unrouted    *routeState // for requests that match no bucket
	maxRequests int64
	maxHeader   int64
	maxURI      int64
	maxBody     int64
	within      time.Duration
	slowAfter   time.Duration
	limiter     *limit.Limiter
	limits      map[string]limited
	trusted     *auth.Networks
	addresses   *auth.Addresses
	endpoints   Endpoints
	noParents   bool
	writes      bool // some bucket accepts them

	streamParameters []string      // of all routes
	replaced         chan struct{} // closed when another policy is in force
}

// Prepared is a valid Policy, ready for Use.
type Prepared struct{ policy *policy }

// Use replaces the policy by a prepared one.
func (c *Core) Use(p Prepared) {
	next := *p.policy // a Prepared may be used again
	next.replaced = make(chan struct{})
	if former := c.policy.Swap(&next); former != nil {
		close(former.replaced)
	}
}

// SetPolicy prepares a policy and uses it. If Prepare fails, the old policy stays.
func (c *Core) SetPolicy(p Policy) error {
	prepared, err := c.Prepare(p)
	if err == nil {
		c.Use(prepared)
	}
	return err
}

// RecheckStreams has the rights of all streams checked again, as after a reload.
func (c *Core) RecheckStreams() {
	former := c.policy.Load()
	next := *former
	next.replaced = make(chan struct{})
	if c.policy.CompareAndSwap(former, &next) { // otherwise another call, or Use, has just done the same
		close(former.replaced)
	}
}

// Prepare checks a policy and builds the chains of its buckets for Use, and changes nothing. It returns an error if two
// routes have the same path or host.
func (c *Core) Prepare(p Policy) (Prepared, error) {
	routes, err := newRoutes(p.Routes, p.Domain)
	if err != nil {
		return Prepared{}, fmt.Errorf("gateway routes: %w", err)
	}
	limits := c.policy.Load().limitsOf(&p, c.Now())
	for _, b := range routes.all {
		b.limited = limits[b.Bucket]
		b.uploads = []uploadLimit{
			{p.Uploads, "uploads", limits[""].uploading, 0},
			{b.Uploads, "bucket_uploads", b.uploading, b.S3Uploads},
		}
		chain := c.options.Chain(&b.Route)
		b.handler, b.options, b.observers = chain.handler(), chain.Options, c.options.Observers(&p, &b.Route)
		b.originCheck = wrapped(HandlerFunc(recheckOrigin), []Middleware{chain.CORS})
		b.reader = wrapped(objectReader{}, b.Variants)
	}
	made := &policy{
		routes: routes, unrouted: &routeState{observers: c.options.Observers(&p, &Route{})},
		probes: cmp.Or(p.Probes, "/"), hosts: p.AllowedHosts, reader: p.Reader, noParents: p.RefuseParents,
		filler: p.Filler, onlyLocal: p.OnlyLocal,
		trusted: p.TrustedProxies, addresses: p.Addresses, limiter: limits[""].limiter, limits: limits,
		maxRequests: int64(p.MaxRequests), maxHeader: p.MaxHeaderBytes, maxURI: p.MaxURIBytes, maxBody: p.MaxBodyBytes,
		within: p.AnswerWithin, slowAfter: p.SlowAfter, streamParameters: streamParametersOf(p.Routes),
		options: slices.ContainsFunc(p.Routes, func(r Route) bool { return r.CORSOfS3 != nil }),
		writes:  c.options.Writes && slices.ContainsFunc(p.Routes, func(r Route) bool { return r.Writes }),

		endpoints: p.Endpoints,
	}
	if made.reader == nil {
		made.reader = c.options.Reader
	}
	return Prepared{made}, nil
}

// freshness returns the settings for a name.
func (r *Route) freshness(name string) *object.Freshness { return r.Rules.For(name, &r.Freshness) }
