package delegate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// permit holds S3's permission for one read, and asks S3 for it.
type permit struct {
	exchange *serve.Exchange
	request  *signedRequest
	s3       *serve.S3Access
	granted  *permissions
	personal *personalHeaders

	allowed      permission
	isRemembered bool // S3 has given allowed to an earlier request
}

// recall reports whether S3 has lately allowed the identical request.
func (p *permit) recall() bool {
	p.allowed, p.isRemembered = p.granted.get(p.request.id(), p.exchange.Now())
	return p.isRemembered
}

// remember lets identical requests use the permission. entry is as in permission, and may be nil.
func (p *permit) remember(entry *object.Info) {
	p.allowed.entry = entryOf(entry)
	p.granted.add(p.request.id(), p.allowed, p.exchange.Now())
}

// renew asks S3 again if the permission is remembered from before an info was cached. Its ETag and its header may then
// be older than a write that has been acknowledged.
func (p *permit) renew(ctx context.Context, cached *object.Info) error {
	if !p.isRemembered || p.allowed.entry == entryOf(cached) {
		return nil
	}
	if _, err := p.verify(ctx, cached); err != nil {
		return refusedClient(p.exchange, err)
	}
	if p.allowed.covers(cached) {
		p.remember(cached)
	}
	return nil
}

// verify sends the client's request to S3 for as few bytes as possible. stored is the cached info, or nil.
//
// A GET gets the range of the first byte, unless it has a range or a part of its own. A store may read a whole block
// for that byte, so at a trusted store the GET also gets a condition under which S3 does not send the cached version.
// The 304 has none of the object's header, so the condition is left out if the cached header may not be the one that
// the client would get. SigV4 allows unsigned fields apart from x-amz-*.
func (p *permit) verify(ctx context.Context, stored *object.Info) (*object.Permission, error) {
	q, hasOwnRange := p.request, p.hasOwnRange()
	firstByte := object.Range{Kind: object.FromTo}
	if isEmpty := stored != nil && stored.Size == 0; isEmpty || p.exchange.Op.Part != 0 {
		firstByte = object.Range{}
	}
	if !p.mayCompare(stored) || !hasOwnRange && p.needsOwnHeader(stored) {
		answer, err := p.ask(ctx, q.forS3(), firstByte, "")
		if err == nil && stored != nil && p.allowed.contradicts(stored) {
			p.personal.add(p.exchange.Key())
		}
		return answer, err
	}
	answer, err := p.ask(ctx, q.forS3(), firstByte, stored.ETag)
	if err != nil || hasOwnRange || answer.Status != http.StatusNotModified || p.confirmsHeader(answer, stored) {
		return answer, err
	}
	return p.ask(ctx, q.forS3(), firstByte, "")
}

// hasOwnRange reports whether the request selects bytes in a way that the node cannot narrow.
func (p *permit) hasOwnRange() bool { return p.exchange.Op.Part != 0 || p.request.signs("Range") }

// mayCompare reports whether the request can get a condition on the ETag of a cached info, which may be nil. A 304
// must then prove the client's right, so it must not be able to answer a condition of the client, and the store must be
// known to check rights first.
func (p *permit) mayCompare(stored *object.Info) bool {
	q := p.request
	if q.write.Method != http.MethodGet || stored == nil || stored.ETag == "" || isOfKMS(stored) {
		return false
	}
	hasOwnCondition := q.signs("If-None-Match") || q.signs("If-Modified-Since")
	return !hasOwnCondition && p.s3.Trusts304 != nil && p.s3.Trusts304(p.exchange.Key().Bucket)
}

// confirmsHeader reports whether a 304 shows that the cached header is current. If not, later GETs ask for their own.
func (p *permit) confirmsHeader(answer *object.Permission, stored *object.Info) bool {
	switch {
	case answer.LastModified.IsZero() && !stored.LastModified.IsZero():
		p.personal.addAll() // this store's 304s cannot show new metadata
	case !confirms(answer, stored), answer.VersionID != "" && answer.VersionID != stored.Get("X-Amz-Version-Id"):
		p.personal.add(p.exchange.Key()) // the same bytes have been stored again, perhaps with other metadata
	default:
		return true
	}
	return false
}

// needsOwnHeader reports whether a 304 cannot stand for a GET's header. A replica's date cannot be compared with that
// of the first store.
func (p *permit) needsOwnHeader(stored *object.Info) bool {
	key := p.exchange.Key()
	wasWritten := p.s3.HasPersonalHeader != nil && p.s3.HasPersonalHeader(key)
	return stored.Replica || wasWritten || p.personal.has(key, stored)
}

// errNoObject is for a success that is not about an object. Stores have pages of their own, which may be open to all
// under every host name: MinIO answers /minio/health/live without a look at the bucket or the signature.
var errNoObject = &s3api.Error{
	Status: http.StatusForbidden, Code: "AccessDenied",
	Message: "S3 does not take this request for a read of an object.",
}

// ask sends a result of forS3, with a range if that can be added, and replaces the permission. unless is the ETag for
// the node's own If-None-Match, or "" for none. Only pass one if mayCompare allows it.
//
// ask returns an error unless the response proves the client's right. Only a 2xx and a 304 to the node's own condition
// do so, because stores may evaluate a range or a condition before they look at the rights.
func (p *permit) ask(
	ctx context.Context, request *object.Write, r object.Range, unless string,
) (*object.Permission, error) {
	if unless != "" {
		request.Header = append(request.Header, object.Field{Name: "If-None-Match", Value: unless})
	}
	p.exchange.Event.AskedPermission = true
	until := p.exchange.Now().Add(p.s3.Remember)
	ranged := p.request.withRange(request, r)
	answer, err := p.s3.Permit(ctx, ranged)
	refused, ok := errors.AsType[*object.OriginError](err)
	if ok && ranged != request && refused.Status == http.StatusRequestedRangeNotSatisfiable {
		answer, err = p.s3.Permit(ctx, request) // the object may be empty
	}
	if err == nil {
		err = checkProof(answer, request, unless)
	}
	if err != nil {
		return nil, err
	}
	if answer.Status == http.StatusNotModified && answer.ETag == "" {
		answer.ETag = unless
	}
	if answer.Shown != nil && slices.ContainsFunc(answer.Shown.Header, dependsOnRights) {
		p.personal.add(p.exchange.Key())
	}
	p.isRemembered = false
	p.allowed = permission{
		until: earlier(until, p.request.Ends), isDecrypted: answer.Status < 300,
		etag: answer.ETag, shown: answer.Shown, mayBeRecoded: answer.MayBeRecoded,
	}
	return answer, nil
}

// checkProof returns an error unless a response proves the client's right. unless is as for ask.
func checkProof(answer *object.Permission, request *object.Write, unless string) error {
	switch {
	case answer.Status == http.StatusNotModified && unless == "":
		return &notModified{answer}
	case answer.Status >= 300 && answer.Status != http.StatusNotModified:
		return &object.OriginError{Status: answer.Status}
	case request.Key.Name != "" && answer.Status < 300 && answer.ETag == "" && answer.LastModified.IsZero():
		closeObject(answer)
		return errNoObject
	}
	return nil
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// refuseKMS is for clients that S3 has sent nothing of the object, so that they may lack the right to use a KMS key. It
// fails if the object was replaced by an encrypted one meanwhile. The client's next request finds the new version.
func (p *permit) refuseKMS(found *object.Result) error {
	if p.allowed.isDecrypted || found.Body == nil || !isOfKMS(&found.Info) {
		return nil
	}
	return fmt.Errorf("the object is encrypted with another key: %w", object.ErrGone)
}
