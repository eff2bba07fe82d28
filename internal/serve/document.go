package serve

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

const s3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// readDocument gets a document of S3, such as a list, from the node, and responds with it.
func (o *Objects) readDocument(ctx context.Context) error {
	q, err := o.query()
	if err != nil {
		return err
	}
	o.event.Key, o.event.Query = q.Key, &q
	found, err := o.fetchDocument(ctx, q, o.CacheControl())
	o.setAnswered(found)
	if err != nil {
		return err
	}
	o.sendDocument(found)
	return nil
}

// fetchDocument gets a document from the node. If the node has no room for it, the stalled readers of documents are
// ended. That must be all of them, because readers share a document.
func (o *Objects) fetchDocument(ctx context.Context, q object.Query, c *object.CacheControl) (*object.Result, error) {
	found, err := o.reader.Query(ctx, q, c)
	if errors.Is(err, object.ErrBusy) && o.core.slow.endAll(readsDocument) {
		return o.reader.Query(ctx, q, c)
	}
	return found, err
}

// describeBucket answers HeadBucket and GetBucketLocation from the configuration.
func (o *Objects) describeBucket(ctx context.Context) error {
	switch exists, err := o.bucket().Exists(ctx); {
	case err != nil:
		return err
	case !exists:
		return s3api.ErrNoSuchBucket
	case o.op.Kind == s3api.GetLocation:
		o.sendOwn(o.bucket().location())
	default:
		o.response.Respond(http.StatusOK, "", xmlType, o.bucket().regionField())
	}
	return nil
}

// query returns the node's query for a document of S3.
func (o *Objects) query() (q object.Query, err error) {
	op, r := o.op, o.request
	q.Key, q.List = o.key(), op.List
	switch {
	case op.Kind == s3api.GetTagging:
		q.Operation = object.GetObjectTagging
		return q, nil
	case op.Kind == s3api.GetAttributes:
		q.Operation = object.GetObjectAttributes
		q.Attributes, err = attributesOf(r)
		return q, err
	case op.ListV2:
		q.Operation = object.ListObjectsV2
	default:
		q.Operation = object.ListObjects
	}
	q.List.RestoreStatus, err = restoreStatus(r)
	return q, err
}

var xmlType = object.Field{Name: "Content-Type", Value: "application/xml"}

// sendOwn responds with a document that the node made.
func (o *Objects) sendOwn(document string) {
	length := object.Field{Name: "Content-Length", Value: strconv.Itoa(len(document))}
	o.response.Respond(http.StatusOK, document, xmlType, length)
}

// sendDocument answers with a document from S3.
func (o *Objects) sendDocument(found *object.Result) {
	r := o.response
	o.setResult(found)
	o.event.IsDocument = true
	r.Status, r.body, r.length = http.StatusOK, found.Body, found.Length
	var t fieldText
	fields := append(make([]object.Field, 0, len(found.Info.Header)+8), found.Info.Header...)
	fields = append(fields, xmlType, o.bucket().regionField())
	t.number(found.Length)
	fields = append(fields, object.Field{Name: "Content-Length", Value: t.take()})
	if found.Outcome == object.Hit {
		t.number(max(0, int64(o.event.Answered.Sub(found.Info.Validated).Seconds())))
		fields = append(fields, object.Field{Name: "Age", Value: t.take()})
	}
	t.cacheStatus(found, http.StatusOK)
	r.Header = appendCacheFields(fields, t.take(), found.Outcome)
}

// defaultRegion is the region whose name S3 leaves empty.
const defaultRegion = "us-east-1"

func (b *Bucket) region() string {
	if b.Region == "" {
		return defaultRegion
	}
	return b.Region
}

func (b *Bucket) regionField() object.Field {
	return object.Field{Name: "x-amz-bucket-region", Value: b.region()}
}

// location is the document for GetBucketLocation, in which us-east-1 has an empty name.
func (b *Bucket) location() string {
	name := b.region()
	if name == defaultRegion {
		name = ""
	}
	return xml.Header + `<LocationConstraint xmlns="` + s3Namespace + `">` +
		s3api.EscapeXML(name) + `</LocationConstraint>`
}

// maxForwardedText limits a forwarded body that a handler reads into memory.
const maxForwardedText = 4 << 20

// TakeBody returns the body of a response that is a document. A forwarded response keeps it. For any other one the
// caller must replace the response, or return an error.
func (o *Objects) TakeBody() (string, error) {
	r := o.response
	switch {
	case r.body == nil:
		return r.text, nil
	case !o.event.Forwarded:
		defer r.drop()
		return readText(r.body, r.length)
	}
	text, err := io.ReadAll(io.LimitReader(r.body, maxForwardedText+1))
	if len(text) > maxForwardedText {
		err = fmt.Errorf("a response of more than %d bytes: %w", maxForwardedText, object.ErrBroken)
	}
	if r.length < 0 {
		r.Header = append(r.Header, object.Field{Name: "Content-Length", Value: strconv.Itoa(len(text))})
	}
	r.Respond(r.Status, string(text), r.Header...)
	return r.text, err
}

// furtherPages keeps further pages apart in the cache. Otherwise a client's hit would tell which ones a handler needed.
const furtherPages = "further"

// FurtherPage returns another page of the list of objects that the request has been answered with, for a handler that
// edits the list. The node's credentials or its cache supply it, so the prefix must be the request's own or a longer
// one.
func (o *Objects) FurtherPage(ctx context.Context, page object.List) (string, error) {
	isListed := o.response.Status == http.StatusOK && o.op.Kind == s3api.ListObjects
	if !isListed || !strings.HasPrefix(page.Prefix, o.op.List.Prefix) {
		return "", errNotAuthorised
	}
	q, err := o.query()
	if err != nil {
		return "", err
	}
	page.RestoreStatus = q.List.RestoreStatus
	q.List, q.Key.Variant = page, furtherPages
	control := o.CacheControl()
	if control != nil { // a refusal would tell that a further page is needed
		control.OnlyIfCached = false
	}
	o.unchecked.sharesContext = true
	found, err := o.fetchDocument(ctx, q, control)
	if err != nil {
		return "", err
	}
	defer drop(found)
	return readText(found.Body, found.Length)
}

func readText(body io.Reader, length int64) (string, error) {
	var text strings.Builder
	text.Grow(int(length))
	_, err := io.CopyN(&text, body, length)
	return text.String(), unexpected(err)
}
