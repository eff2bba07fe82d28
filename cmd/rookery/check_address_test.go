package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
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

func TestCheckNamesEachRefusedBucketOfTheWildcard(t *testing.T) {
	for buckets, leftOut := range map[int]string{30: "", 203: "has probed the first 200 buckets, and has left out 3"} {
		others := storeWithDomain("s3.example.test")
		s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case strings.HasPrefix(r.Host, "b007."), strings.HasPrefix(r.Host, "b029."):
				http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			case r.URL.Path == "/" && !strings.HasSuffix(r.Host, ".s3.example.test"):
				fmt.Fprint(w, "<ListAllMyBucketsResult><Buckets>")
				for i := range buckets {
					fmt.Fprintf(w, "<Bucket><Name>b%03d</Name></Bucket>", i)
				}
				fmt.Fprint(w, "</Buckets></ListAllMyBucketsResult>")
			default:
				others(w, r)
			}
		}))
		text := strings.NewReplacer("name: bkt", `name: "*"`, "bucket: bkt, ", "", "anonymous: true", "access_key: a, secret_key: b").
			Replace(fmt.Sprintf(signedForS3, t.TempDir(), s3.URL, "auto"))
		r := rookery(t, nil, "check", "--connect", "--config", writeConfig(t, text))
		s3.Close()
		named := regexp.MustCompile(`bucket (b\d+), auth.s3`).FindAllString(r.stderr, -1)
		if want := []string{"bucket b007, auth.s3", "bucket b029, auth.s3"}; r.code != exitDone || !slices.Equal(named, want) {
			t.Errorf("%d buckets: got %+v, want %q", buckets, r, want)
		}
		if !strings.Contains(r.stderr, leftOut) || strings.Contains(r.stderr, "left out") != (leftOut != "") {
			t.Errorf("%d buckets: got %q, want %q", buckets, r.stderr, leftOut)
		}
	}
}
