package hooks

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
	"rookery/internal/serve/hooks/expr"
)

// Request is a request hook. It has one of Rewrite, Redirect, IfMissing, Transform and Deny.
type Request struct {
	Match string // names, in which a star is any text; "" for all
	When  string // an expression; "" holds always

	Rewrite, Redirect, IfMissing string // expressions
	Transform                    string // a name
	Status                       int    // of Redirect; or 404 or 410 for the reads that Deny refuses
	KeepQuery                    bool   // of Redirect
	Deny                         bool
	// Hide is for Deny and Transform, with Match and without When. The hook then holds wherever it stands, and its
	// names are among the HiddenNames.
	Hide bool
}

// Response is a response hook. Its names must have passed expr.CheckSet and expr.CheckRemove.
type Response struct {
	Match, When string // as in Request
	Set         map[string]string
	Compute     map[string]string // expressions
	Remove      []string
}

// Options are the hooks of a bucket.
type Options struct {
	Bucket   string
	Index    string // the bucket's index document; "" for none
	Request  []Request
	Response []Response
	Metrics  *metrics.Set // nil: none

	LiteralNames bool // as in serve.Route
}

// Hooks are the compiled hooks of a bucket. They are safe for concurrent use.
type Hooks struct {
	request  []requestHook
	response []responseHook
	effects  effect // of all request hooks
	hidden   serve.HiddenNames
	index    string
	failures *metrics.Counter
	watcher  func(Match) // nil in a node

	literalNames bool
}

// Match is a hook that has applied to a request, or failed.
type Match struct {
	List     string // "request" or "response"
	Position int    // in the list
	Effect   string // the key of a request hook, such as "rewrite"
	Target   string // its name, location or transform
	Err      error
}

// Watch has f called with each Match, maybe more than once for a request. It must be called before the first request.
func (h *Hooks) Watch(f func(Match)) { h.watcher = f }

func (h *Hooks) report(m Match) {
	if h.watcher != nil {
		h.watcher(m)
	}
}

// reportRequest reports a request hook. target is the result of its expression, if it has one.
func (h *Hooks) reportRequest(hook *requestHook, target string) {
	if h.watcher != nil {
		h.watcher(Match{"request", hook.position, effectNames[hook.effect], target + hook.transform, nil})
	}
}

// effect is what a request hook does, or a set of these.
type effect uint8

const (
	rewrite effect = 1 << iota
	redirect
	fallback
	transform
	deny
)

var effectNames = map[effect]string{
	rewrite: "rewrite", redirect: "redirect", fallback: "if_missing", transform: "transform", deny: "deny",
}

// condition says when a hook applies.
type condition struct {
	position int // in its list
	match    string
	when     *expr.Program
	reads    expr.Reads // of all of the hook's expressions
}

func (c *condition) matches(name string) bool { return c.match == "" || object.Matches(c.match, name) }

type requestHook struct {
	condition
	effect     effect
	target     *expr.Program // the name or the location
	status     int
	keepsQuery bool
	transform  string
	hides      bool
	applied    *metrics.Counter
}

type responseHook struct {
	condition
	fixed    serve.HeaderEdits
	computed []computedField
	caching  bool // it changes a field that tells caches what to store
}

type computedField struct {
	name  string
	value *expr.Program
}

// New compiles the hooks. It returns nil if there are none.
func New(o Options) (*Hooks, error) {
	if len(o.Request)+len(o.Response) == 0 {
		return nil, nil
	}
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
	h := &Hooks{index: o.Index, literalNames: o.LiteralNames}
	h.failures = o.Metrics.GetOrCreateCounter(fmt.Sprintf("rookery_hook_errors_total{bucket=%q}", o.Bucket))
	for i := range o.Request {
		hook, err := newRequestHook(&o.Request[i])
		if err != nil {
			return nil, fmt.Errorf("request[%d]: %w", i, err)
		}
		hook.position = i
		hook.applied = o.Metrics.GetOrCreateCounter(
			fmt.Sprintf("rookery_hooks_total{bucket=%q,effect=%q}", o.Bucket, effectNames[hook.effect]))
		h.request, h.effects = append(h.request, hook), h.effects|hook.effect
		if hook.hides {
			h.hidden = append(h.hidden, o.Request[i].Match)
		}
	}
	h.putHidingDeniesFirst()
	for i := range o.Response {
		hook, err := newResponseHook(&o.Response[i])
		if err != nil {
			return nil, fmt.Errorf("response[%d]: %w", i, err)
		}
		hook.position = i
		h.response = append(h.response, hook)
	}
	return h, nil
}

func newCondition(match, when string, kind expr.Kind) (c condition, err error) {
	c.match = match
	if when != "" {
		c.when, err = expr.Compile(when, kind)
		c.reads.Add(c.when)
	}
	return c, err
}

func newRequestHook(r *Request) (hook requestHook, err error) {
	hook.status, hook.transform, hook.hides = r.Status, r.Transform, r.Hide
	hook.keepsQuery = r.KeepQuery
	whenKind := expr.RequestCondition
	switch {
	case r.Deny:
		hook.effect, whenKind = deny, expr.DenyCondition
	case r.Transform != "":
		hook.effect = transform
	case r.Redirect != "":
		hook.effect = redirect
		hook.target, err = expr.Compile(r.Redirect, expr.Location)
	case r.IfMissing != "":
		hook.effect = fallback
		hook.target, err = expr.Compile(r.IfMissing, expr.Name)
	default:
		hook.effect = rewrite
		hook.target, err = expr.Compile(r.Rewrite, expr.Name)
	}
	if err != nil {
		return hook, err
	}
	hook.condition, err = newCondition(r.Match, r.When, whenKind)
	hook.reads.Add(hook.target)
	return hook, err
}

func newResponseHook(r *Response) (hook responseHook, err error) {
	if hook.condition, err = newCondition(r.Match, r.When, expr.ResponseCondition); err != nil {
		return hook, err
	}
	hook.fixed.Remove = r.Remove
	for _, name := range slices.Sorted(maps.Keys(r.Set)) {
		hook.fixed.Set = append(hook.fixed.Set, object.Field{Name: name, Value: r.Set[name]})
	}
	for _, name := range slices.Sorted(maps.Keys(r.Compute)) {
		value, err := expr.Compile(r.Compute[name], expr.HeaderValue)
		if err != nil {
			return hook, fmt.Errorf("%s: %w", name, err)
		}
		hook.computed = append(hook.computed, computedField{name, value})
		hook.reads.Add(value)
	}
	names := slices.Concat(r.Remove, slices.Collect(maps.Keys(r.Set)), slices.Collect(maps.Keys(r.Compute)))
	hook.caching = slices.ContainsFunc(names, isCaching)
	return hook, nil
}

// inputs saves an allocation for each request: CEL gets its input as an interface.
var inputs = sync.Pool{New: func() any { return new(expr.Input) }}

// newInput returns what expressions see of a request. The caller releases it.
func newInput(x *serve.Exchange, action s3api.Action, key string) *expr.Input {
	in := inputs.Get().(*expr.Input)
	in.Action, in.Key, in.Host, in.Query = action, key, x.Target.Host, x.Target.Query
	in.Header, in.Address = x.Request.Header, x.ClientAddress()
	in.Method, in.Secure, in.FromProxy = x.Request.Method, x.Request.Secure, x.Request.IsFromProxy()
	return in
}

func release(in *expr.Input) {
	*in = expr.Input{}
	inputs.Put(in)
}

var errTooLarge = &s3api.Error{
	Status: 400, Code: "InvalidRequest", Message: "The query or a header is too large for the bucket's hooks.",
}

// failed returns the error for an expression that has failed. Unless the request has caused it, the client gets a 500.
func (h *Hooks) failed(list string, c *condition, err error) error {
	h.report(Match{List: list, Position: c.position, Err: err})
	switch {
	case errors.Is(err, expr.ErrTooLarge):
		return errTooLarge
	case errors.Is(err, expr.ErrUnknownType), errors.Is(err, expr.ErrUnknownLength):
		return err
	}
	h.failures.Inc()
	return fmt.Errorf("hooks.%s[%d]: %w", list, c.position, err)
}
