//go:build linux

package speed

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"strconv"
	"sync"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/s3test"
)

const listedBucket = "listed"

// eachLists returns contenders of which each client lists a folder of its own, so that no two share a request to S3.
// names is the length of each page.
func eachLists(names int) func(context.Context, []*server, int) ([]*contender, error) {
	return eachRepeats(1, func(n int) *target {
		t := newList(listedBucket, n, names)
		t.body = pageOf(t.object.Key, names)
		t.length = int64(len(t.body))
		return t
	})
}

// eachCachedLists returns contenders that list eight folders, whose pages a node need not compress.
func eachCachedLists(names int) func(context.Context, []*server, int) ([]*contender, error) {
	return eachRepeats(1, func(n int) *target {
		t := newList("cached", n%8, names)
		t.isDocument = true // a node changes the bucket's name
		return t
	})
}

// newList returns the request for a page, without the expected body.
func newList(bucket string, folder, names int) *target {
	prefix := fmt.Sprintf("events/day-%d/", folder)
	return &target{
		request: requestFor(fmt.Sprintf("/%s?list-type=2&max-keys=%d&prefix=%s", bucket, names, prefix), ""),
		status:  "200", object: pattern.Object{Key: prefix},
	}
}

// pageOf returns a full page of ListObjectsV2, with the elements and the escapes that AWS writes.
func pageOf(prefix string, names int) []byte {
	page := fmt.Appendf(nil, `<?xml version="1.0" encoding="UTF-8"?>`+"\n"+
		`<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Name>%s</Name><Prefix>%s</Prefix>`+
		"<KeyCount>%d</KeyCount><MaxKeys>%[3]d</MaxKeys><IsTruncated>false</IsTruncated>",
		listedBucket, prefix, names)
	for i := range names {
		sum := sha256.Sum256(fmt.Append(nil, prefix, i))
		page = fmt.Appendf(page, "<Contents><Key>%spart-%05d-%x.parquet</Key><LastModified>%s</LastModified>"+
			"<ETag>&quot;%x&quot;</ETag><ChecksumAlgorithm>CRC64NVME</ChecksumAlgorithm>"+
			"<ChecksumType>FULL_OBJECT</ChecksumType><Size>%d</Size><StorageClass>STANDARD</StorageClass></Contents>",
			prefix, i, sum[16:], s3test.LastModified.Format("2006-01-02T15:04:05.000Z"), sum[:16], 1<<20+i)
	}
	return append(page, "</ListBucketResult>"...)
}

// pages keeps the origin's pages, so that the origin is not the slowest part of a row. Safe for concurrent use.
type pages struct{ byQuery sync.Map }

func (p *pages) list(query url.Values) []byte {
	prefix, most := query.Get("prefix"), query.Get("max-keys")
	page, ok := p.byQuery.Load(most + " " + prefix)
	if !ok {
		names, _ := strconv.Atoi(most) // without it, the page is empty
		page, _ = p.byQuery.LoadOrStore(most+" "+prefix, pageOf(prefix, names))
	}
	return page.([]byte)
}
