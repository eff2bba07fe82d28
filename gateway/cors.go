package gateway

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// CORSRule lets web pages of other origins read a bucket. Rules mean what they mean in S3 (S3 User
// Guide, "Elements of a CORS configuration"): the first match applies.
type CORSRule struct {
	// AllowedOrigins are origins as browsers send them ("https://app.example.com"),
	// each with at most one "*" for any text. "*" alone is every origin.
	AllowedOrigins []string
	AllowedMethods []string // GET and HEAD
	// AllowedHeaders are names of request headers, each with at most one "*".
	AllowedHeaders []string
	ExposeHeaders  []string      // that a page may read besides those that browsers always show
	MaxAge         time.Duration // how long a browser may cache the preflight; 0: not sent
}

// corsRule is a CORSRule with its constant fields.
type corsRule struct {
	CORSRule
	fixed []object.Field // in every answer
}

func newCORS(rules []CORSRule) []corsRule {
	ready := make([]corsRule, len(rules))
	for i, r := range rules {
		fixed := []object.Field{{Name: "Access-Control-Allow-Methods", Value: strings.Join(r.AllowedMethods, ", ")}}
		if len(r.ExposeHeaders) > 0 {
			fixed = append(fixed, object.Field{Name: "Access-Control-Expose-Headers", Value: strings.Join(r.ExposeHeaders, ", ")})
		}
		if r.MaxAge > 0 {
			fixed = append(fixed, object.Field{Name: "Access-Control-Max-Age", Value: strconv.Itoa(int(r.MaxAge / time.Second))})
		}
		ready[i] = corsRule{r, fixed}
	}
	return ready
}

// varyForCORS keeps shared caches from serving one origin's answer to another. All answers of a
// bucket with rules have it.
var varyForCORS = object.Field{Name: "Vary", Value: "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"}

var (
	corsDisabled   = &s3api.Error{Status: 403, Code: "AccessForbidden", Message: "CORSResponse: CORS is not enabled for this bucket."}
	corsNotAllowed = &s3api.Error{Status: 403, Code: "AccessForbidden", Message: "CORSResponse: This CORS request is not allowed. This is usually because the evalution of Origin, request method / Access-Control-Request-Method or Access-Control-Request-Headers are not whitelisted by the resource's CORS spec."}
	corsNoMethod   = &s3api.Error{Status: 400, Code: "BadRequest", Message: "Invalid Access-Control-Request-Method: null"}
)

// corsFields returns the CORS fields of an answer to a GET or HEAD, errors included: those of the
// first rule that matches the page's origin. Nil for a bucket without rules. Those of S3 follow later.
func (r *route) corsFields(q *Request) []object.Field {
	if len(r.cors) == 0 && r.CORSOfS3 == nil {
		return nil
	}
	fields := []object.Field{varyForCORS}
	origin := q.list("Origin")
	if origin == "" {
		return fields
	}
	for i := range r.cors {
		if allowed, ok := r.cors[i].allows(origin, q.Method); ok {
			return append(append(fields, allowed...), r.cors[i].fixed...)
		}
	}
	return fields
}

// preflight answers a browser's question whether a page may send a request (Fetch standard,
// "CORS-preflight fetch"). It needs no authorisation, since browsers send no credentials with
// it, and looks nothing up. b is nil if the request names no bucket.
func (a *Answer) preflight(ctx context.Context, r *Request, b *route) error {
	origin, method := r.list("Origin"), r.list("Access-Control-Request-Method")
	switch {
	case b == nil || len(b.cors) == 0 && b.CORSOfS3 == nil:
		return corsDisabled
	case method == "":
		return corsNoMethod
	}
	a.cors = []object.Field{varyForCORS}
	wanted := fieldNames(r.list("Access-Control-Request-Headers"))
	if b.CORSOfS3 != nil {
		return a.preflightAtS3(ctx, b, object.CORSQuery{Origin: origin, Method: method, Headers: strings.Join(wanted, ",")})
	}
	for i := range b.cors {
		rule := &b.cors[i]
		allowed, ok := rule.allows(origin, method)
		if !ok || slices.ContainsFunc(wanted, func(name string) bool { return !rule.allowsHeader(name) }) {
			continue
		}
		a.cors = append(append(a.cors, allowed...), rule.fixed...)
		if len(wanted) > 0 {
			a.cors = append(a.cors, object.Field{Name: "Access-Control-Allow-Headers", Value: strings.Join(wanted, ", ")})
		}
		a.sendNothing()
		return nil
	}
	return corsNotAllowed
}

// sendNothing answers 200 without a body.
func (a *Answer) sendNothing(more ...object.Field) {
	a.Status = http.StatusOK
	a.Header = a.appendIDs(append(more, object.Field{Name: "Content-Length", Value: "0"}))
}

// allows returns the fields that allow an origin, if the rule lets it use the method. As in S3 they
// name the origin and allow credentials unless the pattern is "*". Unlike in S3, a wildcard must
// stand for subdomains of a fixed domain to allow credentials, because cookies can authenticate
// clients here.
func (c *corsRule) allows(origin, method string) ([]object.Field, bool) {
	if !slices.Contains(c.AllowedMethods, method) {
		return nil, false
	}
	for _, pattern := range c.AllowedOrigins {
		switch {
		case pattern == "*":
			return []object.Field{{Name: "Access-Control-Allow-Origin", Value: "*"}}, true
		case !matchOneStar(pattern, origin):
		case strings.Contains(pattern, "*") && !strings.Contains(pattern, "://*."):
			return []object.Field{{Name: "Access-Control-Allow-Origin", Value: origin}}, true
		default:
			return []object.Field{{Name: "Access-Control-Allow-Origin", Value: origin}, {Name: "Access-Control-Allow-Credentials", Value: "true"}}, true
		}
	}
	return nil, false
}

func (c *corsRule) allowsHeader(name string) bool {
	return slices.ContainsFunc(c.AllowedHeaders, func(pattern string) bool { return matchOneStar(strings.ToLower(pattern), name) })
}

// fieldNames parses a list of field names into lower case, as browsers send them.
func fieldNames(list string) (names []string) {
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.ToLower(strings.TrimSpace(name)); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// matchOneStar matches a text against a pattern with at most one "*".
func matchOneStar(pattern, text string) bool {
	before, after, star := strings.Cut(pattern, "*")
	if !star {
		return pattern == text
	}
	return len(text) >= len(before)+len(after) && strings.HasPrefix(text, before) && strings.HasSuffix(text, after)
}
