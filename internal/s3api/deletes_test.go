package s3api

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"io"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"rookery/internal/object"
)

func deleteOf(inner string) string { return "<Delete>" + inner + "</Delete>" }

func objectOf(key string) string { return "<Object><Key>" + key + "</Key></Object>" }

const everyElement = "\ufeff" + xml.Header + `<!-- c --><Delete xmlns="u">
  <Quiet>true</Quiet>
  <Object><Key> a&amp;<![CDATA[<b>]]><!-- c -->c </Key><VersionId>v</VersionId></Object>
  <Object><ETag>"e"</ETag><Size>1</Size><LastModifiedTime>t</LastModifiedTime><Key>d</Key><VersionId/></Object>
</Delete>
`

func TestReadDeletes(t *testing.T) {
	want := &object.Deletes{Quiet: "true", Objects: []object.Deleted{
		{Key: " a&<b>c ", VersionID: "v"}, {Key: "d", ETag: `"e"`, Size: "1", LastModifiedTime: "t"},
	}}
	if got, err := ReadDeletes(iotest.OneByteReader(strings.NewReader(everyElement))); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
	for _, body := range []string{
		"", "<Delete>", "<Other/>", "text<Delete/>", "<Delete/><Delete/>", "<Delete/>text", "<!DOCTYPE a><Delete/>",
		deleteOf("text"), deleteOf("<Object/>"), deleteOf(objectOf("")), deleteOf("<Key>a</Key>"), deleteOf(objectOf("a<b/>")),
		deleteOf(objectOf("a</Key><Key>b")), deleteOf("<Object><Key>a</Key><OnlyIf>x</OnlyIf></Object>"), deleteOf(objectOf("&unknown;")),
	} {
		if got, err := ReadDeletes(strings.NewReader(body)); !errors.Is(err, ErrMalformedXML) {
			t.Errorf("%s: %+v, %v", body, got, err)
		}
	}
	for cut := range len(everyElement) + 1 {
		body := io.MultiReader(strings.NewReader(everyElement[:cut]), iotest.ErrReader(io.ErrClosedPipe))
		if _, err := ReadDeletes(body); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("a body that fails after %d bytes: %v", cut, err)
		}
	}
}

// TestLimitsOfDeletes reads the largest accepted and the first refused body of each kind, and counts the memory.
func TestLimitsOfDeletes(t *testing.T) {
	one := objectOf("k")
	padded := func(size int) string { return deleteOf(one + strings.Repeat(" ", size-len(deleteOf(one)))) }
	comment := func(size int) string {
		return deleteOf(one + "<!--" + strings.Repeat("c", size-len("<!---->")) + "-->")
	}
	for _, c := range []struct{ name, accepted, refused string }{
		{"names", deleteOf(strings.Repeat(objectOf(strings.Repeat("&quot;", 1024)), 1000)), deleteOf(strings.Repeat(one, 1001))},
		{"a name", deleteOf(objectOf(strings.Repeat("k", 1024))), deleteOf(objectOf(strings.Repeat("k", 1025)))},
		{"bytes", padded(MaxDeletesBytes), padded(MaxDeletesBytes + 1)},
		{"a token", comment(maxXMLToken), comment(maxXMLToken + 1)},
		{"depth", deleteOf(one), "<Delete>" + strings.Repeat("<a>", 2_700_000)},
		{"attributes", `<Delete a="" b=""/>`, "<Delete " + strings.Repeat(`a="" `, 1_600_000) + "/>"},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, accepted := ReadDeletes(strings.NewReader(c.accepted))
		_, refused := ReadDeletes(strings.NewReader(c.refused))
		runtime.ReadMemStats(&after)
		if accepted != nil || !errors.Is(refused, ErrMalformedXML) {
			t.Errorf("%s: %v, and beyond the limit %v", c.name, accepted, refused)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 2*MaxDeletesBytes {
			t.Errorf("%s: %d bytes were allocated", c.name, allocated)
		}
	}
}

// FuzzReadDeletes compares the names with those that encoding/xml finds, as stores that are written in Go do.
func FuzzReadDeletes(f *testing.F) {
	for _, seed := range []string{
		everyElement[3:], deleteOf(objectOf("a") + objectOf("b")), deleteOf(objectOf("a</Key><Key>b")), "<Delete/>",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, body string) {
		got, err := ReadDeletes(strings.NewReader(body))
		if err != nil {
			return
		}
		var want struct {
			Objects []object.Deleted `xml:"Object"`
		}
		if err := xml.Unmarshal([]byte(body), &want); err != nil || !reflect.DeepEqual(got.Objects, want.Objects) {
			t.Fatalf("%q: %+v; encoding/xml finds %+v, %v", body, got.Objects, want.Objects, err)
		}
	})
}

// TestChecksums changes a body on its way. S3 cannot notice it, since it gets another body.
func TestChecksums(t *testing.T) {
	body := []byte("<Delete/>")
	sumOf := func(name string) []byte {
		sum := object.NewSum(strings.ToLower(name))
		_, _ = sum.Write(body)
		return sum.Sum(nil)
	}
	verify := func(w *object.Write, body []byte) error {
		sums := NewChecksums(w)
		_, _ = sums.Write(body)
		return sums.Verify()
	}
	for _, name := range []string{
		"Content-Md5", "X-Amz-Checksum-Crc32", "X-Amz-Checksum-Crc32c",
		"X-Amz-Checksum-Crc64nvme", "X-Amz-Checksum-Sha1", "X-Amz-Checksum-Sha256",
	} {
		value := base64.StdEncoding.EncodeToString(sumOf(name))
		inHeader := &object.Write{Header: []object.Field{{Name: name, Value: value}}}
		behind := &object.Write{Trailer: name, TrailerValue: func() string { return value }}
		signed := &object.Write{Hash: hex.EncodeToString(sumOf(signedSum))}
		for _, w := range []*object.Write{inHeader, behind, signed} {
			if verify(w, body) != nil || !errors.Is(verify(w, bytes.ToLower(body)), errBadDigest) {
				t.Errorf("%s: %+v", name, w)
			}
		}
	}
}
