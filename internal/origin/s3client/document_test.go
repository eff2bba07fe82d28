package s3client

import (
	"encoding/xml"
	"errors"
	"fmt"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

var anyList = &object.Query{Operation: object.ListObjectsV2}

func TestRewrite(t *testing.T) {
	const head = `<?xml version="1.0" encoding="UTF-8"?>` + "\n"
	deep := strings.Repeat("<a>", maxDepth) + strings.Repeat("</a>", maxDepth)
	cases := []struct{ name, text, want string }{ // want of "" means refused
		{
			"a list", head + `<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">` +
				`<Name>acme</Name><Prefix></Prefix><Marker/></ListBucketResult>`,
			head + `<ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">` +
				`<Name>a&amp;b</Name><Prefix></Prefix><Marker/></ListBucketResult>`,
		},
		{
			"names of other things",
			`<ListBucketResult><Name>acme</Name><Contents><Key>k</Key><Name>n</Name></Contents></ListBucketResult>`,
			`<ListBucketResult><Name>a&amp;b</Name><Contents><Key>k</Key><Name>n</Name></Contents></ListBucketResult>`,
		},
		{"no name", "<ListBucketResult></ListBucketResult>\n", "<ListBucketResult></ListBucketResult>\n"},
		{"an empty root", "<ListBucketResult />", "<ListBucketResult />"},
		{
			"references that XML does not know",
			"<ListBucketResult><Name>x</Name><Contents><Key>&#x1;&amp;</Key></Contents></ListBucketResult>",
			"<ListBucketResult><Name>a&amp;b</Name><Contents><Key>&#x1;&amp;</Key></Contents></ListBucketResult>",
		},
		{
			"comments and quotes", `<!-- <Name> --><ListBucketResult a='>' b="'"><Name >x</Name ></ListBucketResult><!-- -->`,
			`<!-- <Name> --><ListBucketResult a='>' b="'"><Name >a&amp;b</Name ></ListBucketResult><!-- -->`,
		},
		{
			"a tag over lines", "<ListBucketResult\n a='b'\n><Name\n>x</Name\n></ListBucketResult>",
			"<ListBucketResult\n a='b'\n><Name\n>a&amp;b</Name\n></ListBucketResult>",
		},

		{"nothing", "", ""},
		{"text", "hello", ""},
		{"another root", "<Error><Code>x</Code></Error>", ""},
		{"HTML", "<!DOCTYPE html><html></html>", ""},
		{"a DOCTYPE", `<!DOCTYPE l [<!ENTITY a "b">]><ListBucketResult>&a;</ListBucketResult>`, ""},
		{"CDATA", "<ListBucketResult><Name><![CDATA[</Name>]]></Name></ListBucketResult>", ""},
		{"cut short", "<ListBucketResult><Name>acme</Name>", ""},
		{"cut within a tag", "<ListBucketResult><Name", ""},
		{"cut within a value", `<ListBucketResult a="`, ""},
		{"wrongly nested", "<ListBucketResult><Name>acme</ListBucketResult></Name>", ""},
		{"ended twice", "<ListBucketResult></ListBucketResult></ListBucketResult>", ""},
		{"a second root", "<ListBucketResult></ListBucketResult><ListBucketResult></ListBucketResult>", ""},
		{"text behind", "<ListBucketResult></ListBucketResult>HTTP/1.1 200 OK", ""},
		{"too deep", "<ListBucketResult>" + deep + "</ListBucketResult>", ""},
		{"not UTF-8", "<ListBucketResult>\xff</ListBucketResult>", ""},
		{"an odd name", "<ListBucketResult><a&b></a&b></ListBucketResult>", ""},
		{"an endless comment", "<ListBucketResult><!-- ", ""},
	}
	for _, c := range cases {
		got, err := rewrite([]byte(c.text), anyList, &object.View{Name: "a&b"})
		switch {
		case c.want == "" && !errors.Is(err, errDocument):
			t.Errorf("%s: %s, %v", c.name, got, err)
		case c.want != "" && (err != nil || string(got) != c.want):
			t.Errorf("%s: %s, %v; want %s", c.name, got, err, c.want)
		}
	}
}

// Names outside of the prefix must not reach the reader, who is only authorised for the prefix.
func TestListsOutsideOfThePrefixAreRefused(t *testing.T) {
	for _, c := range []struct {
		prefix  string
		encoded bool
		key     string
		good    bool
	}{
		{"", false, "anything &#x1;", true},
		{"users/7/", false, "users/7/a", true},
		{"users/7/", false, "users/7/", true},
		{"users/7/", false, "users/8/a", false},
		{"users/7/", false, "users/7", false},
		{"users/7/", true, "users%2F7%2Fa", true},
		{"users/7/", true, "users%2F8%2Fa", false},
		{"users/7/", false, "users%2F7%2Fa", false},
		{"a b", true, "a+b", true},
		{"a b", true, "a%20b", true},
		{"a+b", true, "a+b", true},
		{"a+b", true, "a%2Bb", true},
		{"a+b", true, "a%20b", false},
		{"%", true, "%25", true},
		{"%", true, "%zz", true}, // from a server that does not encode
		{"names/", true, "names/100%", true},
		{"names/", true, "name/100%", false},
		{"a&<", false, "a&amp;&lt;b", true},
		{"a&", false, "a&unknown;", false},
		{"\u20ac\"", false, "&#8364;&#x22;", true},
		{"a\x01", false, "a\ufffd", true}, // XML cannot represent it
		{"a\x01", true, "a%02", false},
	} {
		for _, frame := range []string{"<Contents><Key>%s</Key></Contents>", "<CommonPrefixes><Prefix>%s</Prefix></CommonPrefixes>"} {
			text := "<ListBucketResult><Name>b</Name><Prefix>x</Prefix>" + fmt.Sprintf(frame, c.key) + "</ListBucketResult>"
			q := *anyList
			q.List = object.List{Prefix: c.prefix, URLEncoded: c.encoded}
			if _, err := rewrite([]byte(text), &q, &object.View{Name: "r"}); (err == nil) != c.good {
				t.Errorf("%q in a list of %q: %v", c.key, c.prefix, err)
			}
		}
	}
}

// Skipping the fields of listed objects changes neither the text nor the check of the prefix.
func TestSkippedEntriesGiveTheSameDocument(t *testing.T) {
	view, q := &object.View{Name: "ours", Prefix: "p/"}, *anyList
	q.List = object.List{Prefix: "p/a"}
	for _, frame := range []string{
		"<Contents><Key>%s</Key><ETag>e</ETag><Size>1</Size></Contents>",
		"<Contents><Size>1</Size><Key>%s</Key></Contents >",
		"<Contents>\n <Key>%s</Key>\n <Owner><DisplayName>Contents</DisplayName></Owner>\n</Contents>\n",
		"<Contents><Key>%s/Contents</Key><!-- <Contents> --></Contents>",
		"<CommonPrefixes><Prefix>%s/</Prefix></CommonPrefixes><Contents><Key>p/a</Key></Contents>",
	} {
		for middle, isGood := range map[string]bool{"p/a2": true, "p/b": false, "q/a": false} {
			text := fmt.Appendf(nil, "<ListBucketResult>"+frame+frame+frame+"<Name>b</Name></ListBucketResult>", "p/a1", middle, "p/a3")
			whole, _ := readDocument(text, &q, view, false)
			got, err := readDocument(text, &q, view, true)
			if (err == nil) != isGood {
				t.Fatalf("%s: got the error %v, want one: %t", text, err, !isGood)
			}
			if isGood && (string(got.Text) != string(whole.Text) || got.CompressedBytes != whole.CompressedBytes || got.Entries != nil) {
				t.Errorf("got %+v, want %+v without entries", got, whole)
			}
			if _, err := readDocument(text[:len(text)-40], &q, view, true); err == nil {
				t.Errorf("%s: a truncated list was accepted", text)
			}
		}
	}
}

// If encoding/xml accepts the input too, the output must be the same to it except for the bucket's name.
func FuzzRewrite(f *testing.F) {
	f.Add("<ListBucketResult><Name>x</Name><Contents><Key>&lt;</Key></Contents></ListBucketResult>")
	f.Add(`<?xml version="1.0"?><!-- a --><ListBucketResult xmlns="u" a='>'><Name/><Name>y</Name></ListBucketResult>`)
	f.Fuzz(func(t *testing.T, text string) {
		got, err := rewrite([]byte(text), anyList, &object.View{Name: "ours"})
		if err != nil {
			return
		}
		type list struct {
			XMLName  xml.Name
			Name     []string
			Contents []struct{ Key string }
			Rest     []struct {
				XMLName xml.Name
				Inner   string `xml:",innerxml"`
			} `xml:",any"`
		}
		var before, after list
		if xml.Unmarshal([]byte(text), &before) != nil {
			return
		}
		if err := xml.Unmarshal(got, &after); err != nil {
			t.Fatalf("%q became %q: %v", text, got, err)
		}
		for i, name := range after.Name {
			if name != "ours" && before.Name[i] != "" {
				t.Fatalf("%q became %q", text, got)
			}
		}
		before.Name, after.Name = nil, nil
		if fmt.Sprint(before) != fmt.Sprint(after) {
			t.Fatalf("%q became %q", text, got)
		}
	})
}

// Queries over the wire: requests have the form that S3 expects, and invalid answers are refused.
func TestQueries(t *testing.T) {
	s := script(t, 7, s3test.Meta{Tags: [][2]string{{"a", "b"}}}, nil)
	s.Put(pattern.Object{Bucket: "b", Key: "dir/sp ace+plus&", Size: 1}, s3test.Meta{})
	list := object.Query{Operation: object.ListObjectsV2, Key: object.Key{Bucket: "route"}, List: object.List{
		Prefix: "dir/sp ", Delimiter: "&", After: "a+b", Token: "", MaxKeys: 5, URLEncoded: true, FetchOwner: true, RestoreStatus: true,
	}}
	d, err := s.Query(within(t), list, Call{})
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"<Name>route</Name>", "<CommonPrefixes><Prefix>dir/sp+ace%2Bplus%26</Prefix></CommonPrefixes>",
		"<MaxKeys>5</MaxKeys>", "<StartAfter>a%2Bb</StartAfter>",
	} {
		if !strings.Contains(string(d.Text), want) {
			t.Errorf("no %s in %s", want, d.Text)
		}
	}
	received := s.Queries("b")[0]
	if received.Header.Get("X-Amz-Optional-Object-Attributes") != "RestoreStatus" ||
		!strings.Contains(received.Target, "fetch-owner=true") || received.Header.Get("Authorization") == "" {
		t.Errorf("asked for %s, %v", received.Target, received.Header)
	}
	for operation, want := range map[object.Operation]string{
		object.GetObjectTagging: "<Key>a</Key>", object.GetObjectAttributes: "<ObjectSize>7</ObjectSize>",
	} {
		d, err := s.Query(within(t), object.Query{
			Operation: operation, Key: s.key, Attributes: object.Attributes{Names: "ETag,ObjectSize", MaxParts: 3, PartsFrom: 2},
		}, Call{})
		if err != nil || !strings.Contains(string(d.Text), want) {
			t.Errorf("%d: %v, %+v", operation, err, d)
		}
	}
	v1 := list
	v1.Operation = object.ListObjects
	for name, stub := range map[string]s3test.Stub{
		"another document": {Text: "<Error><Code>InternalError</Code></Error>"},
		"a redirect":       s3test.Redirect(301, "http://elsewhere.test/"),
		"too large":        {Text: "<ListBucketResult>" + strings.Repeat(" ", object.MaxDocumentBytes) + "</ListBucketResult>"},
		"cut":              {End: &s3test.End{After: 50, How: s3test.Reset}},
		"chunked and cut":  {NoLength: true, End: &s3test.End{After: 50, How: s3test.Cut}},
		"no content":       {Status: 204},
	} {
		s.Script("b", "", stub)
		if d, err := s.Query(within(t), v1, Call{}); err == nil {
			t.Errorf("%s: %s", name, d.Text)
		}
	}
	if _, err := s.Query(within(t),
		object.Query{Operation: object.GetObjectTagging, Key: object.Key{Bucket: "route"}}, Call{}); asOriginError(err) == nil {
		t.Errorf("tags with an empty name: %v", err)
	}
}

// The keys of a bucket with a prefix have it in every part of S3's documents, and clients see none of it.
func TestNamesWithoutThePrefix(t *testing.T) {
	const list = `<ListBucketResult><Name>acme</Name><Prefix>%[1]sx</Prefix>` +
		`<Marker>%[1]s</Marker><StartAfter></StartAfter><NextMarker>%[1]sz</NextMarker>` +
		`<Contents><Key>%[1]sx&amp;%%25</Key><Owner><ID>a/</ID></Owner></Contents>` +
		`<CommonPrefixes><Prefix>%[1]sx/</Prefix></CommonPrefixes></ListBucketResult>`
	for _, c := range []struct {
		prefix, text string
		encoded      bool
		isShown      bool
	}{
		{"a/", "a/", false, true},
		{"a/", "a/", true, true},
		{"a/", "a%2F", true, true},
		{"a/", "a%2f", true, true},
		{"a/", "a%2F", false, false},
		{"a&ü b+c/", "a&amp;&#252; b+c/", false, true},
		{"a&ü b+c/", "a%26%C3%BC+b%2Bc%2F", true, true},
		{"a&ü b+c/", "a%26%C3%BC%20b%2Bc/", true, true},
		{"a/", "b/", false, false},
		{"a/", "b/", true, false},
		{"a/", "", false, false},
		{"a/", "a&unknown;/", false, false},
		{"a/", "&#x61;/", false, true},
	} {
		q := object.Query{Operation: object.ListObjects, List: object.List{URLEncoded: c.encoded}}
		got, err := rewrite(fmt.Appendf(nil, list, c.text), &q, &object.View{Name: "team", Prefix: c.prefix})
		want := strings.Replace(fmt.Sprintf(list, ""), "acme", "team", 1)
		if (err == nil) != c.isShown || c.isShown && string(got) != want {
			t.Errorf("%q with %q: %v %s", c.prefix, c.text, err, got)
		}
	}
	tags := `<Tagging><TagSet><Tag><Key>colour</Key><Value>a/</Value></Tag></TagSet></Tagging>`
	got, err := rewrite([]byte(tags), &object.Query{Operation: object.GetObjectTagging}, &object.View{Prefix: "a/"})
	if err != nil || string(got) != tags {
		t.Errorf("tags: %s %v", got, err)
	}
}

// rewrite returns the text of readDocument.
func rewrite(text []byte, q *object.Query, view *object.View) ([]byte, error) {
	d, err := readDocument(text, q, view, false)
	if err != nil {
		return nil, err
	}
	return d.Text, nil
}
