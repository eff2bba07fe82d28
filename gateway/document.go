package gateway

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"rookery/internal/audit"
	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

const s3Namespace = "http://s3.amazonaws.com/doc/2006-03-01/"

// answerBucket answers operations other than reads of objects, from the configuration or with a
// document from S3.
func (c *Core) answerBucket(ctx context.Context, r *Request, b *route, w *wanted, a *Answer) error {
	switch {
	case w.Kind.IsForS3():
		return s3api.ErrNotImplemented
	case w.Kind == s3api.HeadBucket, w.Kind == s3api.GetLocation:
		return b.answerItself(ctx, w.Kind, a)
	}
	q, err := w.queryOf(r, b)
	if err != nil {
		return err
	}
	var wish *object.Wish
	if b.ClientCacheControl {
		wish = wishOf(r)
	}
	a.key = q.Key
	found, err := w.policy.reader.Query(ctx, q, wish)
	a.setAnswered(found)
	if err != nil {
		return err
	}
	a.sendDocument(found, b)
	return nil
}

// answerItself answers HeadBucket and GetBucketLocation from the configuration.
func (r *route) answerItself(ctx context.Context, kind s3api.Kind, a *Answer) error {
	switch exists, err := r.exists(ctx); {
	case err != nil:
		return err
	case !exists:
		return s3api.ErrNoSuchBucket
	case kind == s3api.GetLocation:
		a.sendOwn(r.location())
	default:
		a.Status = http.StatusOK
		a.Header = a.appendIDs([]object.Field{xmlType, {Name: "x-amz-bucket-region", Value: r.region()}})
	}
	return nil
}

// queryOf returns the node's query for a document of S3.
func (w *wanted) queryOf(r *Request, b *route) (q object.Query, err error) {
	q.Key, q.List = w.key(b), w.List
	switch {
	case w.Kind == s3api.GetTagging:
		q.Operation = object.GetObjectTagging
		return q, nil
	case w.Kind == s3api.GetAttributes:
		q.Operation = object.GetObjectAttributes
		q.Attributes, err = attributesOf(r)
		return q, err
	case w.ListV2:
		q.Operation = object.ListObjectsV2
	default:
		q.Operation = object.ListObjects
	}
	q.List.RestoreStatus, err = restoreStatus(r)
	return q, err
}

var xmlType = object.Field{Name: "Content-Type", Value: "application/xml"}

// sendOwn answers with a document that the gateway made.
func (a *Answer) sendOwn(document string) {
	a.Status, a.text, a.length = http.StatusOK, document, int64(len(document))
	a.Header = a.appendIDs([]object.Field{xmlType, {Name: "Content-Length", Value: strconv.Itoa(len(document))}})
}

// sendDocument answers with a document from S3.
func (a *Answer) sendDocument(found *object.Answer, b *route) {
	a.found, a.document, a.cached = found, true, true
	a.source, a.ownerSource, a.owner, a.outcome = found.Source, found.OwnerSource, found.Owner, found.Outcome
	a.Status, a.body, a.length = http.StatusOK, found.Body, found.Length
	var t fieldText
	fields := append(make([]object.Field, 0, len(found.Info.Header)+8), found.Info.Header...)
	fields = append(fields, xmlType, object.Field{Name: "x-amz-bucket-region", Value: b.region()})
	t.number(found.Length)
	fields = append(fields, object.Field{Name: "Content-Length", Value: t.take()})
	if found.Outcome == object.Hit {
		t.number(max(0, int64(a.answered.Sub(found.Info.Validated).Seconds())))
		fields = append(fields, object.Field{Name: "Age", Value: t.take()})
	}
	t.cacheStatus(found, http.StatusOK)
	a.Header = a.appendIDs(append(fields,
		object.Field{Name: "Cache-Status", Value: t.take()}, object.Field{Name: "X-Cache", Value: found.Outcome.String()}))
}

// defaultRegion is the region whose name S3 leaves empty.
const defaultRegion = "us-east-1"

func (r *route) region() string {
	if r.Region == "" {
		return defaultRegion
	}
	return r.Region
}

// location is the document for GetBucketLocation, in which us-east-1 has an empty name.
func (r *route) location() string {
	name := r.region()
	if name == defaultRegion {
		name = ""
	}
	return xml.Header + `<LocationConstraint xmlns="` + s3Namespace + `">` + escaped(name) + `</LocationConstraint>`
}

func escaped(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a strings.Builder does not fail
	return b.String()
}

// created is the creation date of all buckets in ListBuckets. The real dates are not known, and
// clients require one.
const created = "1970-01-01T00:00:00.000Z"

// answerService answers ListBuckets with the buckets whose guards allow the client to see them. A
// client that may see none is refused.
func (c *Core) answerService(ctx context.Context, p *policy, r *Request, query string, a *Answer) error {
	list, err := s3api.ParseBucketList(query)
	if r.Method != http.MethodGet {
		err = s3api.ErrGetOnly
	}
	var page bucketPage
	seen, denied := false, &auth.Denied{Reason: auth.NoCredentials}
	buckets, existErr := p.routes.existing(ctx)
	if len(buckets) == 0 && p.routes.every != nil {
		buckets = append(buckets, p.routes.every.route) // its guard decides who gets an empty list
	}
	for _, bucket := range buckets {
		asked := r.authRequest(bucket, auth.Buckets, "")
		who, refused := bucket.Guard.Authorize(ctx, &asked)
		a.notePermission(bucket, &asked, who)
		if refused != nil {
			denied = moreSpecific(denied, refused)
			continue
		}
		seen = true
		if bucket.isIn(&list) {
			page.add(bucket, list.Most)
		}
	}
	switch {
	case !seen:
		return c.deny(a, r, denied, audit.Entry{Path: a.resource, Action: auth.Buckets.String()})
	case errors.Join(err, existErr) != nil:
		return errors.Join(err, existErr)
	case list.HasResource:
		return s3api.ErrNotImplemented
	}
	a.sendOwn(xml.Header + page.document(&list))
	return nil
}

// moreSpecific returns the refusal that says more: one that names the refused identity, or else one
// that says what was wrong with the credentials.
func moreSpecific(denied *auth.Denied, refused error) *auth.Denied {
	other, ok := errors.AsType[*auth.Denied](refused)
	if !ok || other.Reason == auth.NoCredentials || denied.Who != nil {
		return denied
	}
	return other
}
