package s3client

import (
	"errors"
	"net/http"

	"rookery/internal/object"
	"rookery/internal/obs/trace"
)

// Usage counts requests to S3 and their bytes, so that their cost can be estimated.
type Usage struct {
	// Requests is 1 if the Usage reports a request of any kind, and 0 if it reports bytes of a response body.
	Requests int
	Cause    object.Cause
	// Avoidable says how avoidable the request was, from 0 to 1, as reported by Options.Explain.
	Avoidable   float64
	Gets, Heads int
	Documents   int // requests for lists, object attributes and tags
	// Errors counts requests that failed with a 5xx or got no response. These requests also count in Gets, Heads or
	// Documents, unless they are writes.
	Errors int
	// RefusedClients counts requests with a client's own signature that S3 has refused. AWS does not bill them to the
	// bucket's owner, so they count in Requests but not in Gets.
	RefusedClients int
	Bytes          int64
	// IsOfClient says that a client's read has caused the request. The field Client then holds that client's name (see
	// trace.Client).
	IsOfClient bool
	Client     string
}

func usageOf(k kind, err error) (u Usage) {
	refused, _ := errors.AsType[*object.OriginError](err)
	if k == permissionKind && refused != nil && refused.Status >= 400 && refused.Status <= http.StatusForbidden {
		return Usage{Requests: 1, RefusedClients: 1}
	}
	u.Requests = 1
	switch k {
	case getKind, permissionKind:
		u.Gets = 1
	case headKind, probeKind:
		u.Heads = 1
	default:
		if k != writeKind { // writes are left out, since they cost the same without a cache
			u.Documents = 1
		}
	}
	if outcome(err) == "error" {
		u.Errors = 1
	}
	return u
}

// usageOfRepeated returns the usage of a read whose response was dropped, because the read had to be repeated with
// another Accept-Encoding.
func usageOfRepeated(r *read) Usage {
	u := usageOf(getKind, nil)
	if r.method == http.MethodHead {
		u = usageOf(headKind, nil)
	}
	u.Cause = object.CauseCheck
	return u
}

// explain fills in why the request was sent, how avoidable it was, and which client has caused it.
func (x *exchange) explain(u *Usage, err error) {
	switch isDocument := u.Documents > 0; {
	case x.kind == writeKind:
		u.Cause = object.CauseWrite
	case u.RefusedClients > 0:
		u.Cause = object.CauseRefusedClient
	case u.Errors > 0:
		u.Cause = object.CauseFailed
	case x.kind == permissionKind:
		x.explainPermission(u)
	case x.cause == object.CauseCheck, x.kind == probeKind: // listAt has already marked its request as a check
		u.Cause = object.CauseCheck
	case isDocument && x.reply == nil:
		u.Cause = object.CauseList
	case !isDocument && outcome(err) == "canceled":
		u.Cause = object.CauseAbandoned
	case x.reply == nil:
		u.Cause = object.CauseCheck
	case x.client.explainer != nil:
		r := x.reply
		r.Err, r.Motive = err, x.call.Motive
		r.IsBackground = x.call.Priority.Kind() == object.KindBackground
		u.Cause, u.Avoidable = x.client.explainer(r)
	}
	if x.kind != permissionKind { // if a client signed the request, the client's identity is unknown until S3 responds
		u.Client, u.IsOfClient = trace.ClientOf(x.caller)
	}
	x.cause, x.clientName, x.isOfClient = u.Cause, u.Client, u.IsOfClient
}

// bytesUsage returns the usage of some bytes of the response.
func (x *exchange) bytesUsage(n int64) Usage {
	return Usage{Cause: x.cause, Bytes: n, IsOfClient: x.isOfClient, Client: x.clientName}
}

// explainPermission sets the cause for a request that a client has signed, and that the node forwards to check the
// client's permission. Such a request normally counts as avoidable. It does not if S3's response also delivers the
// object, because the node would otherwise have had to fetch the object with its own credentials.
func (x *exchange) explainPermission(u *Usage) {
	if !x.bringsObject {
		u.Cause, u.Avoidable = object.CausePermission, 1
	}
}
