package s3client

import (
	"context"
	"crypto/md5"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"rookery/internal/object"
)

var errNotPassedOn = &object.OriginError{
	Status: http.StatusNotImplemented, Code: "NotImplemented",
	Message: "Buckets with special signing cannot be read with credentials of S3.",
}

// Permit forwards a client's own signed GET or HEAD to S3, so that S3 verifies the signature and checks the client's
// permissions. If S3 refuses the request, even with a 412 or 416, the error is an *object.OriginError. The other errors
// are the same as for Head.
func (c *Client) Permit(ctx context.Context, w *object.Write, call Call) (*object.Permission, error) {
	c, err := c.forWrite(ctx, w, call)
	if err != nil {
		return nil, err
	}
	d, ok := c.objects.(*direct)
	if !ok {
		return nil, errNotPassedOn
	}
	if err := checkFraming(w); err != nil {
		return nil, err
	}
	ctx, x := c.begin(ctx, permissionKind, w.Key.Name, call)
	res, err := c.followingRegion(ctx, func() (*http.Response, error) {
		q, err := signedRequest(ctx, w, d.at.Load(), http.NoBody)
		if err != nil {
			return nil, err
		}
		return withoutUpgrade(d.http.Do(q))
	})
	if err != nil {
		return nil, x.unanswered(fmt.Errorf("%s: %w", w.Method, err))
	}
	return x.permission(res, w)
}

// permission converts S3's response to a request that a client has signed into an object.Permission. If the result has
// an Object, the caller must close that Object's body. Otherwise permission closes the response itself.
func (x *exchange) permission(res *response, w *object.Write) (_ *object.Permission, err error) {
	c := x.client
	if res.StatusCode != http.StatusNotModified {
		err = c.responses.refusalOfClient(res)
	}
	isShort := w.Method == http.MethodHead || res.ContentLength <= object.ChunkBytes
	isOnlyRequest := isShort || c.isOther || w.Signed.IsUncached
	x.bringsObject = w.Signed.WantsObject && res.StatusCode < http.StatusMultipleChoices && isOnlyRequest
	x.answered(err)
	p := &object.Permission{Status: res.StatusCode, ETag: res.Header.Get("Etag"), IsOfOtherBucket: c.isOther}
	p.LastModified, p.VersionID = lastModified(res.Header), res.Header.Get("X-Amz-Version-Id")
	if err == nil && w.Signed.WantsObject {
		p.Object = x.objectIn(res)
	}
	if err == nil {
		x.addHeader(p, res)
	}
	if p.Object == nil {
		drop(res)
		x.cancel(nil)
	}
	if err != nil {
		return nil, err
	}
	return p, nil
}

// addHeader gives a permission the header fields of a 2xx, or the caching fields of a 304.
func (x *exchange) addHeader(p *object.Permission, res *response) {
	if res.StatusCode != http.StatusNotModified {
		p.Shown, p.MayBeRecoded = newInfo(res, x.start), looksPacked(res) || looksUnpacked(res)
		return
	}
	p.CacheControl, p.Expires = res.Header.Joined("Cache-Control"), res.Header.Get("Expires")
}

// objectIn returns the object's bytes and info from S3's response to a request that a client has signed. It returns nil
// if the response does not give the object's size or the offset of the bytes.
func (x *exchange) objectIn(res *response) *object.Fetched {
	const appended = "X-Amz-Transfer-Encoding"
	// The SDK for Java asks S3 to append an MD5 to the body. Leave out these bytes, which are not part of the object.
	if res.Header.Get(appended) == "append-md5" {
		res.ContentLength -= md5.Size
		res.Header.Del(appended)
	}
	got := &object.Fetched{ETag: res.Header.Get("Etag"), Length: res.ContentLength, Size: res.ContentLength}
	from, to, size, isRange := parseContentRange(res.Header.Get("Content-Range"))
	if isRange {
		got.Offset, got.Length, got.Size = from, to-from, size
	}
	isWhole := res.StatusCode == http.StatusOK || isEmptyObject(res)
	if got.Size < 0 || got.Length != res.ContentLength || (!isWhole && !isRange) {
		return nil
	}
	whole := *res
	whole.ContentLength = got.Size
	got.Info = newInfo(&whole, x.start)
	if isRange {
		got.Info.Partial = true
		got.Info.Header = slices.DeleteFunc(got.Info.Header,
			func(f object.Field) bool { return strings.HasPrefix(f.Name, "X-Amz-Checksum-") })
	}
	if checkInfoSize(got.Info) != nil {
		return nil
	}
	got.Body = &body{from: res.Body, left: got.Length, exchange: x}
	return got
}

// refusalOfClient converts S3's refusal of a request that a client has signed into an error, and returns nil for a 2xx.
// Such a refusal says nothing about the node's credentials. The error keeps all the details that S3 gives for the
// client.
func (k *responseChecker) refusalOfClient(res *response) error {
	if res.StatusCode >= 200 && res.StatusCode < 300 {
		return nil
	}
	refused, document := k.readRefusal(res)
	if res.StatusCode < 400 {
		refused.Message = elsewhereMessage(res.Header, document.Endpoint)
		return fmt.Errorf("%w: %w", refused, object.ErrBroken)
	}
	// Drop these elements, because the gateway adds its own values for them.
	ids := []string{"Resource", "RequestId", "HostId"}
	refused.Details = document.details(func(element string) bool { return !slices.Contains(ids, element) })
	return refused
}
