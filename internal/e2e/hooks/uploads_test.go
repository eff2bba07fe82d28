package hooks

import (
	"encoding/base64"
	"fmt"
	"mime/multipart"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit/sigtest"
)

// upload returns a request with the uploader's signature.
func upload(method, name, body string, fields ...string) request {
	return request{method: method, target: "/photos/" + name, body: body, fields: fields, accessKey: "UPLOADER"}
}

// form returns a browser's upload, whose policy allows every name and type.
func form(key, filename, contentType string) request {
	now := time.Now().UTC()
	signer := sigtest.Signer{AccessKey: "UPLOADER", Secret: secret, Region: region, At: now}
	credential, stamp := signer.Credential(), signer.Date()
	policy := base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"expiration": %q, "conditions": [{"bucket": "photos"},
		["starts-with", "$key", ""], ["starts-with", "$Content-Type", ""], {"x-amz-algorithm": "AWS4-HMAC-SHA256"},
		{"x-amz-credential": %q}, {"x-amz-date": %q}]}`, now.Add(time.Hour).Format(time.RFC3339), credential, stamp))
	var body strings.Builder // which does not fail
	parts := multipart.NewWriter(&body)
	for _, field := range [][2]string{
		{"key", key},
		{"Content-Type", contentType},
		{"X-Amz-Algorithm", "AWS4-HMAC-SHA256"},
		{"X-Amz-Credential", credential},
		{"X-Amz-Date", stamp},
		{"Policy", policy},
		{"X-Amz-Signature", signer.SignText(policy)},
	} {
		_ = parts.WriteField(field[0], field[1])
	}
	file, _ := parts.CreateFormFile("file", filename)
	fmt.Fprint(file, "pixels")
	_ = parts.Close()
	return request{method: "POST", target: "/photos", body: body.String(), fields: []string{"Content-Type", parts.FormDataContentType()}}
}

type uploadCase struct {
	name string
	request
	status int
}

// checkUploads also checks that S3 gets exactly the uploads that are not refused.
func (w *world) checkUploads(cases []uploadCase) {
	w.T.Helper()
	for _, c := range cases {
		before := w.writes.Load()
		r := w.do(c.request)
		if arrived := w.writes.Load() > before; r.Status != c.status || arrived != (c.status < 300) {
			w.T.Errorf("%s: %d with %q, want %d; S3 got it: %t", c.name, r.Status, r.Text(), c.status, arrived)
		}
	}
}

const (
	kind      = "Content-Type"
	source    = "X-Amz-Copy-Source"
	directive = "X-Amz-Metadata-Directive"
)

func TestOnlyImagesAsUploads(t *testing.T) {
	w := start(t, recipe(t, "Restrict uploads"))
	w.put("acme-photos/old.png", "image/png", "pixels")
	w.put("acme-photos/page.png", "text/html", "page")
	w.checkUploads([]uploadCase{
		{"an image", upload("PUT", "a.png", "pixels", kind, "image/png"), 200},
		{"a type in capitals", upload("PUT", "a.jpg", "pixels", kind, "Image/JPEG; q=1"), 200},
		{"a page", upload("PUT", "a.png", "page", kind, "text/html"), 403},
		{"SVG", upload("PUT", "a.png", "page", kind, "image/svg+xml"), 403},
		{"no type", upload("PUT", "a.png", "page"), 403},
		{"a list of types", upload("PUT", "a.png", "page", kind, "image/png;a=b, text/html"), 403},
		{"two types", upload("PUT", "a.png", "page", kind, "image/png", kind, "text/html"), 403},
		{"another name", upload("PUT", "a.png.html", "pixels", kind, "image/png"), 403},

		{"the start of parts", upload("POST", "a.png?uploads", "", kind, "image/png"), 200},
		{"a part", upload("PUT", "a.png?partNumber=1&uploadId=7", "pixels"), 200},
		{"the end of parts", upload("POST", "a.png?uploadId=7", "<CompleteMultipartUpload/>", kind, "application/xml"), 200},
		{"a page in parts", upload("POST", "a.png?uploads", "", kind, "text/html"), 403},
		{"another name in parts", upload("POST", "a.html?uploads", "", kind, "image/png"), 403},

		{"a form", form("a.png", "b", "image/png"), 204},
		{"a form with the file's name", form("${filename}", "a.png", "image/png"), 204},
		{"a form with a page", form("a.png", "a.png", "text/html"), 403},
		{"a form with another name", form("${filename}", "a.html", "image/png"), 403},

		{"a copy", upload("PUT", "a.png", "", source, "/photos/old.png"), 200},
		{"a copy of a page", upload("PUT", "a.png", "", source, "/photos/page.png", kind, "image/png"), 403},
		{"a copy as a page", upload("PUT", "a.png", "", source, "/photos/old.png", directive, "REPLACE", kind, "text/html"), 403},
		{"a copy to another name", upload("PUT", "a.html", "", source, "/photos/old.png"), 403},
	})
	w.do(upload("GET", "old.png", "")).StatusIs(200).BodyIs("pixels")
	w.do(upload("DELETE", "a.html", "")).StatusIs(204)
}

// The manual's text below the recipe has this hook.
func TestALimitOnTheSizeOfUploads(t *testing.T) {
	const hook = `        - {when: "content_length > 5", deny: true}` + "\n"
	w := start(t, strings.Replace(recipe(t, "Restrict uploads"), "    auth:", hook+"    auth:", 1))
	w.put("acme-photos/old.png", "image/png", "pixels")
	w.checkUploads([]uploadCase{
		{"at the limit", upload("PUT", "a.png", "pixel", kind, "image/png"), 200},
		{"above it", upload("PUT", "a.png", "pixels", kind, "image/png"), 403},
		{"a form", form("a.png", "b", "image/png"), 403},
		{"a copy", upload("PUT", "a.png", "", source, "/photos/old.png"), 403},
		{"parts", upload("POST", "a.png?uploads", "", kind, "image/png"), 403},
	})
}
