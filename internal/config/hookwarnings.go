package config

import (
	"cmp"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve/hooks/expr"
)

// warnHooks warns of hooks that do less, or more, than they seem to, and refuses those that would damage files or
// leave a denied object readable. s is the section hooks.
func (b *Bucket) warnHooks(s *section) {
	if s.off {
		return
	}
	for i, hook := range s.list("request") {
		switch h := &b.Hooks.Request[i]; {
		case h.Hide:
		case h.Deny:
			b.checkDeny(i, hook)
		case h.Transform != "" && !hook.has("hide") && b.listsForS3Clients():
			hook.fail("transform", "listings have the size of the original, so S3 clients such as mc mirror may save "+
				"truncated files. %s, or accept that with hide: false", hideAdvice(h))
		}
	}
	for i, hook := range s.list("response") {
		if name := b.Hooks.lifetimeOfErrors(i); name != "" {
			s.doc.warn(hook.at, "%s: %s gives errors a TTL too, so caches keep a 404 or a passing failure: "+
				"add status < 400 to when", hook.name(), name)
		}
	}
}

// checkDeny reports how clients could learn of the objects that the hook at i denies, unless the hook states hide.
func (b *Bucket) checkDeny(i int, hook *section) {
	if hook.has("hide") {
		return
	}
	h := &b.Hooks.Request[i]
	if opener := b.openerOf(i); opener >= 0 {
		hook.doc.fail(hook.keyAt("deny"), "%s: request[%d] may get around it: only the first hook that matches "+
			"applies, and the result of a rewrite is not checked. %s, or accept that with hide: false",
			hook.name(), opener, hideAdvice(h))
	} else if h.Match != "" && h.When == "" && b.isListed() {
		hook.doc.warn(hook.keyAt("deny"), "%s: listings still show the keys that it denies. Say hide: true, "+
			"or accept that with hide: false", hook.name())
	}
}

func hideAdvice(h *RequestHook) string {
	if h.Match != "" && h.When == "" {
		return "Say hide: true"
	}
	return "hide: true prevents that, for a hook with match and without when"
}

// isListed reports whether any client may list the bucket.
func (b *Bucket) isListed() bool { return b.listsForS3Clients() || b.Auth.hasClaims() }

// listsForS3Clients reports whether an S3 client may list the bucket, and get a transform's result for an object.
func (b *Bucket) listsForS3Clients() bool {
	mayList := b.AnonymousLists || b.Auth.S3.Enabled || b.Auth.Sessions
	return mayList || slices.ContainsFunc(b.Auth.SigV4, func(k SigV4Key) bool {
		return (len(k.Actions) == 0 || slices.Contains(k.Actions, "list")) && !slices.Contains(k.Actions, "original")
	})
}

// openerOf returns the position of a hook that may give a client an object which the hook at i denies; -1 for none. A
// redirect gives no object, and the target of a fallback is checked.
func (b *Bucket) openerOf(i int) int {
	reads, deny := expr.Facts{Action: "read"}, &b.Hooks.Request[i]
	denied := cmp.Or(deny.Match, "*")
	if !slices.ContainsFunc(b.Hooks.Request, func(h RequestHook) bool { return !h.Deny }) || !reads.MayHold(deny.When) {
		return -1
	}
	dependsOnName := denied != "*" || expr.ReadsKey(deny.When)
	for k, other := range b.Hooks.Request {
		if other.Deny || other.Redirect != "" || !reads.MayHold(other.When) {
			continue
		}
		if k < i && patternsMeet(cmp.Or(other.Match, "*"), denied) {
			return k
		}
		if other.Rewrite != "" && (dependsOnName || k < i) && b.mayRewriteTo(&other, denied) {
			return k
		}
	}
	return -1
}

// mayRewriteTo reports whether the result of a rewrite may fit a pattern, in either spelling.
func (b *Bucket) mayRewriteTo(h *RequestHook, pattern string) bool {
	for _, result := range (expr.Facts{Action: "read", Key: h.Match}).Results(h.Rewrite) {
		if result == "" || strings.HasSuffix(result, "/") {
			result += b.IndexDocument
		}
		shortest := path.Clean("/" + strings.ReplaceAll(result, `\`, "/"))[1:]
		if patternsMeet(result, pattern) || patternsMeet(shortest, pattern) {
			return true
		}
	}
	return false
}

// patternsMeet reports whether some name fits both patterns.
func patternsMeet(a, b string) bool {
	if !strings.Contains(b, "*") {
		return object.Matches(a, b)
	}
	if !strings.Contains(a, "*") {
		return patternsMeet(b, a)
	}
	// The stars can take each other's inner parts, so only the ends must agree.
	startA, _, _ := strings.Cut(a, "*")
	startB, _, _ := strings.Cut(b, "*")
	endA, endB := a[strings.LastIndex(a, "*")+1:], b[strings.LastIndex(b, "*")+1:]
	return (strings.HasPrefix(startA, startB) || strings.HasPrefix(startB, startA)) &&
		(strings.HasSuffix(endA, endB) || strings.HasSuffix(endB, endA))
}

// errorStatuses are the errors that a read commonly gets.
var errorStatuses = []int{400, 401, 403, 404, 412, 416, 429, 500, 502, 503, 504}

// lifetimeOfErrors returns a header with which the response hook at i lets caches keep errors; "" for none. A hook that
// applies only to errors is meant to.
func (h *Hooks) lifetimeOfErrors(i int) string {
	hook := &h.Response[i]
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(hook.Set)), slices.Sorted(maps.Keys(hook.Compute))) {
		if !isLifetime(name, "*") || !hook.mayGiveLifetime(name, expr.Facts{Status: http.StatusOK}) {
			continue
		}
		for _, status := range errorStatuses {
			facts := expr.Facts{ErrorStatus: status}
			overrides := func(later ResponseHook) bool { return later.overrides(hook, name, facts) }
			if hook.mayGiveLifetime(name, facts) && !slices.ContainsFunc(h.Response[i+1:], overrides) {
				return name
			}
		}
	}
	return ""
}

func (h *ResponseHook) mayGiveLifetime(name string, facts expr.Facts) bool {
	values := []string{h.Set[name]}
	if source, ok := h.Compute[name]; ok {
		values = facts.Results(source)
	}
	return facts.MayHold(h.When) && slices.ContainsFunc(values, func(v string) bool { return isLifetime(name, v) })
}

// overrides reports whether the hook replaces or removes an earlier hook's header in all responses with these facts.
func (h *ResponseHook) overrides(earlier *ResponseHook, name string, facts expr.Facts) bool {
	isName := func(other string) bool { return strings.EqualFold(other, name) }
	return (h.Match == "" || h.Match == "*" || h.Match == earlier.Match) && facts.MustHold(h.When) &&
		slices.ContainsFunc(slices.AppendSeq(slices.Clone(h.Remove), maps.Keys(h.Set)), isName)
}

// isLifetime reports whether a header lets caches keep a response. A star in the value is any text.
func isLifetime(name, value string) bool {
	switch name = strings.ToLower(name); {
	case name == "expires":
		at, ok := object.ParseDate(value)
		return strings.Contains(value, "*") || ok && at.After(time.Now())
	case name == "x-accel-expires":
		return value != "" && value != "0" && value != "off"
	case name == "surrogate-control", name == "edge-control", strings.HasSuffix(name, "cache-control"):
		return directivesLast(value)
	}
	return false
}

// directivesLast is isLifetime for a header with the directives of Cache-Control.
func directivesLast(value string) bool {
	lasts := strings.Contains(value, "*")
	for directive, argument := range object.Directives(value) {
		switch directive {
		case "no-store", "no-cache":
			if argument == "" {
				return false
			}
		case "max-age", "s-maxage", "cache-maxage":
			lasts = lasts || strings.Trim(argument, "0") != ""
		}
	}
	return lasts
}
