package s3sim

import (
	"cmp"
	"encoding/xml"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/testkit/s3test"
)

// listResult is the document of ListObjectsV2.
type listResult struct {
	XMLName        xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ ListBucketResult"`
	Name, Prefix   string
	KeyCount       int
	MaxKeys        int
	EncodingType   string `xml:",omitempty"`
	IsTruncated    bool
	Next           string `xml:"NextContinuationToken,omitempty"`
	Contents       []listedObject
	CommonPrefixes []listedPrefix
}

type listedObject struct {
	Key, LastModified, ETag string
	Size                    int64
}

type listedPrefix struct{ Prefix string }

// List returns the page that a query requests. A continuation token is the first key of its page.
func (s *Server) List(query url.Values) []byte {
	s.mu.Lock()
	objects := maps.Clone(s.objects)
	s.mu.Unlock()
	prefix, delimiter := query.Get("prefix"), query.Get("delimiter")
	page := listResult{Name: Bucket, MaxKeys: 1000, EncodingType: query.Get("encoding-type")}
	page.Prefix = page.encode(prefix)
	if most, err := strconv.Atoi(query.Get("max-keys")); err == nil {
		page.MaxKeys = min(page.MaxKeys, most)
	}
	keys := slices.Sorted(maps.Keys(objects))
	first, _ := slices.BinarySearch(keys, query.Get("continuation-token"))
	for _, key := range keys[first:] {
		rest, below := strings.CutPrefix(key, prefix)
		folder, _, nested := strings.Cut(rest, delimiter)
		nested = nested && delimiter != ""
		common := listedPrefix{page.encode(prefix + folder + delimiter)}
		switch {
		case !below, key <= query.Get("start-after"), nested && slices.Contains(page.CommonPrefixes, common):
		case page.KeyCount >= page.MaxKeys:
			page.IsTruncated, page.Next = true, cmp.Or(page.Next, key)
		case nested:
			page.CommonPrefixes = append(page.CommonPrefixes, common)
		default:
			page.Contents = append(page.Contents, listedObject{
				page.encode(key), s3test.LastModified.Format("2006-01-02T15:04:05.000Z"),
				s3test.ETag(objects[key]), objects[key].Size,
			})
		}
		page.KeyCount = len(page.Contents) + len(page.CommonPrefixes)
	}
	text, _ := xml.Marshal(page) // texts and numbers cannot fail
	return append([]byte(xml.Header), text...)
}

func (l *listResult) encode(name string) string {
	if l.EncodingType != "url" {
		return name
	}
	return strings.ReplaceAll(url.QueryEscape(name), "%2F", "/")
}
