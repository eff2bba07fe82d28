package object

import "time"

// CacheControl holds the cache directives of a client's request (RFC 9111 §5.2.1), if the bucket honours them.
type CacheControl struct {
	NoCache      bool // ask S3 before using a stored answer
	NoStore      bool // store nothing new for this request
	OnlyIfCached bool // do not ask S3
	// MaxAge and MaxStale are NoLimit if the client sent none; zero is a limit.
	MaxAge   time.Duration
	MaxStale time.Duration
	MinFresh time.Duration // 0: none
}

// NoLimit stands for a limit that the client did not set.
const NoLimit = time.Duration(-1)

// Strict reports whether the directives may refuse a fresh answer.
func (w *CacheControl) Strict() bool {
	return w != nil && (w.NoCache || w.MaxAge != NoLimit || w.MinFresh > 0)
}

// Use is how a stored answer may be used.
type Use uint8

// The uses.
const (
	// UseNot means that S3 must be asked first.
	UseNot Use = iota
	// UseFresh means that the answer is fresh and the client accepts it.
	UseFresh
	// UseStale means that the answer is stale and the client accepts that.
	UseStale
	// UseWhileRevalidating means that the answer is stale and is revalidated in the background.
	UseWhileRevalidating
)

// For decides how an answer of that age may be used for a client's directives; w may be nil. If the
// client set limits, a stale answer is used only if these allow it. no-cache overrides immutable,
// max-age does not (RFC 8246 §2).
func (l *Lifetime) For(age time.Duration, w *CacheControl) Use {
	fresh := age < l.Fresh
	if w == nil {
		w = &CacheControl{MaxAge: NoLimit, MaxStale: NoLimit}
	}
	stale := age - l.Fresh
	switch {
	case w.NoCache, w.MinFresh > 0 && age+w.MinFresh > l.Fresh:
		return UseNot
	case w.MaxAge != NoLimit && age > w.MaxAge && !(fresh && l.Immutable):
		return UseNot
	case fresh:
		return UseFresh
	case w.MaxStale != NoLimit && stale <= w.MaxStale && !l.Strict:
		return UseStale
	case !w.Strict() && stale < l.StaleWhileRevalidate:
		return UseWhileRevalidating
	}
	return UseNot
}
