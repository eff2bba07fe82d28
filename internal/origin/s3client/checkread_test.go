package s3client

import (
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

// sampleResponses are S3's responses to reads, by the last segment of the key. Other objects can be read.
var sampleResponses = map[string]http.HandlerFunc{
	ProbeKey:       s3test.Refusing(403, "AccessDenied", ""),
	"closed":       s3test.Refusing(403, "AccessDenied", ""),
	"empty-closed": s3test.Refusing(403, "AccessDenied", ""),
	"kms":          s3test.Refusing(403, "AccessDenied", "not authorized to perform: kms:Decrypt"),
	"tiered":       s3test.Refusing(403, "InvalidObjectState", ""),
	"gone":         s3test.Refusing(404, "NoSuchKey", ""),
	"empty":        s3test.Refusing(416, "InvalidRange", ""),
	"capped":       spentCap.handler(),
	"sse-c":        s3test.Refusing(400, "InvalidRequest", ""),
}

// listingSamples is an S3 with the keys in each bucket except "bare". Each key is also its storage class. It
// denies HeadBucket, as AWS does for rights below a prefix, and sends the keys of reads of one byte to reads.
func listingSamples(keys string, reads chan<- string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		switch name := path.Base(r.URL.Path); {
		case r.Method == http.MethodHead:
			w.WriteHeader(http.StatusForbidden)
		case name == "/":
			fmt.Fprint(w, bucketPage("bare</Name></Bucket><Bucket><Name>full", ""))
		case r.URL.Query().Has("list-type"):
			fmt.Fprint(w, samplePage(name, r.URL.Query().Get("prefix"), keys))
		default:
			if name != ProbeKey && r.Header.Get("Range") == "bytes=0-0" {
				reads <- strings.SplitN(r.URL.Path, "/", 3)[2]
			}
			if respond := sampleResponses[name]; respond != nil {
				respond(w, r)
			}
		}
	}
}

func samplePage(bucket, prefix, keys string) string {
	var entries strings.Builder
	for key := range strings.FieldsSeq(keys) {
		size := 5
		if strings.HasPrefix(key, "empty") {
			size = 0
		}
		if bucket != "bare" && strings.HasPrefix(key, prefix) {
			fmt.Fprintf(&entries, "<Contents><Key>%s</Key><Size>%d</Size><StorageClass>%[1]s</StorageClass></Contents>", key, size)
		}
	}
	return fmt.Sprintf("<ListBucketResult><Name>%s</Name><Prefix>%s</Prefix><IsTruncated>false</IsTruncated>%s</ListBucketResult>",
		bucket, prefix, &entries)
}

func TestCheckReadsAListedObject(t *testing.T) {
	for name, c := range map[string]struct {
		keys, wantReads, want string
		change                func(*Options)
	}{
		"readable":            {"x y", "x", "ok", nil},
		"an escaped name":     {"x&amp;+%20", "x&+%20", "ok", nil},
		"a policy without /*": {"closed x", "closed", "s3:GetObject", nil},
		"a KMS key":           {"kms", "kms", "kms:Decrypt", nil},
		"no objects":          {"", "", "unreadable: S3 lists no object", nil},
		"unsuitable objects":  {"dir/ GLACIER DEEP_ARCHIVE empty GLACIER_IR", "GLACIER_IR", "ok", nil},
		"only an empty one":   {"empty", "empty", "ok", nil},
		"a closed empty one":  {"empty-closed", "empty-closed", "s3:GetObject", nil},
		"archived or deleted": {"tiered gone closed", "tiered gone closed", "s3:GetObject", nil},
		"many archived":       {"1/tiered 2/tiered 3/tiered 4/tiered", "1/tiered 2/tiered 3/tiered", "unreadable: S3 lists no object", nil},
		"one other error":     {"sse-c x", "sse-c x", "ok", nil},
		"only other errors":   {"sse-c", "sse-c", "InvalidRequest", nil},
		"a spent cap":         {"capped x", "capped", "cap: AccessDenied: raise", nil},
		"a prefix":            {"closed team/x", "team/x", "ok", func(o *Options) { o.Prefix = "team/" }},
		"anonymous":           {"closed", "closed", "s3.anonymous", anonymous},
		"every bucket":        {"closed", "closed", "s3:GetObject", func(o *Options) { o.Name, o.Bucket = object.Every, object.Every }},
		"a web server":        {"closed", "", "ok", webServer},
	} {
		t.Run(name, func(t *testing.T) {
			reads := make(chan string, 100)
			client := connect(t, serving(t, listingSamples(c.keys, reads)), c.change)
			client.Check(within(t))
			if len(reads) > 0 {
				t.Errorf("got a read of %s from a node's own check, want none", <-reads)
			}
			got := summary(client.CheckReads(within(t)))
			var keys []string
			for len(reads) > 0 {
				keys = append(keys, <-reads)
			}
			if !strings.Contains(got, c.want) || strings.Join(keys, " ") != c.wantReads {
				t.Errorf("got %q after reads of %q, want %q after %q", got, keys, c.want, c.wantReads)
			}
		})
	}
}

func TestCheckJudgesAFailedList(t *testing.T) {
	for want, list := range map[string]http.HandlerFunc{
		"endpoint: S3 answers a listing with NoSuchKey: remove the bucket's name": s3test.Refusing(404, "NoSuchKey", ""),

		"credentials: Unauthorized":                           revokedAtR2.handler(),
		"account: UserSuspended":                              s3test.Refusing(403, "UserSuspended", ""),
		"unreadable: S3 answers 403":                          s3test.Refusing(403, "AccessDenied", "NoSuchKey"),
		"unreadable: a listing gets NotImplemented":           s3test.Refusing(501, "NotImplemented", ""),
		"unreadable: S3's listing of the bucket is not valid": answering(200, "", "an object"),
	} {
		url := serving(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("list-type") {
				list(w, r)
			}
		})
		if got := summary(connect(t, url, nil).CheckReads(within(t))); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCheckFailsWithoutASession(t *testing.T) {
	const noSession = "credentials: S3 denies CreateSession: allow the credentials s3express:CreateSession"
	denied := s3test.Refusing(403, "AccessDenied", "Access Denied")
	granted := func(w http.ResponseWriter, _ *http.Request) { giveSession(w, "T", time.Hour) }
	for name, c := range map[string]struct {
		session http.HandlerFunc
		want    string
	}{
		"denied":                {denied, noSession},
		"denied without a code": {answering(403, "", ""), noSession},
		"with wrong keys":       {s3test.Refusing(403, "InvalidAccessKeyId", ""), "credentials: InvalidAccessKeyId"},
		"only the list denied":  {granted, "unreadable: S3 answers 403"},
	} {
		url := serving(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("session") {
				c.session(w, r)
				return
			}
			denied(w, r)
		})
		if got := summary(connect(t, url, directoryBucket).CheckReads(within(t))); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
