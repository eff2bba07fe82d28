package upload

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"

	"rookery/internal/auth"
	"rookery/internal/auth/sigv4"
	"rookery/internal/object"
	"rookery/internal/s3api"
	"rookery/internal/serve"
)

// Writer sends requests that change buckets to S3. It must be safe for concurrent use.
type Writer interface {
	// Write returns when no later read through any node can return the former content, or with Pending set.
	// Errors are those of the package object, and errors from reading the body.
	Write(ctx context.Context, w *object.Write) (*object.Written, error)
}

// Sender sends the requests of all buckets to S3. It is safe for concurrent use.
type Sender struct {
	Writer Writer
	// SpoolDir is the folder for the forms that find no memory; "" is the system's temporary folder.
	SpoolDir string
	Log      *slog.Logger

	spooled atomic.Int64 // the bytes that are reserved in SpoolDir
}

// Middleware returns the middleware of a route; nil if it passes nothing on.
func (s *Sender) Middleware(r *serve.Route) serve.Middleware {
	if !r.Writes && r.Passthrough == serve.NoPassthrough {
		return nil
	}
	return func(next serve.Handler) serve.Handler { return &handler{s, next} }
}

// handler gives the requests that S3 must get to the sender, and all others to next.
type handler struct {
	sender *Sender
	next   serve.Handler
}

func (h *handler) Serve(ctx context.Context, x *serve.Exchange) error {
	if isSettingOfWriter(ctx, x) {
		return h.sender.serveSetting(ctx, x)
	}
	if method := x.Request.Method; !serve.IsWrite(method) && !x.Bucket.Forwards(method, x.Op.Kind) {
		return h.next.Serve(ctx, x)
	}
	return h.sender.serve(ctx, x)
}

// serve answers a write, or a read that the bucket passes on.
func (s *Sender) serve(ctx context.Context, x *serve.Exchange) error {
	// Without Passthrough only writers see uploads, as the operation's own right says. With it, readers do too.
	if !serve.IsWrite(x.Request.Method) && x.Bucket.Passthrough != serve.NoPassthrough && !isOfUploader(ctx, x) {
		x.Op.Right = ReadRight(&x.Op)
	}
	x.CORS.AddFields(ctx, x, false)
	x.LiftTimeLimit()
	if x.Op.Kind == s3api.PostObject && hasForm(&x.Request) {
		return s.serveForm(ctx, x)
	}
	return s.serveWrite(ctx, x)
}

// isOfUploader reports whether a GET is for uploads in progress, and its client may upload. It records no refusal,
// since the client may have the right to read instead.
func isOfUploader(ctx context.Context, x *serve.Exchange) bool {
	if !x.Bucket.Writes || x.Op.Kind != s3api.ListParts && x.Op.Kind != s3api.ListUploads {
		return false
	}
	return hasRight(ctx, x, x.Op.Right)
}

// hasRight reports whether the bucket's guard gives the client a right. It records no refusal.
func hasRight(ctx context.Context, x *serve.Exchange, right s3api.Right) bool {
	request := x.Request.ForGuard(x.Bucket, right)
	request.Operation = &x.Op
	_, err := x.Bucket.Guard.Authorize(ctx, &request)
	return err == nil
}

// ReadRight returns the right for a GET or HEAD that is passed on to S3.
func ReadRight(op *s3api.Operation) s3api.Right {
	if op.Name == "" {
		return s3api.Right{Action: auth.List, Name: op.List.Prefix}
	}
	return s3api.Right{Action: auth.Read, Name: op.Name}
}

// serveWrite authorises a request, sends it to S3, and passes S3's response on. The body is read after every check that
// does not need it.
func (s *Sender) serveWrite(ctx context.Context, x *serve.Exchange) error {
	if err := authorize(ctx, x, nil); err != nil {
		return err
	}
	if !x.Bucket.Forwards(x.Request.Method, x.Op.Kind) {
		return Refusal(ctx, x.Bucket, x.Op.Kind)
	}
	return s.passOn(ctx, x)
}

// passOn applies the rules for originals and the hooks to a request that the guard has allowed, and sends it to S3.
func (s *Sender) passOn(ctx context.Context, x *serve.Exchange) error {
	if err := x.Access().RefuseWithheld(); err != nil {
		return err
	}
	x.Event.Key = x.Key()
	write, err := writeOf(ctx, x)
	if err != nil {
		return err
	}
	if x.Request.BodyBytes != 0 {
		end, err := x.Limits().BeginUpload()
		if err != nil {
			return err
		}
		defer end()
	}
	if err := readPayload(ctx, x, write); err != nil {
		return err
	}
	if x.Op.Kind == s3api.DeleteObjects {
		if err := ReadDeletes(ctx, x, write); err != nil {
			return BodyError(x, err)
		}
		if err := authorizeDeletes(ctx, x, write); err != nil {
			return err
		}
	}
	if err := x.CheckWrite(ctx, write, write.Length); err != nil {
		return err
	}
	return s.Send(ctx, x, write)
}

// authorize calls the bucket's guard for each right that the operation needs. It returns a fault in the request only
// to clients that may send it.
func authorize(ctx context.Context, x *serve.Exchange, form auth.Form) error {
	who, err := x.Access().Authorize(ctx, form)
	if err != nil {
		return err
	}
	right := x.Op.Right
	for _, action := range x.Op.Also {
		also := s3api.Right{Action: action, Name: right.Name}
		if err := x.Access().AuthorizeAlso(ctx, also, x.Op.Version); err != nil {
			return err
		}
	}
	if right.Action.Changes() || x.Bucket.AuditReads {
		x.Event.Audited = &serve.Audited{Right: right, Who: who}
	}
	return x.Op.Err
}

// writeOf encodes the request for S3 from the operation, without its body.
func writeOf(ctx context.Context, x *serve.Exchange) (*object.Write, error) {
	header, err := Header(x)
	if err != nil {
		return nil, err
	}
	if err := refuseLostConditions(x, header); err != nil {
		return nil, err
	}
	write := &object.Write{Key: x.Key(), Method: x.Request.Method, Query: x.Op.Query}
	write.Header = fieldsForS3(header, x.Bucket.Guard.TokenSources().Headers)
	if x.Op.Changes {
		write.Changes = []string{x.Op.Name}
	}
	if values := header.Values("X-Amz-Copy-Source"); len(values) > 0 {
		write.Source, err = x.Access().CopySource(ctx, values)
	}
	return write, err
}

// readPayload sets the body of a write.
func readPayload(ctx context.Context, x *serve.Exchange, w *object.Write) error {
	if !serve.IsWrite(x.Request.Method) {
		w.Hash = sigv4.EmptyPayload
		return nil
	}
	p, err := x.Access().Payload(ctx)
	if err != nil {
		return BodyError(x, err)
	}
	if x.Request.Method == http.MethodPut {
		if err := x.Bucket.CheckSize(p.Length); err != nil {
			return err
		}
	}
	w.Length, w.Hash, w.Trailer, w.TrailerValue = p.Length, p.Hash, p.Trailer, p.TrailerValue
	w.Body = x.Limits().ChargeBody(p.Body, p.Length)
	if p.Length == 0 { // nobody else would read the body, and see whether it is really empty
		if _, err := io.Copy(io.Discard, p.Body); err != nil {
			return BodyError(x, fmt.Errorf("%w: %w", object.ErrUpload, err))
		}
		w.Body = strings.NewReader("")
	}
	return nil
}
