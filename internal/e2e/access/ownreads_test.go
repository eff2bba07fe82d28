package access

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/stores"
)

// TestRealOwnReads reads objects with auth.s3, cold and cached, and compares each response with the store's.
func TestRealOwnReads(t *testing.T) {
	for _, program := range []string{stores.MinIO, stores.Versitygw, stores.SeaweedFS} {
		t.Run(path.Base(program), func(t *testing.T) {
			store := startStore(t, program, "bkt")
			all := startNodes(t, nodes.Options{
				Program: os.Getenv("ROOKERY_ACCESS"), Nodes: 2, Buckets: fmt.Sprintf(
					"  - {name: bkt, %s, auth: {enabled: true, s3: {enabled: true, hosts: %s, trust_304: %t}}}\n",
					s3Section(store, "bkt"), s3Name, program == stores.MinIO),
			})
			for _, object := range []string{"small", "large", "tagged", "parts"} {
				for _, read := range []string{"whole", "presigned", "range", "part"} {
					name := object + "-" + read
					storeOwnObject(t, store, name)
					hits := 0
					for turn := range 6 {
						hits += compareOwnRead(t, ownReadOf(name, read, turn), store, all[turn%2].Client)
					}
					if isTrusted := program == stores.MinIO; !isTrusted && (read == "range" || read == "part") {
						// Only a 2xx is a right here, and it brings the bytes. A remembered permission gives a hit.
						testkit.Until(t, name+" is a hit for an identical request", func() bool {
							return compareOwnRead(t, ownReadOf(name, read, 0), store, all[0].Client) == 1
						})
					} else if hits == 0 {
						t.Errorf("%s: got no hit", name)
					}
				}
			}
			restyleOwnObject(t, store, "small-whole")
			compareOwnRead(t, ownReadOf("small-whole", "whole", 6), store, all[0].Client)
		})
	}
}

// storeOwnObject uploads the kind of object with which the name begins.
func storeOwnObject(t *testing.T, store, name string) {
	body := func(size int64) string { return string(pattern.Object{Key: name, Size: size}.Bytes(0, size)) }
	first := asRoot("PUT", "/bkt/"+name)
	first.header = http.Header{"Content-Type": {"text/x-own"}, "X-Amz-Meta-Colour": {"blue"}, "Cache-Control": {"max-age=600"}}
	switch kind, _, _ := strings.Cut(name, "-"); kind {
	case "small":
		first.with(body(70_000)).must(t, store)
	case "large":
		first.with(body(3<<20)).must(t, store)
	case "tagged":
		first.header.Set("X-Amz-Tagging", "a=b")
		first.with(body(70_000)).must(t, store)
	default:
		first.method, first.query = "POST", "uploads="
		upload := "/bkt/" + name + "?uploadId=" + url.QueryEscape(elements(first.must(t, store).Text(), "UploadId")[0])
		var parts strings.Builder
		for i, size := range []int64{5 << 20, 1000} {
			etag := asRoot("PUT", fmt.Sprint(upload, "&partNumber=", i+1)).with(body(size)).must(t, store).Header.Get("ETag")
			fmt.Fprintf(&parts, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, etag)
		}
		asRoot("POST", upload).with("<CompleteMultipartUpload>"+parts.String()+"</CompleteMultipartUpload>").must(t, store)
	}
}

// restyleOwnObject stores an object again with the same bytes and other metadata, until its date has changed.
func restyleOwnObject(t *testing.T, store, name string) {
	before := asRoot("GET", "/bkt/"+name).must(t, store)
	patiently.Until(t, "the object has another date", func() bool {
		again := asRoot("PUT", "/bkt/"+name).with(before.Text())
		again.header.Set("X-Amz-Meta-Colour", "red")
		again.must(t, store)
		return asRoot("HEAD", "/bkt/"+name).must(t, store).Header.Get("Last-Modified") != before.Header.Get("Last-Modified")
	})
}

func ownReadOf(name, read string, turn int) *request {
	r := asRoot("GET", "/bkt/"+name)
	r.host, r.presigned = s3Name, read == "presigned"
	r.header.Set("Referer", fmt.Sprint("https://example.test/", turn)) // no permission is remembered
	switch read {
	case "range":
		r.header.Set("Range", "bytes=5-66000")
	case "part":
		r.query = "partNumber=1"
		if strings.HasPrefix(name, "parts") && turn%3 == 2 {
			r.query = "partNumber=2"
		}
	}
	return r
}

// compareOwnRead returns 1 for a hit. A signed range and a part may lack the fields that depend on rights.
func compareOwnRead(t *testing.T, r *request, store, node string) int {
	want, got := r.must(t, store), r.send(node)
	gotFields, wantFields := objectFields(got.Header), objectFields(want.Header)
	delete(wantFields, "X-Amz-Tagging-A") // only SeaweedFS has it
	if r.header.Get("Range") != "" || r.query != "" {
		maps.DeleteFunc(wantFields, func(name, _ string) bool { return name == "X-Amz-Tagging-Count" && gotFields[name] == "" })
	}
	if got.Status != want.Status || got.Text() != want.Text() || !maps.Equal(gotFields, wantFields) {
		t.Errorf("%s, a %s:\ngot  %d, %d bytes, %v\nwant %d, %d bytes, %v", r, got.Header.Get("X-Cache"),
			got.Status, len(got.Text()), gotFields, want.Status, len(want.Text()), wantFields)
	}
	if got.Header.Get("X-Cache") == "HIT" {
		return 1
	}
	return 0
}
