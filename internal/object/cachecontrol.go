package object

import "time"

// CacheControl holds the cache directives of a read (RFC 9111 §5.2.1). They are the client's, if the bucket honours
// them, or the node's own.
type CacheControl struct {
	NoCache      bool // ask S3 before using a stored response
	NoStore      bool // store nothing new for this request
	OnlyIfCached bool // do not ask S3
	// MaxAge and MaxStale are NoLimit if the client sent none; zero is a limit.
	MaxAge   time.Duration
	MaxStale time.Duration
	MinFresh time.Duration // 0: none

	// IsStrong marks a strongly consistent read. Together with NoCache, it still allows a stated stale-if-error window.
	// Without NoCache, the read names its version, and accepts a revalidation of the last NamedVersionTTL.
	IsStrong bool
	// IsRevalidated says that the reader has had its revalidation already. It accepts a cached object of any age, and
	// compares the versions itself.
	IsRevalidated bool
}

// AnyAge is a value for max-age or max-stale that is so high that every cached object meets it.
const AnyAge = 50 * 365 * 24 * time.Hour

// IsStrongRead reports whether the directives, which may be nil, are those of a strongly consistent read.
func (c *CacheControl) IsStrongRead() bool { return c != nil && c.IsStrong }

// MustRevalidate reports whether the directives, which may be nil, are those of a strongly consistent read that the
// cache cannot answer alone.
func (c *CacheControl) MustRevalidate() bool { return c.IsStrongRead() && c.NoCache }

// NamesVersion reports whether the directives, which may be nil, are those of a strongly consistent read that names
// its version.
func (c *CacheControl) NamesVersion() bool { return c.IsStrongRead() && !c.NoCache && !c.IsRevalidated }

// AfterRevalidation returns the directives for a further read by a reader whose version has just been revalidated. c
// may be nil. The max-age refuses a cached 404.
func (c *CacheControl) AfterRevalidation() *CacheControl {
	noStore := c != nil && c.NoStore
	return &CacheControl{NoStore: noStore, MaxAge: AnyAge, MaxStale: AnyAge, IsStrong: true, IsRevalidated: true}
}

// NoLimit stands for a limit that the client did not set.
const NoLimit = time.Duration(-1)

// Strict reports whether the directives may refuse a fresh response.
func (c *CacheControl) Strict() bool {
	return c != nil && (c.NoCache || c.MaxAge != NoLimit || c.MinFresh > 0)
}

// Use is how a stored response may be used.
type Use uint8

// The uses.
const (
	// UseNot means that S3 must be asked first.
	UseNot Use = iota
	// UseFresh means that the response is fresh and the client accepts it.
	UseFresh
	// UseStale means that the response is stale and the client accepts that.
	UseStale
	// UseWhileRevalidating means that the response is stale and is revalidated in the background.
	UseWhileRevalidating
)

// For decides how a response of that age may be used for a client's directives; c may be nil. If the
// client set limits, a stale response is used only if these allow it. no-cache overrides immutable,
// max-age does not (RFC 8246 §2).
func (l *Lifetime) For(age time.Duration, c *CacheControl) Use {
	fresh := age < l.Fresh
	if c == nil {
		c = &CacheControl{MaxAge: NoLimit, MaxStale: NoLimit}
	}
	stale := age - l.Fresh
	switch {
	case c.NoCache, c.MinFresh > 0 && age+c.MinFresh > l.Fresh:
		return UseNot
	case c.IsRevalidated:
		return UseFresh
	case c.MaxAge != NoLimit && age > c.MaxAge && !(fresh && l.Immutable):
		return UseNot
	case fresh, c.acceptsRecent(age):
		return UseFresh
	case c.MaxStale != NoLimit && stale <= c.MaxStale && !l.Strict:
		return UseStale
	case !c.Strict() && stale < l.StaleWhileRevalidate:
		return UseWhileRevalidating
	}
	return UseNot
}

// acceptsRecent reports whether a read that names its version accepts a revalidation of that age.
func (c *CacheControl) acceptsRecent(age time.Duration) bool {
	return c.NamesVersion() && age < NamedVersionTTL
}

// WithNoCache returns a copy of the directives, which may be nil, with no-cache added. A node needs it for objects that
// were written through it and are not purged everywhere yet: their owner may hold a lease, and must be told to ask S3.
func (c *CacheControl) WithNoCache() *CacheControl {
	strict := CacheControl{MaxAge: NoLimit, MaxStale: NoLimit}
	if c != nil {
		strict = *c
	}
	strict.NoCache, strict.IsStrong, strict.IsRevalidated = true, false, false
	return &strict
}
