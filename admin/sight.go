package admin

import (
	"context"
	"net/http"
	"net/netip"

	"rookery/internal/auth"
	"rookery/internal/cost/savings"
	"rookery/internal/object"
)

// An operator with a token of their own sees the names of a bucket's objects only if this token may
// list the whole bucket, and the details of an object only if it may read the object. The admin
// token sees everything, and a named token everything in its buckets.

// viewer is an operator with a token of their own, or the holder of a named token.
type viewer struct {
	named     *NamedToken // if it is set, only subject is set too
	operators Operators
	token     string
	subject   string // of the token
	remote    netip.Addr
}

type viewerKey struct{}

// seenBy returns a request whose context has the viewer; nil is for the admin token.
func seenBy(r *http.Request, v *viewer) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), viewerKey{}, v))
}

// viewerOf returns the sender of an admitted request; nil for the admin token.
func viewerOf(ctx context.Context) *viewer {
	v, _ := ctx.Value(viewerKey{}).(*viewer)
	return v
}

// remote returns the address of the sender; the zero Addr if it is unknown.
func remote(r *http.Request) netip.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	return from.Addr().Unmap()
}

func allowed(ctx context.Context, action auth.Action, bucket, name string) bool {
	v, admitted := ctx.Value(viewerKey{}).(*viewer)
	if v == nil {
		return admitted
	}
	if v.named != nil {
		return v.named.covers(bucket)
	}
	return v.operators.Allowed(ctx, v.token, auth.Request{Remote: v.remote, Bucket: bucket, Action: action, Name: name})
}

// mayRead reports whether the sender of a request may see the details of an object.
func mayRead(ctx context.Context, key object.Key) bool {
	return allowed(ctx, auth.Read, key.Bucket, key.Name)
}

// forbidden answers a request for an object that mayRead refuses.
func forbidden(w http.ResponseWriter, key object.Key) {
	writeError(w, http.StatusForbidden, codeForbidden,
		"the access rules of bucket "+key.Bucket+" do not allow your token to read this object")
}

// sight returns a function that reports whether the sender of a request may see the names in a
// bucket. It decides once for each bucket.
func sight(ctx context.Context) func(bucket string) bool {
	decided := map[string]bool{}
	return func(bucket string) bool {
		may, ok := decided[bucket]
		if !ok {
			may = allowed(ctx, auth.List, bucket, "")
			decided[bucket] = may
		}
		return may
	}
}

// visibleSavings returns Options.Savings without the prefixes that the sender of the request may not
// see. Their counts are part of the bucket's rest.
func visibleSavings(
	all func(context.Context, savings.Query) (Ledgers, error),
) func(context.Context, savings.Query) (Ledgers, error) {
	return func(ctx context.Context, q savings.Query) (Ledgers, error) {
		l, err := all(ctx, q)
		if err != nil || q.By != savings.ByPrefix {
			return l, err
		}
		sees := sight(ctx)
		for _, period := range l.Sum {
			for account, counts := range period {
				if account.Prefix == "" || sees(account.Bucket) {
					continue
				}
				delete(period, account)
				rest := savings.Account{Bucket: account.Bucket, Rest: true}
				sum := period[rest]
				sum.Add(&counts)
				period[rest] = sum
			}
		}
		return l, nil
	}
}
