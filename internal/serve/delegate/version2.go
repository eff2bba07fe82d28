package delegate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// proofOfV2Lasts is how long one probe counts.
const proofOfV2Lasts = time.Minute

var errV2Unverified = &s3api.Error{
	Status: http.StatusBadRequest, Code: "InvalidRequest",
	Message: "The cache refuses Signature Version 2, since S3 is not known to verify it. Please use AWS4-HMAC-SHA256.",
}

// proofOfV2 records that S3 verifies links with Signature Version 2. Safe for concurrent use.
type proofOfV2 struct {
	until atomic.Int64 // in nanoseconds since 1970
}

// checkV2 refuses a link unless S3 has lately rejected one with a made-up key. A store without Version 2 would take the
// link for an anonymous request, and might allow it because it comes from the node's address.
func (h *handler) checkV2(ctx context.Context, x *serve.Exchange, q *signedRequest) error {
	now := x.Now()
	if now.UnixNano() < h.v2.until.Load() {
		return nil
	}
	_, err := h.access.Permit(ctx, q.forgedLink(now))
	refused, ok := errors.AsType[*object.OriginError](err)
	switch {
	case ok && (refused.Code == "InvalidAccessKeyId" || refused.Code == "SignatureDoesNotMatch"):
		h.v2.until.Store(now.Add(proofOfV2Lasts).UnixNano())
		return nil
	case err != nil && (!ok || refused.Temporary()):
		return err
	}
	_ = x.Access().Deny(&auth.Denied{Reason: sigv4.Unsupported}) // the client gets the cause instead
	return errV2Unverified
}

// forgedLink returns a read of the request's object with a key that no store has.
func (q *signedRequest) forgedLink(now time.Time) *object.Write {
	const credentials = "AWSAccessKeyId=ROOKERYPROBE00000000&Signature=AAAAAAAAAAAAAAAAAAAAAAAAAAA%3D"
	own := q.write.Signed
	return &object.Write{
		Key: q.write.Key, Method: http.MethodGet, Header: []object.Field{q.via},
		Query:  fmt.Sprintf("%s&Expires=%d", credentials, now.Add(time.Hour).Unix()),
		Signed: &object.Signed{Host: own.Host, Path: own.Path, AnyBucket: own.AnyBucket},
	}
}

// addContentFields copies the Content-Type and the Content-MD5 in a link's query to its header. A store may use either
// place, and hooks must see the type that it stores.
func (q *signedRequest) addContentFields(settings []object.Field) {
	for _, f := range settings {
		isInHeader := slices.ContainsFunc(q.write.Header, func(other object.Field) bool { return other.Name == f.Name })
		if !s3api.IsAmz(f.Name) && !isInHeader {
			q.write.Header = append(q.write.Header, f)
		}
	}
}
