package s3client

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

func TestEntriesOfLists(t *testing.T) {
	const encoded = "<EncodingType>url</EncodingType>"
	key := func(text string) string { return "<Contents><Key>" + text + "</Key></Contents>" }
	named := func(name string) []object.ListEntry { return []object.ListEntry{{Name: name, Size: -1}} }
	for name, c := range map[string]struct {
		prefix, elements string
		want             []object.ListEntry
	}{
		"all fields": {
			elements: `<Contents><ETag>&#34;a-2&quot;</ETag><Owner><Size>9</Size></Owner><Key>k</Key><Size>7</Size>
				<LastModified>2026-03-04T05:06:07.089Z</LastModified></Contents><Contents><Key>l</Key><Size>0</Size></Contents>`,
			want: []object.ListEntry{
				{Name: "k", ETag: `"a-2"`, Size: 7, LastModified: time.Date(2026, 3, 4, 5, 6, 7, 89e6, time.UTC)}, {Name: "l"},
			},
		},
		"malformed fields": {
			elements: "<Contents><Key>k</Key><ETag>&x;</ETag><Size>-7</Size><LastModified>now</LastModified></Contents>", want: named("k"),
		},
		"references":          {elements: key("a&amp;b&#x1;"), want: named("a&b\x01")},
		"URL encoding":        {elements: key("a+b%2B%2Fc%20%C3%A4") + encoded, want: named("a b+/c ä")},
		"encoding is ignored": {elements: key("a+b%2B"), want: named("a+b%2B")},
		"malformed keys": {
			elements: encoded + key("%zz") + key("&x;") + key("") + key(strings.Repeat("k", 1025)) + key("k"), want: named("k"),
		},
		"a view":               {prefix: "a b/", elements: encoded + key("a+b%2F") + key("a+b%2Fk"), want: named("k")},
		"only common prefixes": {elements: "<CommonPrefixes><Prefix>a/</Prefix></CommonPrefixes><Contents/>"},
	} {
		q := &object.Query{List: object.List{URLEncoded: true}}
		d, err := readDocument([]byte("<ListBucketResult>"+c.elements+"</ListBucketResult>"), q, &object.View{Prefix: c.prefix}, false)
		if err != nil {
			t.Errorf("%s: %v", name, err)
		} else if !slices.Equal(d.Entries, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, d.Entries, c.want)
		}
	}
}

// BenchmarkListEntries measures what the entries of 1,000 names add to the scan of a list.
func BenchmarkListEntries(b *testing.B) {
	text := []byte("<ListBucketResult><EncodingType>url</EncodingType>")
	for n := range 1000 {
		text = fmt.Appendf(text,
			"<Contents><Key>warehouse/events/day%%3D2026-01-01/part-%05d.parquet</Key><LastModified>2026-03-04T05:06:07.000Z"+
				"</LastModified><ETag>&quot;%032x&quot;</ETag><Size>123456789</Size><StorageClass>STANDARD</StorageClass></Contents>", n, n)
	}
	s, err := scan(append(text, "</ListBucketResult>"...), false)
	if err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		s.entries(new(object.View))
	}
}
