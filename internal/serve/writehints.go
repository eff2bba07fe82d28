package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
)

// This file adds the configuration key that would allow a refused write to the error's message. Only a client whose
// credentials the node has verified gets such a hint.

// rightHint returns the sentence for a client whose credentials lack the right to a change; "" for other refusals.
func rightHint(denied *auth.Denied, action s3api.Action) string {
	if denied.Reason != auth.NoRight || denied.Who == nil || !action.Changes() {
		return ""
	}
	if denied.Err != nil { // no key would help
		return fmt.Sprintf(" The credentials are valid, but %s.", denied.Err)
	}
	switch denied.Who.SchemeOfRights() {
	case authn.SchemeSigV4:
		return fmt.Sprintf(" The key needs %s among its actions in auth.sigv4.keys.", action)
	case authn.SchemeJWT:
		return fmt.Sprintf(" The token must meet auth.jwt.%s_claims.", action)
	case authn.SchemeCertificate:
		return fmt.Sprintf(" The certificate must meet auth.certificates.%s_claims.", action)
	}
	return ""
}

// withHint returns an error whose message ends with a hint.
func withHint(p *s3api.Error, hint string) *s3api.Error {
	if hint == "" {
		return p
	}
	hinted := *p
	if p == s3api.ErrAccessDenied {
		hinted.Message += "."
	}
	hinted.Message += hint
	return &hinted
}

// refuseUnrouted completes the error of a request that was refused before its bucket was known. A node on which no
// bucket accepts writes refuses them that early. It verifies credentials only within its address rules and rate limits.
func (a *Access) refuseUnrouted(ctx context.Context, err error) error {
	r, p := a.request, a.policy
	if !errors.Is(err, s3api.ErrMethodNotAllowed) || !IsWrite(r.Method) {
		return err
	}
	t, invalid := s3api.ParseTarget(r.Target, r.Host)
	if invalid != nil || !p.answersTo(t.Host) || p.addresses.Allow(ctx, &auth.Request{Remote: r.client}, nil) != nil {
		return err
	}
	b, isVirtual := p.routes.virtual(t.Host)
	name := t.Path[1:]
	if !isVirtual {
		b, name = p.routes.byPath(t.Path)
	}
	if b == nil {
		return err
	}
	a.event.Bucket, a.requested.Name = b.Bucket, name // for the logs
	if !r.isSignedForAWS() && r.First("Authorization") == "" || a.limits.admitToNode() != nil {
		return err
	}
	r.plusIsSpace = b.PlusIsSpace
	return a.refuseWrite(ctx, b)
}

// refuseWrite returns the error for a write to a bucket without Writes. b may be nil. It records no refusal, because
// the response is a 405 whatever the guard says.
func (a *Access) refuseWrite(ctx context.Context, b *Bucket) error {
	if b == nil || b.WebServer || b.ReadsByPost { // no key would help
		return s3api.ErrMethodNotAllowed
	}
	action := s3api.Parse(&s3api.Request{Method: a.request.Method, Name: "any"}).Right.Action
	request := a.request.ForGuard(b, s3api.Right{Action: action})
	request.NamesFollow = true
	_, err := b.Guard.Authorize(ctx, &request)
	hint := ""
	if denied, ok := errors.AsType[*auth.Denied](err); ok {
		hint = rightHint(denied, action)
	}
	if err == nil || hint != "" {
		return withHint(s3api.ErrMethodNotAllowed, " The bucket needs writes: true in the node's configuration."+hint)
	}
	if !b.Guard.AcceptsKeys() && a.request.isSignedForAWS() && a.core.hinted.isDue(a.event.Started) {
		// The node cannot tell this S3 client from a stranger, so only the operator gets the hint.
		a.core.options.Log.LogAttrs(ctx, slog.LevelInfo,
			"write refused: the bucket needs writes: true, and a key with the action write in auth.sigv4.keys",
			slog.String("bucket", b.name), slog.String("request_id", a.event.RequestID))
	}
	return s3api.ErrMethodNotAllowed
}

// everyMinute limits a line of the log to one a minute. It is safe for concurrent use.
type everyMinute struct{ last atomic.Int64 }

func (e *everyMinute) isDue(now time.Time) bool {
	last := e.last.Load()
	return now.UnixNano()-last >= int64(time.Minute) && e.last.CompareAndSwap(last, now.UnixNano())
}
