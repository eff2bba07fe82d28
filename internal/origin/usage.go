package origin

import (
	"errors"
	"net/http"

	"rookery/internal/object"
)

// Usage is what S3 charges for. AWS also charges for requests that fail, except for its own failures.
type Usage struct {
	Gets, Heads int
	Documents   int // lists, attributes and tags
	Errors      int // requests that failed with a 5xx or without an answer; they are in the other numbers too
	Bytes       int64
}

func usageOf(k kind, err error) (u Usage) {
	refused, _ := errors.AsType[*object.OriginError](err)
	if k == permissionKind && refused != nil && refused.Status >= 400 && refused.Status <= http.StatusForbidden {
		return u // the request of a stranger, for which AWS does not charge the bucket's owner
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
