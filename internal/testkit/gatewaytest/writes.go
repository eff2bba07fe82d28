package gatewaytest

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"

	"rookery/gateway"
	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
)

// TwoObjects is the body of a DeleteObjects for "a" and "b/c & d".
const TwoObjects = `<Delete><Object><Key>a</Key></Object><Object><Key>b/c &amp; d</Key></Object></Delete>`

// WriteConditions are the conditional headers of HTTP, AWS, Cloudflare R2, Google Cloud Storage, Alibaba OSS and
// Tencent COS.
var WriteConditions = []string{
	"If-Match", "If-None-Match", "If-Unmodified-Since", "If-Modified-Since",
	"X-Amz-If-Match-Size", "X-Amz-Copy-Source-If-Match",
	"Cf-Copy-Destination-If-None-Match", "Cf-Copy-Destination-If-Unmodified-Since", "X-Goog-If-Generation-Match",
	"X-Goog-If-Metageneration-Match", "X-Goog-Copy-Source-If-Generation-Match", "X-Goog-Copy-Source-Generation",
	"X-Goog-Content-Length-Range", "X-Oss-Forbid-Overwrite", "X-Cos-Forbid-Overwrite",
}

// RecordingS3 records the writes that would go to S3. Use its fields only while no request runs.
type RecordingS3 struct {
	Received []string       // a line for each write: method, name, query, body and changed names
	Header   []object.Field // of the last write
	Result   object.Written // returned by every write, with Err
	Err      error

	mu sync.Mutex
}

// Write implements upload.Writer.
func (w *RecordingS3) Write(_ context.Context, write *object.Write) (*object.Written, error) {
	body := ""
	if write.Body != nil {
		text, err := io.ReadAll(write.Body)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", object.ErrUpload, err)
		}
		body = string(text)
	}
	if write.Deletes != nil {
		for _, o := range write.Deletes.Objects {
			body += o.Key + ","
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.Received = append(w.Received,
		fmt.Sprintf("%s %s?%s %q changes %q", write.Method, write.Key.Name, write.Query, body, write.Changes))
	w.Header = write.Header
	answer := w.Result
	return &answer, w.Err
}

// WriteFunc is an S3 that responds to each write with 200, or with the error of the function.
type WriteFunc func(*object.Write) error

// Write implements upload.Writer.
func (f WriteFunc) Write(_ context.Context, w *object.Write) (*object.Written, error) {
	return &object.Written{Status: http.StatusOK}, f(w)
}

// ReadAll reads a whole upload.
func ReadAll(w *object.Write) error {
	if w.Body == nil {
		return nil
	}
	if _, err := io.Copy(io.Discard, w.Body); err != nil {
		return fmt.Errorf("%w: %w", object.ErrUpload, err)
	}
	return nil
}

// StartWritable adds the bucket "written" to those of Start. Writer may change it, and Reader may read it. Each
// function gets the route of that bucket, and returns the route of a further one.
func StartWritable(t *testing.T, more ...func(serve.Route) serve.Route) (*Gateway, *RecordingS3) {
	t.Helper()
	return StartWritableWith(t, func(o *Options) {
		written := o.Policy.Routes[len(o.Policy.Routes)-1]
		for _, another := range more {
			o.Policy.Routes = append(o.Policy.Routes, another(written))
		}
	})
}

// StartWritableWith is StartWritable with other options.
func StartWritableWith(t *testing.T, change func(*Options)) (*Gateway, *RecordingS3) {
	t.Helper()
	guard := GuardWithKeys(t, KeyOf(Writer, auth.Read, auth.Write, auth.Delete), KeyOf(Reader))
	w := &RecordingS3{Result: object.Written{Status: http.StatusOK, Header: []object.Field{
		{Name: "Etag", Value: `"new"`},
		{Name: "X-Amz-Id-2", Value: "S3's own"},
		{Name: "Last-Modified", Value: "today"},
	}}}
	return Start(t, func(o *Options) {
		o.Writer = w
		written := serve.Route{Bucket: "written", Writes: true, Guard: guard}
		o.Policy.Routes = append(o.Policy.Routes, written)
		change(o)
	}), w
}

// StartUploads returns a gateway whose bucket "written" sends the uploads of Writer to a function.
func StartUploads(
	t *testing.T, s3 WriteFunc, timeouts gateway.Timeouts, change func(*serve.Policy, *serve.Route),
) *Gateway {
	t.Helper()
	guard := GuardWithKeys(t, KeyOf(Writer, auth.Read, auth.Write, auth.Delete))
	return StartBehind(t, gateway.ServerOptions{Timeouts: timeouts, Uploads: true}, func(o *Options) {
		o.Writer, o.Timeouts = s3, timeouts
		written := serve.Route{Bucket: "written", Writes: true, Guard: guard}
		change(&o.Policy, &written)
		o.Policy.Routes = append(o.Policy.Routes, written)
	})
}

// StartWithRoles adds three buckets with RoleScheme to those of Start. The role "editor" may write to "drafts",
// and delete below tmp there. Only "owner" may read "secret". "watched" records all reads.
func StartWithRoles(t *testing.T, change func(*Options)) (*Gateway, *RecordingS3) {
	t.Helper()
	role := func(name string) auth.Condition {
		c, err := auth.NewClaim([]string{"role"}, "equals", name)
		testkit.Must(t, err)
		return c
	}
	editors := auth.Rights{
		Write: []auth.Condition{role("editor")},
		Delete: []auth.Condition{
			role("editor"),
			&auth.PathPattern{Segments: []auth.PathSegment{{Before: "tmp"}}, Below: true},
		},
	}
	guard := func(rules ...auth.Rule) *auth.Guard { return auth.NewGuard(false, []auth.Scheme{RoleScheme{}}, rules) }
	w := &RecordingS3{Result: object.Written{Status: http.StatusOK}}
	return Start(t, func(o *Options) {
		o.Writer = w
		o.Policy.Routes = append(o.Policy.Routes,
			serve.Route{Bucket: "drafts", Writes: true, Guard: guard().WithRights(editors)},
			serve.Route{Bucket: "watched", AuditReads: true, Guard: guard()},
			serve.Route{Bucket: "secret", Guard: guard(auth.Claims{role("owner")})})
		if change != nil {
			change(o)
		}
	}), w
}
