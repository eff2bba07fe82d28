package serve

import (
	"context"
	"encoding/xml"
	"errors"
	"net/http"
	"strings"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/obs/audit"
	"rookery/internal/s3api"
)

// isIn reports whether a bucket is on the requested page of ListBuckets or on a later one.
func (b *Bucket) isIn(l *s3api.BucketList) bool {
	return b.Bucket != object.Every && b.Bucket > l.After && strings.HasPrefix(b.Bucket, l.Prefix) &&
		(l.Region == "" || l.Region == b.region())
}

// bucketPage is the text of a page.
type bucketPage struct {
	buckets strings.Builder
	names   int
	last    string
	more    bool // there are buckets on later pages
}

func (p *bucketPage) add(b *Bucket, most int) {
	if p.names == most {
		p.more = true
		return
	}
	p.names++
	p.last = b.Bucket
	p.buckets.WriteString("<Bucket><Name>" + s3api.EscapeXML(b.Bucket) + "</Name><CreationDate>" + created +
		"</CreationDate><BucketRegion>" + s3api.EscapeXML(b.region()) + "</BucketRegion></Bucket>")
}

// document returns the response to ListBuckets.
func (p *bucketPage) document(l *s3api.BucketList) string {
	text := `<ListAllMyBucketsResult xmlns="` + s3Namespace + `">` +
		`<Owner><ID>rookery</ID><DisplayName>rookery</DisplayName></Owner><Buckets>` +
		p.buckets.String() + "</Buckets>"
	for _, f := range [...]object.Field{
		{Name: "Prefix", Value: l.Prefix}, {Name: "ContinuationToken", Value: p.next()},
	} {
		if f.Value != "" {
			text += "<" + f.Name + ">" + s3api.EscapeXML(f.Value) + "</" + f.Name + ">"
		}
	}
	return text + "</ListAllMyBucketsResult>"
}

// next returns the token for the next page; "" for none.
func (p *bucketPage) next() string {
	if !p.more {
		return ""
	}
	return p.last
}

// created is the creation date of all buckets in ListBuckets. The real dates are not known, and
// clients require one.
const created = "1970-01-01T00:00:00.000Z"

// listBuckets answers ListBuckets with the buckets that the client may see.
func (o *Objects) listBuckets(ctx context.Context) error {
	routes := o.policy.routes
	list, err := s3api.ParseBucketList(o.target.Query)
	if o.request.Method != http.MethodGet {
		err = s3api.ErrGetOnly
	}
	o.response.Vary("Authorization")
	buckets, existErr := routes.existing(ctx)
	if len(buckets) == 0 && routes.every != nil {
		buckets = append(buckets, routes.every.template) // its guard decides which clients get an empty list
	}
	buckets, refusal := o.access.visible(ctx, buckets)
	switch {
	case refusal != nil:
		return refusal
	case o.policy.isForVirtualHost(&list, o.target.Host, buckets):
		return errNoVirtualHost
	case errors.Join(err, existErr) != nil:
		return errors.Join(err, existErr)
	case list.HasResource:
		return s3api.ErrNotImplemented
	}
	var page bucketPage
	for _, bucket := range buckets {
		if bucket.isIn(&list) {
			page.add(bucket, list.Most)
		}
	}
	o.sendOwn(xml.Header + page.document(&list))
	return nil
}

// visible returns those of the buckets whose guards allow the client to see them. It refuses a client that may see
// none.
func (a *Access) visible(ctx context.Context, buckets []*Bucket) (allowed []*Bucket, err error) {
	denied := &auth.Denied{Reason: auth.NoCredentials}
	for _, bucket := range buckets {
		request := a.request.ForGuard(bucket, s3api.Right{Action: auth.Buckets})
		who, refused := bucket.Guard.Authorize(ctx, &request)
		a.keepPrivateFor(bucket, &request, who)
		if refused != nil {
			denied = moreSpecific(denied, refused)
			continue
		}
		if !who.Anonymous() {
			a.event.Who = who
		}
		allowed = append(allowed, bucket)
	}
	if len(allowed) == 0 {
		return nil, a.deny(denied, audit.Entry{Path: a.event.Path, Action: auth.Buckets.String()})
	}
	return allowed, nil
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
