package serve

import (
	"context"
	"encoding/xml"
	"net/http"
	"strconv"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

const s3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// describeBucket answers HeadBucket and GetBucketLocation from the configuration.
func (x *Exchange) describeBucket(ctx context.Context) error {
	switch exists, err := x.Bucket.Exists(ctx); {
	case err != nil:
		return err
	case !exists:
		return s3api.ErrNoSuchBucket
	case x.Op.Kind == s3api.GetLocation:
		x.sendOwn(x.Bucket.location())
	default:
		x.Respond(http.StatusOK, "", xmlType, object.Field{Name: "x-amz-bucket-region", Value: x.Bucket.region()})
	}
	return nil
}

// query returns the node's query for a document of S3.
func (x *Exchange) query() (q object.Query, err error) {
	op, r := &x.Op, &x.Request
	q.Key, q.List = x.Key(), op.List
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
func (x *Exchange) sendOwn(document string) {
	length := object.Field{Name: "Content-Length", Value: strconv.Itoa(len(document))}
	x.Respond(http.StatusOK, document, xmlType, length)
}

// sendDocument answers with a document from S3.
func (x *Exchange) sendDocument(found *object.Result) {
	x.setResult(found)
	x.Event.IsDocument = true
	x.Status, x.body, x.length = http.StatusOK, found.Body, found.Length
	var t fieldText
	fields := append(make([]object.Field, 0, len(found.Info.Header)+8), found.Info.Header...)
	fields = append(fields, xmlType, object.Field{Name: "x-amz-bucket-region", Value: x.Bucket.region()})
	t.number(found.Length)
	fields = append(fields, object.Field{Name: "Content-Length", Value: t.take()})
	if found.Outcome == object.Hit {
		t.number(max(0, int64(x.Event.Answered.Sub(found.Info.Validated).Seconds())))
		fields = append(fields, object.Field{Name: "Age", Value: t.take()})
	}
	t.cacheStatus(found, http.StatusOK)
	x.Header = appendCacheFields(fields, t.take(), found.Outcome)
}

// defaultRegion is the region whose name S3 leaves empty.
const defaultRegion = "us-east-1"

func (b *Bucket) region() string {
	if b.Region == "" {
		return defaultRegion
	}
	return b.Region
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
