package serve

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// rules are the guard, the hooks and the originals of a bucket. Each of them concerns only the object "secret".
type rules struct {
	guardRefuses, hookDenies, hookFails bool
	withheld, mayHaveOriginal           bool
	protected, keyReadsOriginals        bool
}

func (r rules) Identify(context.Context, *auth.Request) (*auth.Identity, error) {
	return &auth.Identity{Scheme: "test", Subject: "client", ReadsOriginals: r.keyReadsOriginals}, nil
}

func (r rules) Allow(_ context.Context, request *auth.Request, _ *auth.Identity) error {
	if r.guardRefuses && request.Name == "secret" {
		return &auth.Denied{Reason: "guard"}
	}
	return nil
}

func (r rules) CheckRead(_ *Exchange, request *auth.Request, who *auth.Identity) error {
	switch {
	case r.hookDenies && request.Name == "secret":
		return &auth.Denied{Reason: "hook", Who: who}
	case r.hookFails && request.Name == "secret":
		return errors.New("the hook has failed")
	}
	return nil
}

func (r rules) Middleware(next Handler) Handler {
	return HandlerFunc(func(ctx context.Context, x *Exchange) error {
		err := r.CheckRead(x, &auth.Request{Name: x.Op.Name}, nil)
		if denied, ok := errors.AsType[*auth.Denied](err); ok {
			return x.Access().Deny(denied)
		} else if err != nil {
			return err
		}
		return next.Serve(ctx, x)
	})
}

func (rules) CheckWrite(context.Context, *Exchange, *object.Write, int64) error { return nil }
func (rules) Respond(*Exchange) error                                           { return nil }
func (r rules) Withholds(name string) bool                                      { return r.withheld && name == "secret" }

func (r rules) Allows(auth.Request, *auth.Identity) bool { return r.mayHaveOriginal }

func (r rules) route() Route {
	return Route{
		Bucket: "b", Guard: auth.NewGuard(false, []auth.Scheme{r}, []auth.Rule{r}), Hooks: r, Originals: r,
		Protections: []Protection{{
			Covers:    func(name string) bool { return r.protected && name == "secret" },
			OwnCovers: func(string) bool { return false },
		}},
	}
}

// fullNode has every object.
type fullNode struct{ Reader }

func (fullNode) Open(context.Context, *object.ReadRequest) (*object.Result, error) {
	return new(object.Result), nil
}

// errSilent stands for a refusal that has no error of its own.
var errSilent = errors.New("refused")

func silentUnless(isAllowed bool) error {
	if isAllowed {
		return nil
	}
	return errSilent
}

// waysToRead are the ways in which a request can get at the object "secret" in the bucket "b".
var waysToRead = [...]struct {
	name, target string
	try          HandlerFunc
}{
	{"the request's own object", "/b/secret", func(ctx context.Context, x *Exchange) error {
		return x.Bucket.Hooks.Middleware(new(Chain).handler()).Serve(ctx, x)
	}},
	{"the source of a copy", "/other/copy", func(ctx context.Context, x *Exchange) error {
		_, err := x.Access().CopySource(ctx, []string{"/b/secret"})
		return err
	}},
	{"the source of a copy that S3 verifies", "/delegated/copy", func(ctx context.Context, x *Exchange) error {
		if err := x.Access().RefuseDeniedSource(ctx, []string{"/b/secret"}); err != nil {
			return err
		}
		return x.Access().RefuseWithheldSource(ctx, []string{"/b/secret"})
	}},
	{"an error page or an index", "/b/missing", func(ctx context.Context, x *Exchange) error {
		return silentUnless(x.Objects().OpenOther(ctx, &object.ReadRequest{Key: object.Key{Name: "secret"}}) != nil)
	}},
	{"the source of a variant", "/b/secret?w=1", func(ctx context.Context, x *Exchange) error {
		x.access.grant.Who, _ = rules{}.Identify(ctx, nil) // the client may read the variant
		return silentUnless(MayReadSource(ctx, x))
	}},
	{"a signed URL of GraphQL", "/b", func(ctx context.Context, x *Exchange) error {
		r := x.Request.ForGuard(x.Bucket, s3api.Right{Action: auth.Read, Name: "secret"})
		return silentUnless(AllowsSignedRead(ctx, x.Bucket, &r))
	}},
	{"the prefix of a stream", "/b", func(ctx context.Context, x *Exchange) error {
		_, err := x.AuthorizeList(ctx, "secret")
		return err
	}},
}

// An outcome is "yes", "no" for a refusal that is not recorded, the reason of a recorded one, or the status of another
// error. A star says that the response has become private even for a public object.
func TestEachWayToReadAppliesItsRules(t *testing.T) {
	for _, c := range []struct {
		rules rules
		want  string // an outcome for each of waysToRead
	}{
		// own, copy, copy at S3, page, variant, GraphQL, stream
		{rules{}, "yes yes yes yes yes yes yes"},
		{rules{guardRefuses: true}, "guard guard yes no no no guard"},
		{rules{hookDenies: true}, "hook hook hook no hook no hook"},
		{rules{hookFails: true}, "500 500 500 no no no 500"},
		{rules{withheld: true}, "original original original no no yes yes"},
		{rules{withheld: true, mayHaveOriginal: true}, "yes* yes* original yes* yes* yes yes"},
		{rules{protected: true}, "original* original* yes no* no* yes yes"},
		{rules{protected: true, keyReadsOriginals: true}, "yes* yes* yes yes* yes* yes yes"},
		{rules{guardRefuses: true, hookDenies: true}, "hook guard hook no no no guard"},
		{rules{guardRefuses: true, protected: true}, "guard guard yes no no no guard"},
		{rules{hookDenies: true, withheld: true}, "hook hook hook no no no hook"},
		{rules{hookDenies: true, protected: true}, "hook hook hook no no* no hook"},
	} {
		for i, want := range strings.Fields(c.want) {
			way := waysToRead[i]
			if got := outcomeOf(t, c.rules, way.target, way.try); got != want {
				t.Errorf("%s with %+v: got %s, want %s", way.name, c.rules, got, want)
			}
		}
	}
}

var deniedSeries = regexp.MustCompile(`rookery_denied_total\{.*reason="(\w+)"\} 1`)

func outcomeOf(t *testing.T, r rules, target string, try HandlerFunc) (outcome string) {
	t.Helper()
	set := metrics.NewSet()
	handler := HandlerFunc(func(ctx context.Context, x *Exchange) error {
		err := try(ctx, x)
		var counted strings.Builder
		set.WritePrometheus(&counted)
		switch reason := deniedSeries.FindStringSubmatch(counted.String()); {
		case reason != nil && err != nil:
			outcome = reason[1]
		case reason != nil:
			outcome = "allowed but recorded"
		case err == nil:
			outcome = "yes"
		case errors.Is(err, errSilent):
			outcome = "no"
		default:
			outcome = fmt.Sprint(s3api.ErrorOf(ctx, err).Status)
		}
		if x.neverPublic {
			outcome += "*"
		}
		return err
	})
	core := New(Options{
		Reader: fullNode{}, Metrics: set, Log: slog.New(slog.DiscardHandler), Now: time.Now, NewRequestID: RandomID,
		Chain:     func(*Route) Chain { return Chain{Middleware: []Middleware{func(Handler) Handler { return handler }}} },
		Observers: func(*Policy, *Route) []Observer { return nil },
	})
	policy, err := core.Prepare(Policy{Routes: []Route{r.route(), {Bucket: "other"}, {Bucket: "delegated", S3Access: new(S3Access)}}})
	if err != nil {
		t.Fatal(err)
	}
	core.Use(policy)
	x := &Exchange{Request: Request{Method: http.MethodGet, Target: target, Header: http.Header{}}}
	core.Serve(t.Context(), x)
	if err := x.Send(t.Context(), io.Discard); err != nil {
		t.Fatal(err)
	}
	return outcome
}
