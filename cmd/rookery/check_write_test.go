package main

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"testing"

	"rookery/internal/testkit/s3test"
)

// policedS3 is a bucket that denies some rights, and keeps a list of everything in it.
type policedS3 struct {
	server    string // its Server header
	denied    []string
	versioned bool
	suspended bool // as at MinIO, a DELETE then replaces the object by a marker that it does not name
	// trailers is the status for an upload with a trailer. With 0 the store decodes it, and with 200 it does not.
	trailers int

	mu      sync.Mutex
	made    int
	things  []string // objects, versions, delete markers and uploads, by their ids
	outside []string // requests for keys outside of the prefix
}

func (s *policedS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.Header().Set("Server", s.server)
	body, _ := io.ReadAll(r.Body)
	hasTrailer := r.Header.Get("X-Amz-Trailer") != ""
	if hasTrailer && s.trailers == 0 {
		body, _ = io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(body)))
	}
	q, sum := r.URL.Query(), md5.Sum(body)
	operation := r.Method
	for _, name := range []string{"acl", "versioning", "uploads", "uploadId", "versionId"} {
		if q.Has(name) {
			operation += " " + name
		}
	}
	if r.URL.Path != "/there" && !strings.HasPrefix(r.URL.Path, "/there/app/") {
		s.outside = append(s.outside, r.URL.Path)
	}
	switch {
	case slices.Contains(s.denied, operation):
		s3test.Refusing(http.StatusForbidden, "AccessDenied", "Access Denied")(w, r)
	case hasTrailer && s.trailers > http.StatusOK:
		s3test.Refusing(s.trailers, "Refused", "")(w, r)
	case operation == "PUT" && r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]):
		s3test.Refusing(http.StatusBadRequest, "BadDigest", "")(w, r)
	case s.versioned && (operation == "PUT" || operation == "DELETE"):
		w.Header().Set("X-Amz-Version-Id", s.add())
	case s.suspended && (operation == "PUT" || operation == "DELETE"):
		s.things = []string{"null"}
	case s.suspended && operation == "GET versioning":
		fmt.Fprint(w, "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>")
	case operation == "PUT":
		s.things = append(s.things, "") // a DELETE without an id removes it
	case operation == "POST uploads":
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", s.add())
	case r.Method == http.MethodDelete:
		s.things = slices.DeleteFunc(s.things, func(id string) bool { return id == q.Get("versionId")+q.Get("uploadId") })
	}
}

func (s *policedS3) add() (id string) {
	s.made++
	id = fmt.Sprint("id+", s.made)
	s.things = append(s.things, id)
	return id
}

const writable = `
node: {name: rook-0, data_dir: %[1]q}
cache: {ttl: 1h}
buckets:
  - {name: read, s3: {bucket: there, endpoint: %[2]q, access_key: a, secret_key: b}, auth: {enabled: false}}
  - name: a
    writes: %[3]t
    s3: {bucket: there, prefix: app/, endpoint: %[2]q, access_key: a, secret_key: b}
    auth: {enabled: true, sigv4: {keys: [{access_key: client, secret_key: a-secret-of-the-client, actions: [%[4]s]}]}}
`

func TestCheckTriesWrites(t *testing.T) {
	for _, c := range []struct {
		server     string
		denied     []string
		versioned  bool
		suspended  bool
		code, left int
		want       []string
	}{
		{},
		{versioned: true},
		{suspended: true},
		{server: "MinIO", denied: []string{"GET acl"}},
		{denied: []string{"GET versioning"}, suspended: true, want: []string{"s3:GetBucketVersioning"}},
		{denied: []string{"PUT"}, versioned: true, code: exitFailed, want: []string{"failed: S3 denies PutObject", "s3:PutObject\n"}},
		{denied: []string{"DELETE"}, code: exitFailed, want: []string{"failed: S3 denies DeleteObject", "s3:DeleteObject\n"}},
		{denied: []string{"DELETE", "PUT"}, code: exitFailed, want: []string{"s3:DeleteObject\n", "s3:PutObject\n"}},
		{denied: []string{"DELETE uploadId"}, want: []string{"warning: S3 denies AbortMultipartUpload", "s3:AbortMultipartUpload\n"}},
		{
			denied: []string{"GET acl", "GET versioning", "GET uploads", "GET uploadId"},
			want:   []string{"s3:GetObjectAcl", "s3:GetBucketVersioning", "s3:ListBucketMultipartUploads", "s3:ListMultipartUploadParts"},
		},
		{
			denied: []string{"DELETE versionId"}, versioned: true, left: 4,
			want: []string{"s3:DeleteObjectVersion", `left a version with the id "id+2" of rookery-write-check-`, `"id+1"`, `"id+3"`, `"id+4"`},
		},
	} {
		s3 := &policedS3{server: c.server, denied: c.denied, versioned: c.versioned, suspended: c.suspended}
		server := httptest.NewServer(s3)
		r := rookery(t, nil, "check", "--connect", "--write", "--config",
			writeConfig(t, fmt.Sprintf(writable, t.TempDir(), server.URL, true, "write")))
		server.Close()
		if r.code != c.code || strings.Contains(r.stdout, "bucket a, writes: ok\n") != (c.code == exitDone) ||
			strings.Contains(r.stderr, "bucket a, writes") != (c.want != nil) ||
			slices.ContainsFunc(c.want, func(want string) bool { return !strings.Contains(r.stderr, want) }) {
			t.Errorf("got %+v, want %+v", r, c)
		}
		if len(s3.things) != c.left || len(s3.outside) > 0 {
			t.Errorf("%v: got %q left and %q outside of the prefix, want %d and none", c.denied, s3.things, s3.outside, c.left)
		}
	}
}

func TestCheckWritesOnlyIfAsked(t *testing.T) {
	s3 := &policedS3{versioned: true}
	server := httptest.NewServer(s3)
	with := writeConfig(t, fmt.Sprintf(writable, t.TempDir(), server.URL, true, "write"))
	without := writeConfig(t, fmt.Sprintf(writable, t.TempDir(), server.URL, false, "read"))
	for _, c := range []struct {
		args []string
		code int
		want string
	}{
		{[]string{with, "--connect"}, exitDone, ""},
		{[]string{with, "--write"}, exitUsage, "--write needs --connect"},
		{[]string{without, "--connect", "--write"}, exitFailed, "writes: true"},
	} {
		if r := rookery(t, nil, append([]string{"check", "--config"}, c.args...)...); r.code != c.code || !strings.Contains(r.stderr, c.want) {
			t.Errorf("got %+v, want %+v", r, c)
		}
	}
	if server.Close(); s3.made > 0 {
		t.Errorf("got %d writes, want none", s3.made)
	}
}

func TestCheckTriesATrailer(t *testing.T) {
	for status, namesKey := range map[int]bool{0: false, 200: true, 400: true, 403: true, 429: false, 500: false, 501: true} {
		for _, omits := range []bool{false, true} {
			s3 := &policedS3{versioned: true, trailers: status}
			server := httptest.NewServer(s3)
			text := fmt.Sprintf(writable, t.TempDir(), server.URL, true, "write")
			text = strings.Replace(text, "prefix: app/", fmt.Sprint("prefix: app/, upload_trailers: ", !omits), 1)
			r := rookery(t, nil, "check", "--connect", "--write", "--config", writeConfig(t, text))
			server.Close()
			warns, advises := strings.Contains(r.stderr, "trailing checksum"), strings.Contains(r.stderr, "s3.upload_trailers: false")
			if r.code != exitDone || warns != (status != 0 && !omits) || advises != (namesKey && !omits) || len(s3.things) > 0 {
				t.Errorf("status %d, without trailers: %t: got %+v and %q left, want a warning only for a failed trailer", status, omits, r, s3.things)
			}
		}
	}
}
