package serve

import (
	"cmp"
	"fmt"
	"net/http"

	"rookery/internal/auth"
	"rookery/internal/obs/audit"
	"rookery/internal/s3api"
)

// Deny counts and records the refusal of the operation, and returns the error for the client.
func (a *Access) Deny(denied *auth.Denied) error { return a.deny(denied, entryOf(a.bucket(), a.op)) }

// DenyRight is Deny for another right than that of the operation.
func (a *Access) DenyRight(denied *auth.Denied, right s3api.Right) error {
	return a.deny(denied, entryOf(a.bucket(), &s3api.Operation{Right: right}))
}

// DenyOriginal counts and records that the client was refused a withheld object, and returns the error for it.
func (a *Access) DenyOriginal() error {
	return a.Deny(&auth.Denied{Reason: withheldOriginal, Who: a.grant.Who})
}

// DenyBody is Deny for a request that is refused because of its body.
func (a *Access) DenyBody(denied *auth.Denied) error {
	e := audit.Entry{Bucket: a.event.Bucket, Version: a.event.Key.Version, Key: a.event.Key.Name}
	if allowed := a.event.Audited; allowed != nil {
		e.Action = allowed.Right.Action.String()
	}
	return a.deny(denied, e)
}

// denyOrChallenge is Deny for a refusal of the guard, which may be answered with a request for a token.
func (a *Access) denyOrChallenge(denied *auth.Denied, op *s3api.Operation) error {
	refusal := a.deny(denied, entryOf(a.bucket(), op))
	if hint := rightHint(denied, op.Right.Action); hint != "" {
		refusal = withHint(s3api.ErrAccessDenied, hint)
	}
	if p := challenge(denied, a.bucket().Bucket); a.bucket().BearerChallenge && p != nil {
		return p
	}
	return refusal
}

func (a *Access) deny(denied *auth.Denied, e audit.Entry) error {
	if a.isTrial {
		return refusalOf(denied, a.event.Started)
	}
	series := fmt.Sprintf("rookery_denied_total{bucket=%q,reason=%q}", a.route.name, denied.Reason)
	a.core.options.Metrics.GetOrCreateCounter(series).Inc()
	a.response.Private = true // other clients may be allowed
	a.event.Audited = nil     // e is the request's entry
	a.event.Denied, a.event.Who = denied.Reason, cmp.Or(denied.Who, a.event.Who)
	e.Event, e.Status, e.Reason = audit.Denied, cmp.Or(denied.Status, http.StatusForbidden), denied.Reason
	a.record(e, denied.Who)
	switch denied.Reason {
	case auth.ForeignHost:
		return foreignHost(a.request.Host)
	case oldVersion:
		return errOldVersion
	}
	return refusalOf(denied, a.event.Started)
}

// auditRead marks an allowed request for the audit log, if its bucket records all reads.
func (a *Access) auditRead(right s3api.Right, who *auth.Identity) {
	if a.bucket().AuditReads && a.core.options.Audit != nil {
		a.event.Audited = &Audited{Right: right, Who: who}
	}
}

// recordNow writes an allowed read to the audit log at once, because a stream may last for days.
func (a *Access) recordNow() {
	if allowed := a.event.Audited; allowed != nil {
		e := entryOf(a.bucket(), &s3api.Operation{Right: allowed.Right})
		e.Event, e.Status = audit.Read, a.response.Status
		a.record(e, allowed.Who)
		a.event.Audited = nil
	}
}

// record writes an entry to the audit log at once, so that neither a slow client nor a long copy delays it. who may be
// nil. The log counts entries that it has no room for.
func (a *Access) record(e audit.Entry, who *auth.Identity) {
	log := a.core.options.Audit
	if log == nil {
		return
	}
	e.RequestID, e.Remote, e.Method = a.event.RequestID, a.event.Remote, a.request.Method
	if who != nil {
		e.Scheme, e.Issuer, e.Subject, e.Session = who.Scheme, who.Issuer, who.Subject, who.SessionName()
	}
	_ = log.Record(e)
}

// entryOf returns the audit entry of an operation that is refused.
func entryOf(b *Bucket, op *s3api.Operation) audit.Entry {
	return audit.Entry{Bucket: b.Bucket, Action: op.Right.Action.String(), Key: op.Right.Name, Version: op.Version}
}
