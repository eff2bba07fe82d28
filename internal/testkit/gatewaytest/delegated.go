package gatewaytest

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit"
	"rookery/internal/testkit/sigtest"
)

// VerifyingS3 is S3 as far as it verifies signatures: Alice may do everything, Bob nothing, and nobody else is
// known. It also has the clock of its gateway.
type VerifyingS3 struct {
	keys *sigv4.Verifier
	ETag string // of every object
	// Header, Modified and VersionID are those of every object.
	Header    []object.Field
	Modified  time.Time
	VersionID string

	mu       sync.Mutex
	now      time.Time
	received []*object.Write
}

// StartDelegated adds the bucket "acme" and the bucket "*" to those of Start. S3 decides about the clients of
// both, who sign for the host s3.test. Either function may be nil.
func StartDelegated(
	t *testing.T, change func(*Options), changeRoute func(*serve.Route),
) (*Gateway, *VerifyingS3) {
	t.Helper()
	j := &VerifyingS3{ETag: `"1"`, now: Clock, Modified: Modified}
	j.Header = []object.Field{{Name: "Content-Type", Value: "text/plain"}}
	var err error
	j.keys, err = sigv4.New([]sigv4.Key{KeyOf(Alice, auth.Read, auth.Write), KeyOf(Bob, auth.Delete)}, j.clock)
	testkit.Must(t, err)
	f := Start(t, func(o *Options) {
		o.Writer, o.Now, o.Policy.Domain = j, j.clock, "s3.test"
		b := serve.Route{
			Bucket: "acme", Writes: true, Guard: auth.NewGuard(false, nil, nil),
			S3Access: &serve.S3Access{
				Hosts: []string{"s3.test"}, Remember: 10 * time.Second, Permit: j.Permit,
				Trusts304: func(string) bool { return true },
			},
		}
		if change != nil {
			change(o)
		}
		if changeRoute != nil {
			changeRoute(&b)
		}
		every := b
		every.Bucket = object.Every
		every.Buckets = func(context.Context) ([]string, error) { return []string{"acme", "other"}, nil }
		every.HasBucket = func(_ context.Context, name string) (bool, error) {
			return name == "acme" || name == "other", nil
		}
		o.Policy.Routes = append(o.Policy.Routes, b, every)
	})
	return f, j
}

// HoldInAcme gives the node objects of 1000 bytes in the bucket "acme", with the ETag that S3 starts with.
func (f *Gateway) HoldInAcme(names ...string) {
	for _, name := range names {
		f.Node.Hold(object.Key{Bucket: "acme", Name: name}, "1", 1000)
	}
}

// Presign returns the path and the query of a URL that is valid for a minute from S3's present time.
func (j *VerifyingS3) Presign(by sigtest.Signer, method, target string) string {
	by.At = j.clock()
	return by.PresignURL(method, "http://s3.test"+target, time.Minute).RequestURI()
}

func (j *VerifyingS3) clock() time.Time {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.now
}

// Advance moves the clock forward.
func (j *VerifyingS3) Advance(d time.Duration) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.now = j.now.Add(d)
}

// TakeRequests returns the requests since the last call.
func (j *VerifyingS3) TakeRequests() []*object.Write {
	j.mu.Lock()
	defer j.mu.Unlock()
	defer func() { j.received = nil }()
	return j.received
}

// HeaderOf returns the header of a request to S3.
func HeaderOf(w *object.Write) http.Header {
	h := http.Header{}
	for _, f := range w.Header {
		h.Add(f.Name, f.Value)
	}
	return h
}

// verify returns an error unless S3 would accept the request.
func (j *VerifyingS3) verify(w *object.Write) error {
	action := auth.Read
	if w.Method != http.MethodGet && w.Method != http.MethodHead {
		action = auth.Write
	}
	h := HeaderOf(w)
	if w.Length > 0 && h["Content-Length"] == nil {
		h.Set("Content-Length", strconv.FormatInt(w.Length, 10)) // as net/http sends it
	}
	_, err := j.keys.Identify(context.Background(), &auth.Request{
		Method: w.Method, Target: w.Signed.Path + "?" + w.Query, Host: w.Signed.Host, Header: h, Action: action,
	})
	if err != nil {
		return &object.OriginError{
			Status: http.StatusForbidden, Code: "AccessDenied",
			Message: "User: arn:aws:iam::1:user/x is not authorized",
			Details: "<Why>" + strings.Fields(err.Error())[1] + "</Why>",
		}
	}
	return nil
}

// Permit answers as RFC 9110 §13.2.2 says.
func (j *VerifyingS3) Permit(_ context.Context, w *object.Write) (*object.Permission, error) {
	j.mu.Lock()
	j.received = append(j.received, w)
	j.mu.Unlock()
	if err := j.verify(w); err != nil {
		return nil, err
	}
	h := HeaderOf(w)
	switch match, none := h.Get("If-Match"), h.Get("If-None-Match"); {
	case match != "" && match != j.ETag:
		return &object.Permission{Status: http.StatusPreconditionFailed}, nil
	case none == j.ETag:
		return &object.Permission{
			Status: http.StatusNotModified, ETag: j.ETag, LastModified: j.Modified, VersionID: j.VersionID,
		}, nil
	}
	shown := &object.Info{ETag: j.ETag, LastModified: j.Modified, Header: j.Header}
	return &object.Permission{Status: http.StatusOK, ETag: j.ETag, LastModified: j.Modified, Shown: shown}, nil
}

// Write implements upload.Writer.
func (j *VerifyingS3) Write(_ context.Context, w *object.Write) (*object.Written, error) {
	j.mu.Lock()
	j.received = append(j.received, w)
	j.mu.Unlock()
	if err := j.verify(w); err != nil {
		return nil, err
	}
	return &object.Written{Status: http.StatusOK, Document: []byte("<Buckets><Bucket>S3's own</Bucket></Buckets>")}, nil
}
