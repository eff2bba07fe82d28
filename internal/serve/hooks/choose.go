package hooks

import (
	"errors"
	"iter"
	"net/http"
	"strings"
	"unicode/utf8"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks/expr"
)

// markFor marks a response for a hook that has been evaluated, or would have been for another client.
func markFor(x *serve.Exchange, c *condition) {
	for _, name := range c.reads.Headers {
		x.Vary(name)
	}
	if c.reads.Claims {
		x.Access().VaryOnClaims()
	}
	if c.reads.Claims || c.reads.Address || c.reads.Cookies {
		x.ForcePrivate()
	}
}

// candidates yields the hooks with one of the effects that may apply to a name, whatever the rest of the request is.
// Hooks with other effects are skipped, so they never hide a later one.
func (h *Hooks) candidates(name string, effects effect, isUpload bool) iter.Seq[*requestHook] {
	return func(yield func(*requestHook) bool) {
		for i := range h.request {
			hook := &h.request[i]
			if hook.effect&effects == 0 || hook.reads.Upload && !isUpload || !hook.matches(name) {
				continue
			}
			if !yield(hook) || hook.when == nil {
				return
			}
		}
	}
}

// mark marks a response for the candidates of a read, and reports whether there are any.
func (h *Hooks) mark(x *serve.Exchange, name string, effects effect) (found bool) {
	for hook := range h.candidates(name, effects, false) {
		markFor(x, &hook.condition)
		found = true
	}
	return found
}

// first returns the first candidate whose condition holds; nil if there is none.
func (h *Hooks) first(in *expr.Input, effects effect) (*requestHook, error) {
	for hook := range h.candidates(in.Key, effects, in.Upload != expr.Upload{}) {
		holds, err := hook.when.Holds(in)
		if err != nil {
			return nil, h.failed("request", &hook.condition, err)
		}
		if holds {
			if hook.target == nil {
				h.reportRequest(hook, "")
			}
			return hook, nil
		}
	}
	return nil, nil
}

// deniedReason is the reason in the audit log and in the metrics.
const deniedReason = "hook"

// spellings yields a name, and each other one by which a store may read the same object.
//
// Some stores also drop a final slash. That spelling counts only if a hook's pattern matches it and not the folder, as
// with "*.bak". Otherwise a hook that allows only the names below "img/" would deny that folder as "img".
func (h *Hooks) spellings(name string, action s3api.Action) iter.Seq[string] {
	return func(yield func(string) bool) {
		resolved := object.Resolve(name)
		if !yield(name) || resolved != name && !yield(resolved) {
			return
		}
		file, isFolder := strings.CutSuffix(resolved, "/")
		if isFolder && !h.literalNames && action != s3api.List && h.deniesOnly(file, resolved) {
			yield(file)
		}
	}
}

// deniesOnly reports whether the pattern of a hook that denies matches the name of a file, and not that of a folder.
func (h *Hooks) deniesOnly(file, folder string) bool {
	for i := range h.request {
		if hook := &h.request[i]; hook.effect == deny && hook.matches(file) && !hook.matches(folder) {
			return true
		}
	}
	return false
}

// markDeny is mark for check.
func (h *Hooks) markDeny(x *serve.Exchange, name string) (found bool) {
	for spelling := range h.spellings(name, s3api.Read) {
		found = h.mark(x, spelling, deny) || found
	}
	return found
}

// denier returns the first hook that denies any spelling of in.Key; nil if none does.
func (h *Hooks) denier(in *expr.Input) (*requestHook, error) {
	for in.Key = range h.spellings(in.Key, in.Action) {
		if hook, err := h.first(in, deny); hook != nil || err != nil {
			return hook, err
		}
	}
	return nil, nil
}

// check returns an *auth.Denied if a hook denies the input.
func (h *Hooks) check(in *expr.Input, who *auth.Identity) error {
	if err := h.checkName(in.Key); err != nil {
		return err
	}
	hook, err := h.denier(in)
	if hook != nil {
		hook.applied.Inc()
		return hook.denial(in.Action, who)
	}
	return err
}

// denial returns the error of a hook that denies. Only reads get its own status: a write or a list would not be about
// a missing object.
func (hook *requestHook) denial(action s3api.Action, who *auth.Identity) *auth.Denied {
	denied := &auth.Denied{Reason: deniedReason, Who: who}
	if action == s3api.Read && (hook.status == http.StatusNotFound || hook.status == http.StatusGone) {
		denied.Status = hook.status
	}
	return denied
}

// checkName refuses a name that is longer than the cost of expressions allows, or that a store or a browser could
// resolve to another one than the hooks have seen.
func (h *Hooks) checkName(name string) error {
	switch {
	case h.effects == 0:
	case len(name) > object.MaxNameBytes:
		return s3api.ErrKeyTooLong
	case object.HasParent(name):
		return s3api.ErrInvalidURI
	}
	return nil
}

// decision is what the request hooks do with a request that changes nothing.
type decision struct {
	hook   *requestHook // nil if none applies
	target string       // the result of its expression
}

func (d *decision) is(e effect) bool { return d.hook != nil && d.hook.effect&e != 0 }

var errEmpty = errors.New("the result is empty")

// decide applies the first hook with one of the effects.
func (h *Hooks) decide(in *expr.Input, effects effect) (d decision, err error) {
	if d.hook, err = h.first(in, effects); d.hook == nil || d.hook.target == nil {
		return d, err
	}
	if d.target, err = d.hook.target.Text(in); err != nil {
		return decision{}, h.failed("request", &d.hook.condition, err)
	}
	if d.is(redirect) {
		if strings.HasPrefix(d.target, "//") { // browsers would take the next segment for a host
			return decision{}, s3api.ErrInvalidURI
		}
	} else {
		if d.target = h.withIndex(d.target); !utf8.ValidString(d.target) {
			return decision{}, s3api.ErrInvalidURI
		}
		err = h.checkName(d.target)
	}
	if d.target == "" {
		return decision{}, h.failed("request", &d.hook.condition, errEmpty)
	}
	if d.hook.keepsQuery {
		d.target = expr.WithQuery(d.target, in.Query)
	}
	h.reportRequest(d.hook, d.target)
	return d, err
}

// withIndex returns the name of a folder's index document, and other names as they are.
func (h *Hooks) withIndex(name string) string {
	if name == "" || strings.HasSuffix(name, "/") {
		return name + h.index
	}
	return name
}

// MayTransform reports whether a hook may enforce a transform on a name, for some client. h may be nil.
func (h *Hooks) MayTransform(name string) bool {
	if h == nil {
		return false
	}
	for hook := range h.candidates(name, transform, false) {
		if hook.when == nil || hook.reads.Others {
			return true
		}
		in := inputs.Get().(*expr.Input)
		in.Key = name
		holds, err := hook.when.Holds(in)
		release(in)
		if holds || err != nil {
			return true
		}
	}
	return false
}

// Transform returns the transform that a hook enforces on a client's read of r.Name; "" for none. Hooks with other
// effects do not count. After an error the client must get nothing of the object. h and who may be nil.
func (h *Hooks) Transform(r *auth.Request, who *auth.Identity) (name string, err error) {
	if h == nil || h.effects&transform == 0 {
		return "", nil
	}
	if hook := h.hider(r.Name, transform); hook != nil {
		return hook.transform, nil
	}
	in := inputOfRead(r, who)
	defer release(in)
	hook, err := h.first(in, transform)
	if hook == nil {
		return "", err
	}
	return hook.transform, nil
}

// inputOfRead is newInput for the read of r.Name.
func inputOfRead(r *auth.Request, who *auth.Identity) *expr.Input {
	in := inputs.Get().(*expr.Input)
	target, _ := s3api.ParseTarget(r.Target, r.Host) // the Core has accepted it
	in.Action, in.Key, in.Host, in.Query = s3api.Read, r.Name, target.Host, target.Query
	in.Header, in.Address, in.Claims = r.Header, r.Remote, claimsOf(who)
	in.Method, in.Secure, in.FromProxy = http.MethodGet, r.Secure, r.FromProxy // also for a copy and for GraphQL
	if r.Method == http.MethodHead {
		in.Method = r.Method
	}
	return in
}

func claimsOf(who *auth.Identity) map[string]any {
	if who == nil {
		return nil
	}
	return who.Claims
}
