package gateway

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// readPermitted answers a read after S3 has allowed the client's own request. The object then comes from the cache, or
// from S3 with the node's credentials, so that one fetch serves all clients.
func (c *Core) readPermitted(ctx context.Context, r *Request, b *route, w *wanted, q *signedRequest, a *Answer) error {
	if err := refuseCustomerKeys(r.Header); err != nil {
		return err
	}
	err := c.permit(ctx, b, w, q)
	a.addCORSOfS3(ctx, r, b, w, err == nil)
	if err != nil {
		a.readFailed = true
		return c.refusedClient(r, b, w, a, err)
	}
	a.timing.setAuthorised(c)
	who := q.Identity()
	if b.AuditReads && c.audit != nil {
		a.audited = &audited{action: w.Right.Action, name: w.Right.Name, who: who}
	}
	if err := c.countIdentity(a, who); err != nil {
		return err
	}
	switch {
	case w.Err != nil:
		return w.Err
	case w.Kind == s3api.HeadBucket:
		return c.answerBucket(ctx, r, b, w, a)
	}
	return c.answerObject(ctx, r, b, who, w, a)
}

// permit returns nil if S3 allows the request, or has lately allowed the identical one. It also finds out whether the
// cached version is still S3's.
func (c *Core) permit(ctx context.Context, b *route, w *wanted, q *signedRequest) error {
	id, now := q.id(), c.now()
	if known, ok := b.granted.get(id, now); ok {
		w.isDecrypted = known.isDecrypted
		return nil
	}
	stored, isStored := c.stored(ctx, b, w)
	answer, comparesETag, err := q.ask(ctx, b.S3Access, stored, w.Part != 0)
	if err != nil {
		return err
	}
	isSame := stored != nil && stored.ETag != "" && (answer.ETag == stored.ETag || comparesETag && answer.Status == http.StatusNotModified)
	w.isChanged, w.isDecrypted = isStored && !isSame, answer.Status < 300
	until := now.Add(b.S3Access.Remember)
	if q.Ends.Before(until) {
		until = q.Ends
	}
	b.granted.add(id, permission{until, w.isDecrypted}, now)
	return nil
}

// ask sends the client's request to S3, and returns an error unless the answer proves the client's right. Only a 2xx
// and a 304, which stands for a 200 (RFC 9110 §15.4.5), do so. Stores may refuse a range or a condition before they
// look at the rights. stored and comparesETag are as for question.
func (q *signedRequest) ask(ctx context.Context, s3 *S3Access, stored *object.Info, isPart bool) (answer *object.Permission, comparesETag bool, err error) {
	firstByte := !isPart && !q.signs("Range") && (stored == nil || stored.Size > 0)
	asked, comparesETag := q.question(stored, firstByte)
	answer, err = s3.Permit(ctx, asked)
	if refused, ok := errors.AsType[*object.OriginError](err); ok && firstByte && refused.Status == http.StatusRequestedRangeNotSatisfiable {
		asked, comparesETag = q.question(stored, false) // the object may be empty
		answer, err = s3.Permit(ctx, asked)
	}
	if err == nil && answer.Status >= 300 && answer.Status != http.StatusNotModified {
		err = &object.OriginError{Status: answer.Status}
	}
	return answer, comparesETag, err
}

// stored returns the info of the object's cached version, fresh or stale; nil if there is none. isStored is also true if
// another answer of S3 is cached, such as a 404.
func (c *Core) stored(ctx context.Context, b *route, w *wanted) (info *object.Info, isStored bool) {
	if w.Kind != s3api.GetObject || w.Err != nil {
		return nil, false
	}
	key := w.key(b)
	key.Part = w.Part
	found, err := w.policy.reader.Open(ctx, &object.Ask{
		Key: key, HeadOnly: true, AcceptsPartial: true, Wish: &object.Wish{OnlyIfCached: true, MaxAge: object.NoLimit, MaxStale: math.MaxUint32 * time.Second},
	})
	if err != nil {
		return nil, !errors.Is(err, object.ErrNotHeld)
	}
	drop(found)
	return &found.Info, true
}

// mayDecrypt returns an error if S3 has not shown that the client may use the object's KMS key. That can happen if the
// object was replaced after S3 had allowed the request. The client's next request finds the new version.
func (w *wanted) mayDecrypt(found *object.Answer) error {
	if w.isDecrypted || found.Body == nil || !isOfKMS(&found.Info) {
		return nil
	}
	drop(found)
	return fmt.Errorf("the object is encrypted with another key: %w", object.ErrGone)
}

// revalidate makes the node ask S3 before it uses a stored answer.
func (q *question) revalidate() {
	wish := object.Wish{MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	if q.wish != nil {
		wish = *q.wish
	}
	wish.NoCache = true
	q.wish = &wish
}
