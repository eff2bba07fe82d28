package config

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/serve/hooks/expr"
)

// Hooks are a bucket's own rules for requests and responses. Their expressions are in CEL, and have been checked.
type Hooks struct {
	Request  []RequestHook // the first that matches applies
	Response []ResponseHook
}

// RequestHook has one of Rewrite, Redirect, IfMissing, Transform and Deny.
type RequestHook struct {
	Match, When                  string
	Rewrite, Redirect, IfMissing string
	Transform                    string
	Status                       int  // of Redirect or Deny
	KeepQuery                    bool // of Redirect
	Deny                         bool
	Hide                         bool // of Deny and Transform
}

// ResponseHook changes header fields. Their names are as in the file.
type ResponseHook struct {
	Match, When string
	Set         map[string]string
	Compute     map[string]string
	Remove      []string
}

// mostHooks bounds the work of one request, together with the cost of each expression.
const mostHooks = 256

func (b *Bucket) hooksSection() value {
	return part(keys{
		nested("request", list(&b.Hooks.Request, b.requestHookKeys, b.checkRequestHook, checkHide)),
		nested("response", list(&b.Hooks.Response, b.responseHookKeys, checkResponseHook)),
	}, func(s *section) {
		if len(b.Hooks.Request)+len(b.Hooks.Response) > mostHooks {
			s.doc.fail(s.at, "%s: want at most %d hooks", s.name(), mostHooks)
			return
		}
		b.warnHooks(s)
	})
}

func (b *Bucket) requestHookKeys(h *RequestHook) keys {
	return keys{
		key("match", text(&h.Match, namePattern, "").as("", "every key"), `"old/*"`,
			"Pattern for the requested key. The first matching [hook](../features/hooks.md) applies"),
		key("deny", boolean(&h.Deny, false).shownIf(func() bool { return h.Deny }), "true",
			"Refuse the request"),
		key("when", b.expression(&h.When, func() expr.Kind {
			if h.Deny {
				return expr.DenyCondition
			}
			return expr.RequestCondition
		}), `"key.endsWith('.png')"`, "A further condition, in CEL"),
		key("rewrite", b.expression(&h.Rewrite, always(expr.Name)), `"'new/' + key.substring(4)"`,
			"The object to read instead"),
		key("redirect", b.expression(&h.Redirect, always(expr.Location)), `"'/new/' + key.substring(4)"`,
			"The target path or URL"),
		key("status", units(&h.Status, 1, http.StatusFound, 301, 410).as("301 to 410", "302; 403 for `deny`").
			shownIf(func() bool { return h.Redirect != "" || h.Status >= http.StatusForbidden }), "308",
			"`redirect`: 301, 302, 303, 307 or 308. Denied reads: 403, 404 or 410"),
		key("keep_query", boolean(&h.KeepQuery, false).shownIf(func() bool { return h.KeepQuery }), "true",
			"`redirect` keeps the query"),
		key("if_missing", b.expression(&h.IfMissing, always(expr.Name)), `"'index.html'"`,
			"The fallback for a missing object"),
		key("transform", text(&h.Transform, named, ""), "redact",
			"The entry of `transforms` to enforce"),
		key("hide", boolean(&h.Hide, false).shownIf(func() bool { return h.Deny || h.Transform != "" }), "true",
			"[Hide the keys](../features/hooks.md#hide-keys) that a `deny` or `transform` matches. "+
				"Required for a `transform` if clients with access keys may list the bucket, "+
				"and for a `deny` that another hook may bypass"),
	}
}

func (b *Bucket) checkRequestHook(h *RequestHook, s *section) {
	effects := slices.DeleteFunc([]string{"rewrite", "redirect", "if_missing", "transform", "deny"},
		func(key string) bool { return !s.has(key) || key == "deny" && !h.Deny })
	switch {
	case s.off:
	case len(effects) != 1:
		s.doc.fail(s.at, "%s: want one of rewrite, redirect, if_missing, transform and deny: true", s.name())
	case h.KeepQuery && effects[0] != "redirect":
		s.fail("keep_query", "is only for redirect")
	case s.has("status") && h.Deny:
		checkDenyStatus(h, s)
	case s.has("status") && effects[0] != "redirect":
		s.fail("status", "is only for redirect and deny")
	case !slices.Contains([]int{301, 302, 303, 307, 308}, h.Status):
		s.fail("status", "want 301, 302, 303, 307 or 308")
	case b.Auth.S3.Enabled && effects[0] != "deny" && effects[0] != "transform":
		s.fail(effects[0], "never applies with auth.s3, where every request has an AWS signature")
	}
}

func checkDenyStatus(h *RequestHook, s *section) {
	if !slices.Contains([]int{403, 404, 410}, h.Status) {
		s.fail("status", "want 403, 404 or 410 for deny")
	}
}

func checkHide(h *RequestHook, s *section) {
	switch {
	case s.off || !h.Hide:
	case !h.Deny && !s.has("transform"):
		s.fail("hide", "is only for deny and transform")
	case h.Match == "" || h.When != "":
		s.fail("hide", "needs a match and no when, because listings are the same for all clients")
	}
}

func (b *Bucket) responseHookKeys(h *ResponseHook) keys {
	return keys{
		key("match", text(&h.Match, namePattern, "").as("", "every key"), `"*.html"`,
			"Pattern for the final key. All matching hooks apply"),
		key("when", b.expression(&h.When, always(expr.ResponseCondition)), `"status < 400"`,
			"A further condition, in CEL"),
		key("set", headerMap(&h.Set, "text", func(to *string) value { return text(to, plainText, "") }),
			`{X-Frame-Options: DENY}`, "Headers to add or replace"),
		key("compute", headerMap(&h.Compute, "expression", func(to *string) value {
			return b.expression(to, always(expr.HeaderValue))
		}), `{X-Object: key}`, "Headers with computed values"),
		key("remove", texts(&h.Remove, quoted("header name", expr.CheckRemove)), `["x-amz-meta-*"]`,
			"Headers to remove. Names may end in `*`"),
	}
}

func checkResponseHook(h *ResponseHook, s *section) {
	if !s.off && !s.has("set") && !s.has("compute") && !s.has("remove") {
		s.doc.fail(s.at, "%s: want set, compute or remove", s.name())
	}
	var seen []string
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(h.Set)), slices.Sorted(maps.Keys(h.Compute))) {
		if slices.Contains(seen, strings.ToLower(name)) {
			s.doc.fail(s.at, "%s: sets %s twice", s.name(), name)
		}
		seen = append(seen, strings.ToLower(name))
	}
}

// headerMap is a map from the names of headers that hooks may set to values of a kind.
func headerMap(to *map[string]string, kind string, valueOf func(to *string) value) value {
	check := func(s *section, name string) {
		if problem := expr.CheckSet(name); problem != "" && !s.off {
			s.doc.fail(s.keyAt(name), "%s: %s %s", s.name(), strconv.Quote(name), problem)
		}
	}
	read := func(s *section, name string) (text string) {
		valueOf(&text).read(s, name)
		return text
	}
	v := mapOf(to, check, read, func(text string) any { return escape(text) })
	v.kind, v.schema["additionalProperties"] = "map of header names to "+kind, schema{"type": "string"}
	return v
}
