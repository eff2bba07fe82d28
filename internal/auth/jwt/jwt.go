package jwt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth/authn"
)

// The reasons for refusing a token, in addition to those in package authn.
const (
	TwoTokens      = "two_tokens"
	Malformed      = "malformed_token"
	UnknownIssuer  = "issuer"
	WrongAlgorithm = "algorithm"
	NoKeys         = "no_keys" // the issuer's keys could not be fetched for too long
	NotYet         = "not_yet"
	WrongAudience  = "audience"
)

// Options configures a Verifier.
type Options struct {
	Issuers []Issuer
	// Before is the Verifier of the previous configuration, or nil. Its published keys are used
	// until they are fetched again. Its cached tokens are not.
	Before  *Verifier
	Sources []Source         // empty means Bearer only
	Cache   *TokenCache      // nil makes a new one
	Bucket  string           // a label in metrics, if the issuers are one bucket's own
	Now     func() time.Time // nil is time.Now
	Log     *slog.Logger     // nil discards the log
	Metrics *metrics.Set     // nil if they are not exported
}

// Verifier is the scheme of JSON Web Tokens (RFC 7519, RFC 8725). It caches the results for valid
// tokens in bounded memory, until the token expires or its key is removed. Safe for concurrent
// use.
type Verifier struct {
	issuers map[string]*issuer
	any     *issuer // the issuer without a name
	sources []Source
	cache   *tokenCache
}

// New returns an error for keys that do not fit their algorithms, and for issuers that a
// token could not be assigned to. It fetches published keys until ctx ends. It waits for the
// first fetch, at most 5 s. If that fails, tokens are refused until a fetch succeeds.
func New(ctx context.Context, o Options) (*Verifier, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
	if o.Cache == nil {
		o.Cache = NewTokenCache()
	}
	j := (&Verifier{issuers: map[string]*issuer{}, cache: o.Cache.part()}).WithSources(o.Sources)
	for _, i := range o.Issuers {
		ready, err := i.prepare(&o)
		if err != nil {
			return nil, fmt.Errorf("issuer %q: %w", i.Name, err)
		}
		if i.Name == "" {
			j.any = ready
		}
		j.issuers[i.Name] = ready
	}
	if len(j.issuers) != len(o.Issuers) || j.any != nil && len(o.Issuers) > 1 {
		return nil, errors.New("tokens cannot be assigned to an issuer: each issuer needs a name of its own")
	}
	j.fetch(ctx)
	return j, nil
}

// WithSources returns a scheme with the same issuers and cache that looks for tokens in these sources; none
// means Bearer only.
func (j *Verifier) WithSources(sources []Source) *Verifier {
	other := *j
	if other.sources = sources; len(sources) == 0 {
		other.sources = []Source{{Type: Bearer}}
	}
	return &other
}

// fetch starts fetching published keys, and waits for the issuers that have none yet.
func (j *Verifier) fetch(ctx context.Context) {
	var first []chan struct{}
	for _, i := range j.issuers {
		if i.fetched == nil {
			continue
		}
		if r := i.fetched.begin(); i.fetched.set.Load() == nil {
			first = append(first, r.done)
		}
		go i.fetched.run(ctx)
	}
	for _, done := range first {
		select {
		case <-done: // closed within fetchTimeout
		case <-ctx.Done():
		}
	}
}

// Lost returns the issuers whose published keys the previous Verifier has and this one does not.
// before may be nil.
func (j *Verifier) Lost(before *Verifier) []string {
	var all []string
	if before == nil {
		return nil
	}
	for name, i := range j.issuers {
		was := before.issuers[name]
		if i.fetched != nil && i.fetched.set.Load() == nil && was != nil && was.fetched != nil &&
			was.fetched.set.Load() != nil {
			all = append(all, strconv.Quote(name))
		}
	}
	slices.Sort(all)
	return all
}

// Identify finds the request's token and verifies it. More than one token is refused.
func (j *Verifier) Identify(ctx context.Context, r *authn.Request) (*authn.Identity, error) {
	var all found
	for i := range j.sources {
		if err := j.sources[i].collect(r, &all); err != nil {
			return nil, invalid(&authn.Denied{Reason: Malformed, Err: err})
		}
	}
	switch all.count {
	case 0:
		return nil, nil
	case 1:
		who, err := j.Verify(ctx, all.token)
		if err == nil {
			err = j.checkPurpose(r, who)
		}
		if err != nil {
			return nil, err
		}
		return who, nil
	}
	return nil, &authn.Denied{Reason: TwoTokens}
}

// Verify returns the identity of a token, or a *Denied.
func (j *Verifier) Verify(ctx context.Context, token string) (*authn.Identity, error) {
	if len(token) > MaxTokenBytes {
		err := fmt.Errorf("it has more than %d bytes", MaxTokenBytes)
		return nil, invalid(&authn.Denied{Reason: Malformed, Err: err})
	}
	if issuer, v := j.cache.get(token); v != nil && issuer.holds(v) {
		return &v.identity, nil
	}
	issuer, v, err := j.verify(ctx, token)
	if err != nil {
		return nil, invalid(err)
	}
	j.cache.put(token, issuer, v)
	return &v.identity, nil
}

// invalid adds to a *Denied that the client may be told that its token is invalid. Without the issuer's
// keys this is unknown, so the client is not told so.
func invalid(err error) error {
	if d := authn.AsDenied(err); d.Told == authn.DeniedAlone && d.Reason != NoKeys && d.Reason != authn.Undecided {
		d.Told = authn.InvalidToken
	}
	return err
}

func (j *Verifier) verify(ctx context.Context, token string) (*issuer, *verified, error) {
	t, err := parseJWS(token)
	if err != nil {
		return nil, nil, &authn.Denied{Reason: Malformed, Err: err}
	}
	claims, err := authn.ParseObject(t.payload)
	if err != nil {
		return nil, nil, &authn.Denied{Reason: Malformed, Err: fmt.Errorf("its payload: %w", err)}
	}
	issuer := j.issuerOf(claims)
	if issuer == nil {
		return nil, nil, &authn.Denied{Reason: UnknownIssuer}
	}
	v, err := issuer.verify(ctx, t, claims)
	return issuer, v, err
}
