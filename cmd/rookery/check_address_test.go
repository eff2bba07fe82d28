package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

const signedForS3 = `
node: {name: rook-0, data_dir: %q}
server: {domain: s3.example.test}
buckets:
  - name: bkt
    s3: {bucket: bkt, endpoint: %q, anonymous: true}
    auth: {enabled: true, s3: {enabled: true, hosts: s3.example.test, addressing: %s}}
`

// storeWithDomain has empty buckets, and reads their names in front of a domain or else in the path.
func storeWithDomain(domain string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		bucket, inHost := strings.CutSuffix(r.Host, "."+domain)
		if !inHost {
			bucket = strings.Trim(r.URL.Path, "/")
		}
		if bucket == "" {
			fmt.Fprint(w, "<ListAllMyBucketsResult/>")
			return
		}
		fmt.Fprintf(w, "<ListBucketResult><Name>%s</Name><Prefix>%s</Prefix><IsTruncated>false</IsTruncated></ListBucketResult>",
			bucket, r.URL.Query().Get("prefix"))
	}
}

func TestCheckProbesTheHostsOfAuthS3(t *testing.T) {
	const ignored = "S3 does not read the bucket from the host name bkt.s3.example.test. " +
		"To do: have clients use path style (auth.s3.addressing"
	for _, c := range []struct {
		domain, addressing string
		code               int
		says               string
	}{
		{"s3.example.test", "auto", exitDone, ""},
		{"s3.example.test", "both", exitDone, ""},
		{"none", "path", exitDone, ""},
		{"none", "auto", exitDone, "warning: " + ignored},
		{"none", "both", exitFailed, "failed: " + ignored},
		{"example.test", "auto", exitFailed, "failed: S3 takes the host name s3.example.test for a bucket"},
		{"example.test", "path", exitFailed, "failed: S3 takes the host name s3.example.test for a bucket"},
	} {
		s3 := httptest.NewServer(storeWithDomain(c.domain))
		file := writeConfig(t, fmt.Sprintf(signedForS3, t.TempDir(), s3.URL, c.addressing))
		r := rookery(t, nil, "check", "--connect", "--config", file)
		s3.Close()
		if r.code != c.code || !strings.Contains(r.stderr, c.says) || strings.Contains(r.stderr, "bkt, auth.s3") != (c.says != "") {
			t.Errorf("got %+v, want %+v", r, c)
		}
	}
}
