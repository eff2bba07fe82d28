package s3api

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"rookery/internal/object"
)

// parse parses "METHOD name?query".
func parse(line string) Operation {
	method, target, _ := strings.Cut(line, " ")
	name, query, _ := strings.Cut(target, "?")
	return Parse(&Request{Method: method, Name: name, Query: query, Tokens: []string{"token"}})
}

func (o *Operation) rights() string {
	return fmt.Sprintf("%v %q", append([]Action{o.Right.Action}, o.Also...), o.Right.Name)
}

func TestOperationsForS3(t *testing.T) {
	for _, c := range []struct {
		line    string
		kind    Kind
		rights  string
		changes bool
		query   string
	}{
		{"PUT k", ChangeObject, `[write] "k"`, true, ""},
		{"PUT k?x-id=PutObject&v=3&token=t&X-Amz-Signature=s&rk-key=k", ChangeObject, `[write] "k"`, true, ""},
		{"PUT k?Signature=&Expires&AWSAccessKeyId=", ChangeObject, `[write] "k"`, true, ""},
		{"PUT k?content-type=&Content-MD5=&AWSAccessKeyId=a", ChangeObject, `[write] "k"`, true, ""},
		{"DELETE k?rk-ip=&rk-key", ChangeObject, `[delete] "k"`, true, ""},
		{"PUT k?uploadId=a;b+c&partNumber=2", ChangeObject, `[write] "k"`, false, "partNumber=2&uploadId=a%3Bb%20c"},
		{"PUT k?tagging=;&versionId=a+b", ChangeObject, `[write] "k"`, true, "tagging=&versionId=a%2Bb"},
		{"POST k?%75ploads", ChangeObject, `[write] "k"`, false, "uploads="},
		{"POST k?uploadId=u", ChangeObject, `[write] "k"`, true, "uploadId=u"},
		{"DELETE k?versionId=", ChangeObject, `[delete] "k"`, true, "versionId="},
		{"DELETE k?uploadId=;", ChangeObject, `[write] "k"`, false, "uploadId=%3B"},
		{"DELETE k?tagging&new", ChangeObject, `[write] "k"`, true, "tagging="},
		{"GET k?uploadId=u&max-parts=2&prefix=a", ListParts, `[write] "k"`, false, "max-parts=2&uploadId=u"},
		{"GET ?uploads&prefix=a", ListUploads, `[write] ""`, false, "prefix=a&uploads="},
		{"GET ?versions&prefix=users/7/;", ListVersions, `[list] "users/7/;"`, false, "prefix=users%2F7%2F%3B&versions="},
		{"POST ?delete&new", DeleteObjects, `[delete] ""`, false, "delete="},
		{"POST ?a=b", PostObject, `[write] ""`, false, ""},
		{"PUT ?analytics&id=a", Other, `[write] ""`, false, "analytics=&id=a"},
		{"DELETE ?policy=;", Other, `[write] ""`, false, "policy="},
		{"POST k?select&select-type=2&new", Other, `[write read] "k"`, false, "select=&select-type=2"},

		// A store that does not know these does what the plain method says.
		{"DELETE k?retention", Other, `[write delete] "k"`, true, "retention="},
		{"DELETE k?annotation&annotationName=a", Other, `[write delete] "k"`, true, "annotation=&annotationName=a"},
		{"DELETE k?new&token=t", Other, `[write delete] "k"`, true, "new="},
		{"PUT k?append&position=5", Other, `[write] "k"`, true, "append=&position=5"},
		{"PUT k?restore", Other, `[write] "k"`, true, "restore="},
		{"GET k?acl", Other, `[read] "k"`, false, "acl="},
		{"GET ?policy&prefix=users/7/", Other, `[list] ""`, false, "policy=&prefix=users%2F7%2F"},
		{"DELETE ?acl", Refused, `[write] ""`, false, "acl="},
		{"DELETE ?analytics&id=a", Refused, `[write] ""`, false, "analytics=&id=a"},
		{"DELETE ?new", Refused, `[write] ""`, false, "new="},
		{"PUT ?location", Refused, `[write] ""`, false, "location="},
		{"PUT k?renameObject", Refused, `[write] "k"`, false, "renameObject="},
		{"POST k?delete", Refused, `[write] "k"`, false, "delete="},
		{"GET k?versions", Refused, `[write] "k"`, false, "versions="},
		{"GET k?uploads", Refused, `[write] "k"`, false, "uploads="},
		{"PUT ?a=b", CreateBucket, `[write] ""`, false, ""},
		{"DELETE ?a=b", DeleteBucket, `[delete] ""`, false, ""},
	} {
		o := parse(c.line)
		if o.Err != nil || o.Kind != c.kind || o.rights() != c.rights || o.Changes != c.changes || o.Query != c.query {
			t.Errorf("%s: kind %d, rights %s, changes %t, query %q, %v; want %+v", c.line, o.Kind, o.rights(), o.Changes, o.Query, o.Err, c)
		}
	}
}

func TestFaults(t *testing.T) {
	for line, want := range map[string]string{
		"PUT k?uploadId=%zz&partNumber=1":            "InvalidURI",
		"PUT k?%zz":                                  "InvalidURI",
		"DELETE k?tagging=%":                         "InvalidURI",
		"GET k?uploadId=%zz":                         "InvalidURI",
		"GET ?versions&prefix=%zz":                   "InvalidURI",
		"GET ?versions&prefix=%ff":                   "InvalidURI",
		"GET ?unknown=%zz":                           "InvalidURI",
		"GET k?uploadId":                             "InvalidArgument",
		"DELETE k?uploadId=":                         "InvalidArgument",
		"POST k?uploadId=":                           "InvalidArgument",
		"PUT k?uploadId=u":                           "InvalidArgument",
		"PUT k?partNumber=1":                         "InvalidArgument",
		"PUT k?partNumber=1&uploadId=":               "InvalidArgument",
		"PUT k?partNumber=0&uploadId=u":              "InvalidArgument",
		"PUT k?partNumber=1&partNumber=2&uploadId=u": "InvalidArgument",
		"DELETE k?versionId=a&versionId=b":           "InvalidArgument",
		"GET ?uploads&prefix=a&prefix=":              "InvalidArgument",
		"GET ?prefix=a&prefix=":                      "InvalidArgument",
		"PUT k?x-amz-meta-a=b%0D%0Ac:d":              "InvalidArgument",
		"PUT k?x-amz-meta-a%3Ab=c":                   "InvalidArgument",
		"PUT k?acl&tagging":                          "InvalidRequest",
		"PUT k?uploadId=a&uploadId=b&partNumber=1":   "InvalidRequest",
		"HEAD k?tagging":                             "MethodNotAllowed",
		"HEAD ?location":                             "MethodNotAllowed",
		"GET " + strings.Repeat("k", 1025):           "KeyTooLongError",
		"PUT " + strings.Repeat("k", 1025):           "KeyTooLongError",
	} {
		if fault, ok := errors.AsType[*Error](parse(line).Err); !ok || fault.Code != want {
			t.Errorf("%.60s: %v, want %s", line, fault, want)
		}
	}
}

func TestQueriesOfReads(t *testing.T) {
	for _, c := range []struct {
		query, version string
		want           error
	}{
		{"", "", nil},
		{"&&", "", nil},
		{"versionId=null", "null", nil},
		{"a=b&versionId=x%2By", "x+y", nil},
		{"versionId=x+y", "x+y", nil},
		{"versionid=x", "", nil}, // names are case-sensitive
		{"x-id=GetObject", "", nil},
		{"X-Amz-Signature=abc&X-Amz-Date=1", "", nil},
		{"unknown=%zz", "", nil},
		{"%zz=1&a;b&50%", "", nil},
		{"versionId=", "", errInvalidVersionID},
		{"versionId", "", errInvalidVersionID},
		{"versionId=%zz", "", errInvalidVersionID},
		{"versionId=a%0Ab", "", errInvalidVersionID},
		{"versionId=a%20b", "", errInvalidVersionID},
		{"versionId=%C3%A9", "", errInvalidVersionID},
		{"versionId=a&versionId=a", "", errInvalidVersionID},
		{"versionId=" + strings.Repeat("a", 1024), strings.Repeat("a", 1024), nil},
		{"versionId=" + strings.Repeat("a", 1025), "", errInvalidVersionID},
		{"acl", "", nil},
		{"%61cl=", "", nil},
		{"acl&policy", "", errTwoResources},
		{"versionId=&acl&policy", "", errTwoResources},
		{"partNumber=0&%zz", "", errInvalidPart},
		{"tagging&versionId=x", "x", nil},
		{"partNumber=0", "", errInvalidPart},
		{"partNumber=10001", "", errInvalidPart},
		{"partNumber=+1", "", errInvalidPart},
		{"partNumber=%2B1", "", errInvalidPart},
		{"partNumber=1&partNumber=1", "", errInvalidPart},
		{"partNumber", "", errInvalidPart},
		{"uploadId=x", "", nil},
		{"list-type=2", "", nil},
		{"response-content-type=a%0Ab", "", errInvalidOverride},
		{"response-content-type=%zz", "", errInvalidOverride},
	} {
		if o := parse("GET k?" + c.query); !errors.Is(o.Err, c.want) || o.Err == nil && o.Version != c.version {
			t.Errorf("%.60q: %q, %v, want %q, %v", c.query, o.Version, o.Err, c.version, c.want)
		}
	}
	o := parse("GET k?partNumber=17&a=b&response-expires=0&response-content-disposition=attachment%3B+filename%3D%22a%2Bb%22")
	want := []object.Field{{Name: "Expires", Value: "0"}, {Name: "Content-Disposition", Value: `attachment; filename="a+b"`}}
	if o.Err != nil || o.Part != 17 || !slices.Equal(o.Overrides, want) || !o.HasUnknown {
		t.Errorf("%+v", o)
	}
}

func TestSettingsOfPresignedURLs(t *testing.T) {
	o := parse("PUT k?X-Amz-Algorithm=a&X-Amz-Credential=c&X-Amz-Date=d&X-Amz-Expires=1&X-Amz-SignedHeaders=host&X-Amz-Signature=s" +
		"&X-Amz-Security-Token=t&X-Amz-Content-Sha256=UNSIGNED-PAYLOAD&x-amz-meta-Owner=ann+b&x-amz-tagging=a%3Db&x-amz-acl=private" +
		"&x-amz-checksum-crc32=AAAAAA%3D%3D&x-amz-checksum-sha1=2jmj7l5rSw0yVb%2FvlWAYkK%2FYBwk%3D&x-amz-sdk-checksum-algorithm=CRC32" +
		"&x-amz-checksum-crc32c=mnG7TA%3D%3D")
	want := []object.Field{
		{Name: "X-Amz-Meta-Owner", Value: "ann b"},
		{Name: "X-Amz-Tagging", Value: "a=b"},
		{Name: "X-Amz-Acl", Value: "private"},
		{Name: "X-Amz-Checksum-Crc32c", Value: "mnG7TA=="},
	}
	if o.Err != nil || o.Query != "" || !slices.Equal(o.Settings, want) {
		t.Errorf("query %q, settings %v, %v", o.Query, o.Settings, o.Err)
	}
}

func TestCopySources(t *testing.T) {
	isSpaced := func(bucket string) bool { return bucket == "aws" }
	for source, want := range map[string]object.Key{
		"b/k":                     {Bucket: "b", Name: "k"},
		"/b/a%20b+c":              {Bucket: "b", Name: "a b+c"},
		"aws/a+b%2Bc":             {Bucket: "aws", Name: "a b+c"},
		"%2Faws%2Fa+b":            {Bucket: "aws", Name: "a b"},
		"b/k?versionId=a%2Bb+c":   {Bucket: "b", Name: "k", Version: "a+b+c"},
		"b/k%3FversionId=a?acl=b": {Bucket: "b", Name: "k?versionId=a?acl=b"},
	} {
		if got, err := ParseCopySource([]string{source}, isSpaced); err != nil || got != want {
			t.Errorf("%s: %+v, %v, want %+v", source, got, err, want)
		}
	}
}

// FuzzParse checks that S3 gets the operation that the guard sees: net/url, which Go's signers and stores use, finds in
// the query for S3 exactly the parameters of that operation, and parsing that query gives the same operation again.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{
		"", "uploadId=;", "uploadId=u&partNumber=1", "versions&prefix=a/;", "tagging=%zz", "retention&token=t", "delete&new", "%75ploads=+",
		"policy&prefix=a", "x-amz-meta-a=b&X-Amz-Signature=s", "append&position=1", "list-type=2&max-keys=1", "versionId=a+b&=&&=x",
	} {
		for method := range 5 {
			f.Add(uint8(method), method%2 == 0, seed)
		}
	}
	f.Fuzz(func(t *testing.T, method uint8, isObject bool, query string) {
		r := Request{Method: []string{"GET", "HEAD", "PUT", "POST", "DELETE"}[method%5], Query: query, Tokens: []string{"token"}}
		if isObject {
			r.Name = "k"
		}
		o := Parse(&r)
		if _, isFault := errors.AsType[*Error](o.Err); o.Err != nil && !isFault {
			t.Fatalf("%+v: %v", r, o.Err)
		}
		if isWrite := method%5 >= 2; isWrite && (!o.Kind.IsForS3() || !o.Right.Action.Changes()) {
			t.Fatalf("%+v is a read: %+v", r, o)
		}
		if o.Err == nil && o.Kind.IsForS3() && o.Kind != Refused {
			checkQueryForS3(t, r, &o)
		}
	})
}

func checkQueryForS3(t *testing.T, r Request, o *Operation) {
	values, err := url.ParseQuery(o.Query)
	if err != nil || strings.ReplaceAll(values.Encode(), "+", "%20") != o.Query {
		t.Fatalf("%+v: net/url reads %q as %q, %v", r, o.Query, values.Encode(), err)
	}
	for name, all := range values {
		if len(all) != 1 || name == "token" || IsAmz(name) {
			t.Fatalf("%+v: S3 gets %s=%q", r, name, all)
		}
	}
	if o.Right.Action == List && o.Kind == ListVersions && values.Get("prefix") != o.Right.Name {
		t.Fatalf("%+v: S3 lists %q, and the guard sees %q", r, values.Get("prefix"), o.Right.Name)
	}
	r.Query = o.Query
	again := Parse(&r)
	if again.Err != nil || again.Kind != o.Kind || again.rights() != o.rights() || again.Changes != o.Changes || again.Query != o.Query {
		t.Fatalf("%+v: %+v, and before %+v", r, again, *o)
	}
}

func TestGetPartIsNotTakenForAnotherOperation(t *testing.T) {
	if o := parse("GET k?part=&partNumber=1&uploadId=u"); o.Err == nil {
		t.Errorf("GetPart: got the kind %d, want an error", o.Kind)
	}
	if o := parse("GET k?part=2"); o.Err != nil || o.Kind != GetObject {
		t.Errorf("a link's own parameter: got the kind %d and %v, want GetObject", o.Kind, o.Err)
	}
}
