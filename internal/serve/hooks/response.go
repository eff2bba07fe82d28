package hooks

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks/expr"
)

// Respond applies the response hooks. If one fails, the others still apply.
func (h *Hooks) Respond(x *serve.Exchange) error {
	right := rightOf(&x.Op)
	key := cmp.Or(right.Name, x.RequestedName())
	if h.effects&transform != 0 && right.Action == s3api.Read {
		h.mark(x, key, transform)
	}
	if len(h.response) == 0 {
		return nil
	}
	in := newInput(x, right.Action, key)
	defer release(in)
	who := x.Access().Identity()
	in.Status, in.Claims, in.Unverified = x.Status, claimsOf(who), who == nil
	if x.Status < http.StatusBadRequest && !x.Event.IsDocument {
		in.Object = x.ObjectInfo()
	}
	edits, caching, err := h.edit(x, in)
	if caching && (x.Private || isPersonal(x)) {
		edits = keepPrivate(edits)
	}
	x.EditHeader(edits)
	return err
}

// edit returns the edits of the response hooks that apply, and the first error. caching says that they change a field
// that tells caches what to store.
func (h *Hooks) edit(x *serve.Exchange, in *expr.Input) (all serve.HeaderEdits, caching bool, failure error) {
	for i := range h.response {
		hook := &h.response[i]
		if !hook.matches(in.Key) {
			continue
		}
		markFor(x, &hook.condition)
		edits, holds, err := hook.evaluate(in)
		if err != nil && failure == nil {
			failure = h.failed("response", &hook.condition, err)
		}
		if !holds {
			continue
		}
		all.Then(edits)
		caching = caching || hook.caching
		h.report(Match{List: "response", Position: i})
	}
	return all, caching, failure
}

func (hook *responseHook) evaluate(in *expr.Input) (edits serve.HeaderEdits, holds bool, err error) {
	if holds, err = hook.when.Holds(in); !holds {
		return edits, false, err
	}
	edits = hook.fixed
	edits.Set = slices.Clip(edits.Set)
	for _, field := range hook.computed {
		value, err := field.value.Text(in)
		if err != nil {
			return serve.HeaderEdits{}, false, err
		}
		if value != "" {
			edits.Set = append(edits.Set, object.Field{Name: field.name, Value: value})
		}
	}
	return edits, true, nil
}

// isCaching reports whether a field can make a shared cache store a response. Those for one kind of cache override
// Cache-Control.
func isCaching(name string) bool {
	switch name = strings.ToLower(name); name {
	case "expires", "surrogate-control", "edge-control", "x-accel-expires":
		return true
	}
	return strings.HasSuffix(name, "cache-control")
}

// isPersonal reports whether shared caches would not store a response that the node has not marked private: because of
// the request's Authorization (RFC 9111 §3.5), or of its own fields.
func isPersonal(x *serve.Exchange) bool {
	forbids := func(f object.Field) bool {
		if f.Name != "Cache-Control" && f.Name != "Cdn-Cache-Control" {
			return false
		}
		for directive := range object.Directives(f.Value) {
			if directive == "private" || directive == "no-store" {
				return true
			}
		}
		return false
	}
	info := x.ObjectInfo()
	return len(x.Request.Header.Values("Authorization")) > 0 || slices.ContainsFunc(x.Header, forbids) ||
		info != nil && slices.ContainsFunc(info.Header, forbids)
}

// keepPrivate returns the edits for a response that shared caches must not store. Cache-Control may still instruct the
// browser.
func keepPrivate(edits serve.HeaderEdits) (kept serve.HeaderEdits) {
	kept.Remove = slices.DeleteFunc(slices.Clone(edits.Remove), isCaching)
	for _, f := range edits.Set {
		if strings.EqualFold(f.Name, "Cache-Control") {
			f.Value = privateControl(f.Value)
		} else if isCaching(f.Name) {
			continue
		}
		kept.Set = append(kept.Set, f)
	}
	return kept
}

// privateControl returns a Cache-Control with private, and with those directives of value that are for browsers.
func privateControl(value string) string {
	kept := "private"
	for directive, argument := range object.Directives(value) {
		switch directive {
		case "no-store", "no-cache", "no-transform", "must-revalidate", "immutable":
			kept += ", " + directive
		case "max-age", "stale-while-revalidate", "stale-if-error":
			if _, isNumber := s3api.SmallNumber(argument); isNumber && argument != "" {
				kept += ", " + directive + "=" + argument
			}
		}
	}
	return kept
}
