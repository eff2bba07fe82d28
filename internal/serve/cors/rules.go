package cors

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"rookery/internal/object"
	"rookery/internal/serve"
)

// rule is a serve.CORSRule with its constant fields.
type rule struct {
	serve.CORSRule
	fixed []object.Field // in every response
}

func newRules(rules []serve.CORSRule) []rule {
	ready := make([]rule, len(rules))
	for i, r := range rules {
		fixed := []object.Field{{Name: "Access-Control-Allow-Methods", Value: strings.Join(r.AllowedMethods, ", ")}}
		if len(r.ExposeHeaders) > 0 {
			names := strings.Join(r.ExposeHeaders, ", ")
			fixed = append(fixed, object.Field{Name: "Access-Control-Expose-Headers", Value: names})
		}
		if r.MaxAge > 0 {
			seconds := strconv.Itoa(int(r.MaxAge / time.Second))
			fixed = append(fixed, object.Field{Name: "Access-Control-Max-Age", Value: seconds})
		}
		ready[i] = rule{r, fixed}
	}
	return ready
}

// allows returns the fields that allow an origin, if the rule lets it use the method. As in S3 they
// name the origin and allow credentials unless the pattern is "*". Unlike in S3, a wildcard must
// stand for subdomains of a fixed domain to allow credentials, because cookies can authenticate
// clients here.
func (c *rule) allows(origin, method string) ([]object.Field, bool) {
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
			return []object.Field{
				{Name: "Access-Control-Allow-Origin", Value: origin},
				{Name: "Access-Control-Allow-Credentials", Value: "true"},
			}, true
		}
	}
	return nil, false
}

func (c *rule) allowsHeader(name string) bool {
	return slices.ContainsFunc(c.AllowedHeaders, func(pattern string) bool {
		return matchOneStar(strings.ToLower(pattern), name)
	})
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
