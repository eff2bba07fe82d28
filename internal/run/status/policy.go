package status

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/object"
)

// The headers that decide about caching, in canonical form.
const (
	cacheControl    = "Cache-Control"
	cdnCacheControl = "Cdn-Cache-Control"
	expires         = "Expires"
	expiration      = "X-Amz-Expiration"
	vary            = "Vary"
)

// policy has the settings that apply to one object, and names the setting or header behind each of their effects. It
// parses no directives. It calls Freshness.Lifetime with one header at a time, so it agrees with the read path.
type policy struct {
	bucket    *config.Bucket
	freshness object.Freshness
	rule      string // the pattern of the rule that has the freshness; "" for the bucket's own
	// memoryBytes and redisBytes are the sizes of the largest objects in these tiers; 0 for a tier that is not used.
	memoryBytes, redisBytes int64
	// fallback says which nodes use Freshness.Unfollowed instead, and why; "" if none does.
	fallback string
}

// newPolicy returns the policy for an object's name. memoryBytes is the size of the largest object in the hot set.
func newPolicy(cfg *config.Config, b *config.Bucket, name string, memoryBytes int64) *policy {
	p := &policy{bucket: b, freshness: b.Freshness}
	matches := func(r object.FreshnessRule) bool { return r.Matches(name) }
	if i := slices.IndexFunc(b.Rules, matches); i >= 0 {
		p.freshness, p.rule = b.Rules[i].Freshness, b.Rules[i].Match
	}
	if !b.Tiers.NoMemory {
		p.memoryBytes = memoryBytes
	}
	if redis := cfg.RedisOf(b); redis != nil {
		p.redisBytes = redis.MaxSize
	}
	return p
}

// notStored returns all reasons why the object is not stored.
func (p *policy) notStored(info *object.Info) (all []admin.CacheReason) {
	const effect, never = admin.EffectNotStored, "The object is not stored"
	f := &p.freshness
	for _, name := range []string{controlHeader(info), vary} {
		if !p.lifetimeBy(info, name).Keep {
			all = append(all, byHeader(effect, never, info, name))
		}
	}
	if f.Unstored {
		all = append(all, p.bySetting(effect, never, "no_store", "is true"))
	}
	if f.MaxSize > 0 && info.Size > f.MaxSize {
		state := fmt.Sprintf("allows %d bytes, and the object has %d", f.MaxSize, info.Size)
		all = append(all, p.bySetting(effect, never, "max_size", state))
	}
	largest := max(p.memoryBytes, p.redisBytes)
	if p.bucket.Tiers.NoDisk && (largest == 0 || info.Size > largest) {
		all = append(all, admin.CacheReason{Effect: effect, Setting: "cache.tiers", Text: fmt.Sprintf(
			"%s, because the bucket's `cache.tiers` lacks the disk. Its other tiers take up to %d bytes, "+
				"and the object has %d.", never, largest, info.Size)})
	}
	return all
}

// revalidated returns all reasons why S3 is asked although the object is cached. If the file states no freshness, they
// include those that would remain with a TTL.
func (p *policy) revalidated(info *object.Info) (all []admin.CacheReason) {
	if !p.freshness.IsStated() {
		all = append(all, p.withoutTTL(admin.EffectConfirmed, "Each read is revalidated"))
	}
	switch life := p.freshness.Advised().Lifetime(info); {
	case life.Fresh <= 0 && life.StaleWhileRevalidate > 0:
		all = append(all, p.neverFresh(info, "Reads are revalidated in the background"))
	case life.Fresh <= 0:
		all = append(all, p.neverFresh(info, "Each read is revalidated"))
	case p.freshness.OnHead == object.ConfirmAlways && !life.Immutable:
		all = append(all, p.bySetting(admin.EffectConfirmed, "HEAD requests are revalidated", "on_head", "is `always`"))
	}
	if p.fallback != "" && p.freshness.Unfollowed().Lifetime(info).Fresh <= 0 {
		all = append(all, admin.CacheReason{Effect: admin.EffectConfirmed, Setting: "cache.profile", Text: p.fallback})
	}
	if p.bucket.Auth.S3.Enabled {
		all = append(all, admin.CacheReason{
			Effect: admin.EffectConfirmed, Setting: "auth.s3",
			Text: "S3 must allow each client's request, because the bucket has `auth.s3`.",
		})
	}
	return all
}

// neverFresh returns the reason why the object's TTL is zero. result begins its text.
func (p *policy) neverFresh(info *object.Info, result string) admin.CacheReason {
	if advised := p.freshness.Advised(); advised.HasTTL() {
		for _, name := range []string{controlHeader(info), expires, expiration} {
			if p.lifetimeBy(info, name).Fresh <= 0 {
				return byHeader(admin.EffectConfirmed, result, info, name)
			}
		}
	}
	return p.withoutTTL(admin.EffectConfirmed, result)
}

// withoutTTL returns a reason that names the setting which leaves the name without a TTL. result begins its text.
func (p *policy) withoutTTL(effect admin.CacheEffect, result string) admin.CacheReason {
	f := &p.freshness
	isZero := func(d *time.Duration) bool { return d != nil && *d == 0 }
	switch {
	case isZero(f.Override.Fresh):
		return p.bySetting(effect, result, "override.fresh", "is 0s")
	case f.Basis == object.UpperBound && f.Default == 0:
		return p.bySetting(effect, result, "ttl", "is 0s")
	case p.bucket.Profile != "" && f.IgnoreLifetimes && f.Default == 0 && f.Override.Fresh == nil:
		return admin.CacheReason{
			Effect: effect, Setting: "cache.profile", Rule: p.rule,
			Text: fmt.Sprintf("%s, because the name has no TTL under the bucket's `cache.profile: %s`%s.",
				result, p.bucket.Profile, p.inRule()),
		}
	case isZero(f.Max.Fresh):
		return p.bySetting(effect, result, "max.fresh", "is 0s")
	case f.Default == 0:
		return p.bySetting(effect, result, "default", "is 0s")
	}
	return admin.CacheReason{
		Effect: effect, Setting: "ttl", Rule: p.rule,
		Text: result + ", because the name has no TTL" + p.inRule() +
			". To save these requests, set the bucket's `cache.ttl`, or a `cache.profile`.",
	}
}

// refusal returns the reason for an error response of S3.
func (p *policy) refusal(e *object.OriginError) admin.CacheReason {
	status := strings.TrimSpace(fmt.Sprint(e.Status, " ", e.Code))
	switch e.Status {
	case http.StatusNotFound:
		return p.missing(fmt.Sprintf("S3 has no such object (%s). ", status))
	case http.StatusForbidden:
		return admin.CacheReason{Effect: admin.EffectForbidden, Text: fmt.Sprintf(
			"S3 refuses the node's request (%s). The node's credentials may not read the object, "+
				"or it does not exist and they may not list the bucket.", status)}
	}
	return admin.CacheReason{
		Effect: admin.EffectUnknown, Text: fmt.Sprintf("The request to S3 has failed (%s).", status),
	}
}

// missing returns the reason that says for how long a 404 is cached. opening begins its text.
func (p *policy) missing(opening string) admin.CacheReason {
	const effect = admin.EffectMissing
	key, ttl := "negative_404", p.freshness.NegativeTTL(http.StatusNotFound)
	switch {
	case p.fallback != "":
		return admin.CacheReason{Effect: effect, Setting: "cache.profile", Text: opening + p.fallback}
	case ttl == 0 && !p.freshness.HasTTL():
		return p.withoutTTL(effect, opening+"That response is not cached")
	case ttl < p.freshness.NotFound:
		key = "ttl"
	}
	text := fmt.Sprintf("%sThe nodes cache that response for %s, as `%s` says%s.", opening, ttl, key, p.inRule())
	return admin.CacheReason{Effect: effect, Setting: key, Rule: p.rule, Text: text}
}

// lifetimeBy returns the lifetime that one header gives the object, if no setting limits it.
func (p *policy) lifetimeBy(info *object.Info, name string) object.Lifetime {
	f := object.Freshness{
		Default: time.Hour, IgnoreOrigin: p.freshness.IgnoreOrigin, IgnoreLifetimes: p.freshness.IgnoreLifetimes,
	}
	if info.HasGooglesDefault() && (name == cacheControl || name == expires) {
		f.IgnoreOrigin = true
	}
	return f.Lifetime(withOnly(info, name))
}

// withOnly returns an info without the headers that have another name. It keeps the Date, from which Expires counts.
func withOnly(info *object.Info, name string) *object.Info {
	isOther := func(f object.Field) bool { return f.Name != name && f.Name != "Date" }
	return &object.Info{Validated: info.Validated, Header: slices.DeleteFunc(slices.Clone(info.Header), isOther)}
}

// controlHeader returns the name of the header whose directives count. That is CDN-Cache-Control if it is valid,
// which shows in that a Cache-Control beside it changes nothing.
func controlHeader(info *object.Info) string {
	targeted := withOnly(info, cdnCacheControl)
	alone := object.Freshness{}.Lifetime(targeted)
	targeted.Header = append(targeted.Header, object.Field{Name: cacheControl, Value: "private"})
	if (object.Freshness{}).Lifetime(targeted) == alone {
		return cdnCacheControl
	}
	return cacheControl
}

// cachingHeaders returns the headers that decide about caching.
func cachingHeaders(info *object.Info) map[string][]string {
	all := map[string][]string{}
	for _, f := range info.Header {
		if slices.Contains([]string{cacheControl, cdnCacheControl, expires, expiration, vary}, f.Name) {
			all[f.Name] = append(all[f.Name], f.Value)
		}
	}
	return all
}

// byHeader returns a reason that names a header. result begins its text.
func byHeader(effect admin.CacheEffect, result string, info *object.Info, name string) admin.CacheReason {
	header := name + ": " + strings.Join(cachingHeaders(info)[name], ", ")
	return admin.CacheReason{Effect: effect, Header: header, Text: result + ", because S3 sends `" + header + "`."}
}

// bySetting returns a reason that names a key of the freshness settings. result begins its text, and state follows
// the key.
func (p *policy) bySetting(effect admin.CacheEffect, result, key, state string) admin.CacheReason {
	where := "of the bucket's `cache.freshness`"
	switch {
	case p.rule != "":
		where = "of the rule `" + p.rule + "`"
	case key == "ttl":
		where = "of the bucket's `cache`"
	}
	text := fmt.Sprintf("%s, because `%s` %s %s.", result, key, where, state)
	return admin.CacheReason{Effect: effect, Setting: key, Rule: p.rule, Text: text}
}

// inRule returns the end of a sentence that names the object's rule; "" if it has none.
func (p *policy) inRule() string {
	if p.rule == "" {
		return ""
	}
	return " (rule `" + p.rule + "`)"
}
