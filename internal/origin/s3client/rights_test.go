package s3client

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/s3test"
)

func TestRightsOfWrites(t *testing.T) {
	for _, c := range []struct{ method, name, query, field, want string }{
		{"PUT", "k", "", "", "s3:PutObject"},
		{"PUT", "k", "", "X-Amz-Acl", "s3:PutObject and s3:PutObjectAcl"},
		{"PUT", "k", "", "X-Amz-Tagging-Directive", "s3:PutObject"},
		{"POST", "k", "uploads=", "X-Amz-Tagging", "s3:PutObject and s3:PutObjectTagging"},
		{"PUT", "k", "partNumber=1&uploadId=u", "", "s3:PutObject"},
		{"DELETE", "k", "uploadId=u", "", "s3:AbortMultipartUpload"},
		{"DELETE", "k", "versionId=v", "", "s3:DeleteObjectVersion"},
		{"GET", "k", "acl=&versionId=v", "", "s3:GetObjectVersionAcl"},
		{"PUT", "k", "retention=&versionId=v", "", "s3:PutObjectRetention"},
		{"GET", "", "prefix=a&uploads=", "", "s3:ListBucketMultipartUploads"},
		{"PUT", "", "policy=", "", ""},
		{"PUT", "k", "annotation=", "", ""},
	} {
		w := &object.Write{Method: c.method, Key: object.Key{Name: c.name}, Query: c.query, Header: []object.Field{{Name: c.field, Value: "v"}}}
		if got := RightsOf(w); got != c.want {
			t.Errorf("got %q, want %+v", got, c)
		}
	}
}

func TestDeniedRightsAreLoggedOnceAMinute(t *testing.T) {
	s3 := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		switch {
		case r.URL.Query().Has("delete"):
			_, _ = io.WriteString(w, "<DeleteResult><Error><Key>k</Key><Code>AccessDenied</Code></Error></DeleteResult>")
		case r.URL.Query().Has("tagging"):
			s3test.Refusing(http.StatusNotFound, "NoSuchKey", "")(w, r)
		default:
			s3test.Refusing(http.StatusForbidden, "AccessDenied", "Access Denied")(w, r)
		}
	}))
	defer s3.Close()
	var log bytes.Buffer
	var elapsed atomic.Int64
	start := time.Now()
	c := connect(t, s3.URL, func(o *Options) {
		o.Log = slog.New(slog.NewTextHandler(&log, nil))
		o.Now = func() time.Time { return start.Add(time.Duration(elapsed.Load())) }
	})
	for _, step := range []struct {
		at                              time.Duration
		method, name, query, body, want string
	}{
		{0, "PUT", "k", "", "text", "s3:PutObject,"},
		{59 * time.Second, "PUT", "other", "", "text", ""},
		{59 * time.Second, "POST", "", "delete=", "<Delete><Object><Key>k</Key></Object></Delete>", "s3:DeleteObject,"},
		{59 * time.Second, "DELETE", "k", "tagging=", "", ""},
		{time.Minute, "PUT", "k", "", "text", "s3:PutObject,"},
	} {
		log.Reset()
		elapsed.Store(int64(step.at))
		_, _ = c.Write(within(t), writeOf(t, step.method, step.name, step.query, step.body), Call{})
		if got := log.String(); !strings.Contains(got, step.want) || strings.Contains(got, "S3 denies") != (step.want != "") {
			t.Errorf("got the log %q, want %+v", got, step)
		}
	}
}
