package gateway

import (
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// isIn reports whether a bucket is on the requested page of ListBuckets or on a later one.
func (r *route) isIn(l *s3api.BucketList) bool {
	return r.Bucket != object.Every && r.Bucket > l.After && strings.HasPrefix(r.Bucket, l.Prefix) && (l.Region == "" || l.Region == r.region())
}

// bucketPage is the text of a page.
type bucketPage struct {
	buckets strings.Builder
	names   int
	last    string
	more    bool // there are buckets on later pages
}

func (p *bucketPage) add(b *route, most int) {
	if p.names == most {
		p.more = true
		return
	}
	p.names++
	p.last = b.Bucket
	p.buckets.WriteString("<Bucket><Name>" + escaped(b.Bucket) + "</Name><CreationDate>" + created +
		"</CreationDate><BucketRegion>" + escaped(b.region()) + "</BucketRegion></Bucket>")
}

// document returns the answer to ListBuckets.
func (p *bucketPage) document(l *s3api.BucketList) string {
	text := `<ListAllMyBucketsResult xmlns="` + s3Namespace + `"><Owner><ID>rookery</ID><DisplayName>rookery</DisplayName></Owner><Buckets>` +
		p.buckets.String() + "</Buckets>"
	for _, f := range [...]object.Field{{Name: "Prefix", Value: l.Prefix}, {Name: "ContinuationToken", Value: p.next()}} {
		if f.Value != "" {
			text += "<" + f.Name + ">" + escaped(f.Value) + "</" + f.Name + ">"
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
