package hooks

import (
	"slices"

	"rookery/internal/auth"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// HiddenNames returns the patterns of the hooks with Hide, for serve.HiddenNamesOf.
func (h *Hooks) HiddenNames() serve.HiddenNames { return h.hidden }

// putHidingDeniesFirst lets the hooks that deny and hide decide before all others. Transforms keep their place, because
// one that moved up would get around a deny.
func (h *Hooks) putHidingDeniesFirst() {
	rank := func(hook *requestHook) int {
		if hook.hides && hook.effect == deny {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(h.request, func(a, b requestHook) int { return rank(&a) - rank(&b) })
}

// hider returns the first hook with Hide and the effect that matches a name as it is spelled; nil if there is none.
func (h *Hooks) hider(name string, e effect) *requestHook {
	if len(h.hidden) == 0 {
		return nil
	}
	for i := range h.request {
		if hook := &h.request[i]; hook.hides && hook.effect == e && hook.matches(name) {
			h.reportRequest(hook, "")
			return hook
		}
	}
	return nil
}

// checkRewritten returns an *auth.Denied if a hook denies and hides the result of a rewrite.
func (h *Hooks) checkRewritten(name string, who *auth.Identity) error {
	if len(h.hidden) == 0 {
		return nil
	}
	for spelling := range h.spellings(name, s3api.Read) {
		if hook := h.hider(spelling, deny); hook != nil {
			hook.applied.Inc()
			return hook.denial(s3api.Read, who)
		}
	}
	return nil
}
