package hooks

import (
	"cmp"
	"errors"
	"net/http"
	"net/netip"
	"slices"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve/hooks/expr"
)

// Question describes a request, and the response that it would get, for Explain.
type Question struct {
	Action  s3api.Action
	Key     string // as sent; the prefix of a list
	Host    string
	Query   string // raw
	Header  http.Header
	Address netip.Addr
	Claims  map[string]any
	Signed  bool   // with an AWS signature or as a signed URL
	Index   string // the index document, if Key is a folder that a browser reads

	ContentType   string // of a write
	ContentLength int64  // of a write; -1 if unknown

	Status int         // of the response, unless a hook decides it; 0 is 200
	Object http.Header // nil: the response has no object
}

// Explanation says what the hooks do with a request.
type Explanation struct {
	Hook   int    // the position of the request hook that applies; -1 for none
	Effect string // its key in the configuration, such as "rewrite"

	Key       string // the final name, about which the access rules decide
	Fallback  string // the name that is read if Key is missing
	Location  string
	Status    int    // of a redirect or a refusal; else 0
	Transform string // enforced on Key

	Response []int // the positions of the response hooks that apply
	Set      []object.Field
	Remove   []string
	Vary     []string
	Private  bool
}

// explained collects what a response depends on.
type explained struct{ e *Explanation }

func (d explained) ForcePrivate() { d.e.Private = true }

func (d explained) Vary(name string) {
	if !slices.Contains(d.e.Vary, name) {
		d.e.Vary = append(d.e.Vary, name)
	}
}

// Explain evaluates the hooks without a node. It verifies no credentials. The error is that of an expression or a
// name; s3api.ErrorOf returns the client's response for it. h may be nil.
func (h *Hooks) Explain(q Question) (Explanation, error) {
	e := Explanation{Hook: -1, Key: q.Key}
	if q.Index != "" && !q.Signed && q.Action == s3api.Read {
		e.Key = (&Hooks{index: q.Index}).withIndex(q.Key)
	}
	if h == nil {
		return e, nil
	}
	in := &expr.Input{
		Action: q.Action, Key: q.Key, Host: q.Host, Query: q.Query, Header: q.Header, Address: q.Address,
		Claims: q.Claims, Upload: q.upload(),
	}
	switch err := h.explainRequest(&e, in, q.effects()); {
	case errors.Is(err, expr.ErrUnknownType):
		return e, errUnknownType
	case errors.Is(err, expr.ErrUnknownLength):
		return e, errUnknownLength
	case err != nil:
		return e, err
	}
	in.Key, in.Status, in.Unverified = e.Key, cmp.Or(e.Status, q.Status, http.StatusOK), e.Status != 0
	if e.Status == 0 && in.Status < http.StatusBadRequest {
		in.Object = q.info()
	}
	edits, caching, err := h.edit(explained{&e}, in, &e.Response)
	if caching && (e.Private || isPersonal(q.Header, nil, in.Object)) {
		edits = keepPrivate(edits)
	}
	e.Set, e.Remove = edits.Set, edits.Remove
	return e, err
}

func (h *Hooks) explainRequest(e *Explanation, in *expr.Input, effects effect) error {
	if err := h.checkName(in.Key); err != nil {
		return err
	}
	h.mark(explained{e}, in.Key, effects)
	d, err := h.decide(in, effects)
	if err == nil && isOther(e.Key, in.Key) && !d.is(rewrite|redirect|deny) {
		in.Key = e.Key
		h.markDeny(explained{e}, in.Key)
		var denier *requestHook
		if denier, err = h.denier(in); denier != nil {
			d = decision{hook: denier}
		}
	}
	if err != nil {
		return err
	}
	e.record(d)
	if e.Status != 0 || in.Action != auth.Read {
		return nil
	}
	in.Key = e.Key
	h.mark(explained{e}, in.Key, transform)
	enforced, err := h.first(in, transform)
	if enforced != nil {
		e.Transform = enforced.transform
	}
	return err
}

func (e *Explanation) record(d decision) {
	if d.hook == nil {
		return
	}
	e.Hook, e.Effect = d.hook.position, effectNames[d.hook.effect]
	switch d.hook.effect {
	case rewrite:
		e.Key = d.target
	case fallback:
		e.Fallback = d.target
	case redirect:
		e.Location, e.Status = d.target, d.hook.status
	case deny:
		e.Status = http.StatusForbidden
	}
}

func (q *Question) effects() effect {
	effects := deny
	switch {
	case q.Action == s3api.Read:
		effects |= rewrite | redirect | fallback | transform
	case q.Action == s3api.List && !s3api.IsAPIQuery(s3api.ListObjects, q.Query):
		effects |= redirect
	}
	if q.Signed {
		effects &= deny | transform
	}
	return effects
}

func (q *Question) upload() (u expr.Upload) {
	if q.Action != s3api.Write {
		return u
	}
	u.Type, u.TypeIs = mediaType(q.ContentType)
	if u.Length, u.LengthIs = q.ContentLength, expr.Known; u.Length < 0 {
		u.LengthIs = expr.Unknown
	}
	return u
}

func (q *Question) info() *object.Info {
	if q.Object == nil {
		return nil
	}
	info := &object.Info{ETag: q.Object.Get("ETag")}
	size, _ := s3api.SmallNumber(q.Object.Get("Content-Length"))
	info.Size = int64(size)
	info.LastModified, _ = http.ParseTime(q.Object.Get("Last-Modified"))
	for name := range q.Object {
		info.Header = append(info.Header, object.Field{Name: name, Value: q.Object.Get(name)})
	}
	return info
}
