package config

import (
	"crypto/sha256"
	"encoding/binary"
	"net/textproto"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
)

// Bucket connects a path and a virtual host with a bucket at S3.
type Bucket struct {
	Name string // also the first path segment, and the first label of the virtual host
	// PathPrefix starts with a slash, and does not end with one unless it is "/", which selects
	// the bucket for all paths without another one. It is compared with decoded paths.
	PathPrefix string
	NameInPath bool // /<Name>/ selects the bucket too
	// PlusIsSpace reads "+" in paths and copy sources as a space, as AWS does.
	PlusIsSpace bool
	// HuggingFace is nil unless the bucket is a mirror. S3 then has the Hub's endpoint and protection.
	HuggingFace *HuggingFace
	S3          S3
	Profile     string // "" for none. Freshness and Rules include it
	Freshness   Freshness
	Rules       object.FreshnessRules
	Tiers       object.Tiers
	Reserves    []Reserve
	// StaleWithoutLease serves cached objects while the node is cut off and may miss purges.
	StaleWithoutLease     bool
	TagHeaders            []string // in canonical form
	TrustCDN              bool
	TrustPublic           bool
	AnonymousLists        bool
	AnonymousVersions     bool
	TokenVersions         bool
	Lists                 time.Duration // 0: lists are not cached
	ClientCacheControl    bool
	MaxConcurrentRequests int        // 0: as many as the server's
	RateLimits            RateLimits // in addition to the server's
	AuditReads            bool       // log every read, not only refused ones
	// Identity separates the cached objects from those of other buckets, see OriginID. "" stands for
	// S3's endpoint and bucket.
	Identity string
	CORS     []CORSRule
	S3CORS   bool // S3's own rules count instead of CORS
	Auth     BucketAuth
	IPFilter IPFilter
	Authorization
	// IndexDocument and ErrorDocument answer browsers, as S3's websites do; "" for none.
	IndexDocument, ErrorDocument string

	Writes      bool    // clients may change the bucket
	Uploads     Uploads // in addition to the server's
	OnWrite     OnWrite
	WarmWrites  []WarmWrite
	Prefetch    bool
	FillChunks  bool // the third miss in a chunk fetches all of it
	Passthrough int  // 0: none; 1: lists; 2: all requests

	Hooks  Hooks
	Events bool // clients may follow the changes

	Images   Images
	Compress Compress

	Transforms map[string]Transform // by name
	Video      Video
	GraphQL    GraphQL
}

// OriginID identifies the bucket's objects on all nodes: buckets with equal origin IDs share their cached
// objects. It depends on the prefix of their keys, and on Identity, or else on the endpoint and bucket of the first
// replica. Without an endpoint, it depends on the region's partition.
func (b *Bucket) OriginID() uint64 {
	identity := "identity\x00" + b.Identity
	if b.Identity == "" {
		place := b.S3.Endpoint
		if place == "" && b.S3.Store() != object.AWS {
			place = b.S3.Store()
		}
		identity = "place\x00" + place + "\x00" + b.S3.Bucket
	}
	if b.S3.Prefix != "" {
		identity += "\x00" + b.S3.Prefix
	}
	sum := sha256.Sum256([]byte(identity))
	return binary.BigEndian.Uint64(sum[:]) | 1 // 0 means no origin ID
}

// Bucket returns the bucket with that name, or else the one that shows every bucket, or nil.
func (c *Config) Bucket(name string) (found *Bucket) {
	for i := range c.Buckets {
		switch c.Buckets[i].Name {
		case name:
			return &c.Buckets[i]
		case object.Every:
			found = &c.Buckets[i]
		}
	}
	return found
}

// Views returns which objects at S3 the buckets show, replicas included.
func (c *Config) Views() (all object.Views) {
	every := c.Bucket(object.Every)
	for i := range c.Buckets {
		b := &c.Buckets[i]
		for _, at := range b.S3.locations() {
			all = append(all,
				object.View{Name: b.Name, Bucket: at.Bucket, Prefix: b.S3.Prefix, Protected: b.hides(at, every)})
		}
	}
	return all
}

func (b *Bucket) keys(c *Config) keys {
	return append(keys{
		key("name", text(&b.Name, labelledOrEvery, "").must().after(b.setPrefix), "products",
			"The name that clients use: 1–63 letters, digits, dots, dashes or underscores, or "+
				"[`\"*\"`](#every-bucket-of-an-account)"),
		key("path_prefix", text(&b.PathPrefix, pathPrefix, "/").as("", "a slash and the name"), "/shop/products",
			"A path that also selects the bucket, in whole segments. The longest wins; `/` catches the rest"),
		key("name_in_path",
			boolean(&b.NameInPath, true).shownIf(func() bool { return b.Name != object.Every }), "false",
			"With `false`, `/<name>/<key>` does not select the bucket, but `path_prefix` still does"),
		key("plus_is_space", boolean(&b.PlusIsSpace, false), "true",
			"Read `+` in paths and copy sources as a space, as AWS does"),
		key("trust_cdn", boolean(&b.TrustCDN, false).shownIf(func() bool { return b.TrustCDN }), "true",
			"Let [a CDN](../guide/proxies.md#a-cdn-or-another-cache-in-front) store responses to requests with "+
				"`Authorization`. It includes `trust_public`"),
		key("trust_public", boolean(&b.TrustPublic, false).shownIf(func() bool { return b.TrustPublic }), "true",
			"Let [caches in front](../guide/proxies.md#a-cdn-or-another-cache-in-front) give everybody a private "+
				"object whose `Cache-Control` says `public`"),
		key("anonymous_lists", boolean(&b.AnonymousLists, false), "true",
			"Anonymous clients may list a public bucket"),
		key("anonymous_versions", boolean(&b.AnonymousVersions, false), "true",
			"Anonymous clients may read [old versions](../guide/access.md#old-versions), tags and attributes"),
		key("token_versions", boolean(&b.TokenVersions, false).shownIf(func() bool { return b.TokenVersions }), "true",
			"Clients with a JWT, its session or a certificate may use [old versions](../guide/access.md#old-versions)"),
		nested("huggingface", optional(&b.HuggingFace, (*HuggingFace).keys, (*HuggingFace).check)),
		nested("s3",
			part(b.S3.keys(), b.checkS3, func(s *section) { b.S3.checkRouting(s, &c.Node) }).shownIf(b.isOfS3)),
		nested("auth", part(b.Auth.keys(c), b.Auth.check)),
		nested("cache", part(b.cacheKeys(c), b.addProfileRules)),
		nested("authorization", b.Authorization.section()),
		key("writes", boolean(&b.Writes, false), "true",
			"Accept changes from [authorised clients](../guide/writes.md#who-may-write)"),
		key("passthrough",
			choice(&b.Passthrough, 0, word[int]{"none", 0}, word[int]{"list", 1}, word[int]{"all", 2}), "list",
			"[Other requests](../guide/writes.md#other-requests) to forward uncached. "+
				"`list` is ListObjectVersions and ListMultipartUploads"),
		key("index_document",
			text(&b.IndexDocument, matching("name", func(name string) bool { return !strings.Contains(name, "/") },
				"%q: want a name without a slash: it is looked for under each prefix"), ""), "index.html",
			"A [website's](../guide/clients.md#websites) page for a path that ends with a slash"),
		key("error_document", text(&b.ErrorDocument, plainText, ""), "errors/404.html",
			"A website's page for 404 and 403"),
		nested("cors", list(&b.CORS, (*CORSRule).keys, (*CORSRule).check)),
		key("s3_cors", boolean(&b.S3CORS, false).after(func(s *section) {
			if b.S3CORS && len(b.CORS) > 0 {
				s.fail("s3_cors", "cors has other rules: give one of them")
			}
		}), "true", "Use S3's [CORS](#cors) rules instead of `cors`"),
		key("max_concurrent_requests", integer(&b.MaxConcurrentRequests, 0,
			mostPerSecond).as("", "`server.max_concurrent_requests`"), "100",
			"Further requests to the bucket get 503"),
		nested("rate_limits", part(b.RateLimits.keys())),
		nested("uploads", part(b.Uploads.keys("to the bucket", 0))),
		key("audit", choice(&b.AuditReads, false, word[bool]{"denied", false},
			word[bool]{"reads", true}).shownIf(func() bool { return b.AuditReads }), "denied",
			"`reads` also records allowed reads. It needs `audit_log`"),
		nested("ip_filter", part(b.IPFilter.keys())),
	}, b.featureKeys()...)
}

// featureKeys are the keys of the features that plug into the bucket's chain.
func (b *Bucket) featureKeys() keys {
	return append(keys{
		key("events", boolean(&b.Events, false), "true",
			"Stream changes to clients that may list"),
		nested("hooks", b.hooksSection()),
		nested("images", b.imagesSection()),
		nested("video", b.Video.section()),
		nested("compress", b.Compress.section()),
		nested("transforms", transformMap(&b.Transforms)),
		nested("graphql", b.graphQLSection()),
	}, obsolete("buckets")...)
}

// check refuses writes if no key and no token allows them, or if the policy server cannot tell them from reads.
func (b *Bucket) check(s *section) {
	b.checkStated(s)
	if !b.isOfS3() {
		b.checkMirror(s)
		return
	}
	b.checkFreshnessStated(s)
	b.checkFailoverStated(s)
	b.checkEvery(s)
	b.warnDirectoryName(s)
	b.warnSpecialSigning(s)
	b.warnExclusive(s)
	b.warnLongLists(s)
	b.warnUnprefetched(s)
	if b.Auth.S3.Enabled {
		b.checkS3Access(s)
		return
	}
	may := func(k SigV4Key) bool {
		return slices.Contains(k.Actions, "write") || slices.Contains(k.Actions, "delete")
	}
	if b.Passthrough == 2 && b.S3.Prefix != "" {
		s.fail("passthrough", "the settings are those of the whole bucket at S3, not only of s3.prefix: say list")
	}
	if b.Passthrough == 2 && !b.Auth.isRequired() {
		s.fail("passthrough",
			"everybody could read the bucket's settings: give auth.enabled: true without auth.public, or say list")
	}
	if b.Writes && !b.Auth.claimsMayWrite() && !slices.ContainsFunc(b.Auth.SigV4, may) {
		s.fail("writes",
			"nobody could write: give auth.enabled: true, and a key in auth.sigv4.keys with actions such as [read, "+
				"list, write, delete], or auth.jwt.write_claims")
	}
	if b.Writes && !b.knowsActions() {
		s.fail("writes",
			"OpenFGA would allow writes to all who may read: say authorization.openfga_relation: \"can_${action}\", "+
				"or another relation with ${action}")
	}
}

// HasVariants reports whether the bucket has a feature that derives variants from its objects.
func (b *Bucket) HasVariants() bool {
	return b.Images.Enabled || b.Video.Enabled || b.Compress.Enabled || len(b.Transforms) > 0
}

func (b *Bucket) cacheKeys(c *Config) keys {
	freshness := part(inherited(freshnessKeys(&b.Freshness), "cache.freshness"))
	freshness.reset = func() { b.Freshness = c.Cache.Freshness }
	return append(keys{
		key("profile", choice(&b.Profile, "",
			oneOf(exclusiveProfile, followedProfile, immutableProfile, lakehouseProfile, strictProfile)...,
		).after(b.applyProfile),
			"lakehouse",
			"A [named set](../guide/freshness.md#profiles) of freshness settings"),
		ttlKey(&b.Freshness, "that of `cache`", "Replaces `cache.ttl` and `cache.freshness.default` for the bucket"),
		key("freshness", freshness.shownIf(b.isOfS3), "", ""),
		key("ttl_seconds", moved(".freshness.default",
			units(&b.Freshness.Default, time.Second, 0, 0, int(longest/time.Second))).
			after(func(*section) { useDefault(&b.Freshness) }), "600", ""),
		nested("rules", list((*[]object.FreshnessRule)(&b.Rules), b.ruleKeys)),
		key("tiers", tiers(&b.Tiers, func() bool { return c.Cache.Redis != nil }), "[memory]",
			"[Where](../features/redis.md#choose-a-buckets-tiers) objects and variants are cached"),
		nested("reserves",
			list(&b.Reserves, (*Reserve).keys, func(r *Reserve, s *section) { b.checkReserve(c, r, s) })),
		key("stale_without_lease", boolean(&b.StaleWithoutLease, false), "true",
			"Serve possibly purged objects while cut off from the council"),
		key("tag_header", b.tagHeaders(), "[x-amz-meta-tags]",
			"S3's headers with up to 1,024 cache tags, separated by commas or spaces. `[]` turns tags off"),
		key("client_cache_control", boolean(&b.ClientCacheControl, false), "true",
			"Honour [Cache-Control in requests](limits.md#cache-control-in-requests)"),
		key("lists", duration(&b.Lists, 0, 0, longestLists), "5s",
			"TTL of [listings](../guide/freshness.md#cached-listings). "+
				"`check` warns above `5m`, with `exclusive` above `1h`"),
		key("on_write", onWrite(&b.OnWrite), "lazy",
			"[Cache uploads](../guide/writes.md#cache-uploads-at-once) of up to 16 MiB"),
		key("prefetch", boolean(&b.Prefetch, false), "true",
			"[Fetch ahead](../features/prefetch.md) of sequential readers"),
		key("fill_chunks", boolean(&b.FillChunks, true), "false",
			"Fetch all of a MiB at its third miss. "+
				"Turn it off for [sparse rows](../guide/freshness.md#settings-by-workload)"),
		nested("warm_writes", list(&b.WarmWrites, (*WarmWrite).keys, (*WarmWrite).check)),
		key("identity", text(&b.Identity, named, "").as("", "from `s3.endpoint` and `s3.bucket`"), "products-2026",
			"Namespace of the cached objects. Set it to share the cache between endpoints of one S3 bucket, or "+
				"keep it when the endpoint moves"),
	}, obsolete("buckets.cache")...)
}

// ruleKeys declares a rule, whose defaults are the bucket's.
func (b *Bucket) ruleKeys(r *object.FreshnessRule) keys {
	freshness := part(inherited(freshnessKeys(&r.Freshness).describedIn("cache.freshness"), "cache.freshness"))
	freshness.reset = func() { r.Freshness = b.Freshness }
	return keys{
		key("match", text(&r.Match, plainText, "").must(), `"*.m3u8"`,
			"Key pattern. The first matching rule's `ttl` and [`freshness`](#cachefreshness) override the bucket's"),
		ttlKey(&r.Freshness, "the bucket's", "Replaces the bucket's `ttl` and `freshness.default` for these keys"),
		key("freshness", freshness, "", ""),
	}
}

// labelled is a path segment without a colon, since operators write bucket:key. Without dots and
// underscores it is a host label too.
var labelled = matching("name", regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`).MatchString,
	"%q: want 1 to 63 letters, digits, dots, dashes or underscores, a letter or digit first")

var labelledOrEvery = form{labelled.kind, func(text string) (string, string) {
	if text == object.Every {
		return text, ""
	}
	return labelled.check(text)
}}

var pathPrefix = form{"path", func(prefix string) (string, string) {
	if len(prefix) > len("/x") {
		prefix = strings.TrimSuffix(prefix, "/")
	}
	if problem := checkPrefix(prefix); problem != "" {
		return "", strconv.Quote(prefix) + " " + problem
	}
	return prefix, ""
}}

func checkPrefix(prefix string) (problem string) {
	if !strings.HasPrefix(prefix, "/") {
		return "does not start with a slash"
	}
	if strings.ContainsAny(prefix, "%?#") {
		return "contains %, ? or #: write the path decoded and without a query"
	}
	if prefix == "/" {
		return ""
	}
	for segment := range strings.SplitSeq(prefix[1:], "/") {
		switch segment {
		case "", ".", "..":
			return "has an empty, . or .. segment"
		}
	}
	return ""
}

// headerName is a field name (RFC 9110 §5.1).
var headerName = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,128}$")

// tagHeaders is a header or a list of headers. An empty list turns tags off.
func (b *Bucket) tagHeaders() value {
	v := oneOrMore(&b.TagHeaders, form{"header name", func(name string) (string, string) {
		if !headerName.MatchString(name) {
			return "", strconv.Quote(name) + " is not a header's name"
		}
		return textproto.CanonicalMIMEHeaderKey(name), ""
	}}).as("", "x-amz-meta-cache-tag, Surrogate-Key, Cache-Tag")
	read := v.read
	v.read = func(s *section, key string) {
		if s.has(key) {
			b.TagHeaders = []string{}
		}
		read(s, key)
	}
	v.reset = func() { b.TagHeaders = []string{"X-Amz-Meta-Cache-Tag", "Surrogate-Key", "Cache-Tag"} }
	v.shown = func() any { return b.TagHeaders }
	return v
}
