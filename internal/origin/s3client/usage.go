package s3client

import (
	"errors"
	"net/http"

	"rookery/internal/object"
)

// Usage counts requests to S3 and their bytes, for the bill.
type Usage struct {
	Gets, Heads int
	Documents   int // lists, attributes and tags
	// Errors counts requests that failed with a 5xx or without an answer. Except for writes, the other numbers
	// include them.
	Errors int
	// RefusedClients are requests with a client's own signature that S3 refused. AWS does not bill them to the
	// bucket's owner, and they are in no other number.
	RefusedClients int
	Bytes          int64
}

func usageOf(k kind, err error) (u Usage) {
	refused, _ := errors.AsType[*object.OriginError](err)
	if k == permissionKind && refused != nil && refused.Status >= 400 && refused.Status <= http.StatusForbidden {
		return Usage{RefusedClients: 1}
	}
	switch k {
	case getKind, permissionKind:
		u.Gets = 1
	case headKind, probeKind:
		u.Heads = 1
	case writeKind: // costs the same without a cache
	default:
		u.Documents = 1
	}
	if outcome(err) == "error" {
		u.Errors = 1
	}
	return u
}
