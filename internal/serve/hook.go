package serve

import (
	"context"

	"rookery/internal/auth"
	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Hooks are the points at which an operator's own rules see the requests of a bucket. They must be safe for concurrent
// use.
type Hooks interface {
	// Middleware sees each request before it is authorised, and after a website has chosen its page.
	Middleware(next Handler) Handler
	// CheckRead returns an error if the client must not read r.Name, which is not the name in its request's path. A
	// refusal is an *auth.Denied. If r.Action is List, r.Name is a prefix. If it changes the bucket, the question
	// is whether the client may do that to r.Name, whatever the content is.
	CheckRead(x *Exchange, r *auth.Request, who *auth.Identity) error
	// CheckWrite is called with each write just before S3 gets it, and returns the error for the client. length is that
	// of its content. It may add conditions to the write.
	CheckWrite(ctx context.Context, x *Exchange, w *object.Write, length int64) error
	// Respond is called when the response is complete but for its header, and may call EditHeader. After an error it is
	// called once more, for the error's response.
	Respond(x *Exchange) error
}

// checkRead implements readHooks.
func (x *Exchange) checkRead(b *Bucket, r *auth.Request, who *auth.Identity) error {
	if b.Hooks == nil {
		return nil
	}
	return b.Hooks.CheckRead(x, r, who)
}

// CheckWrite applies the rules that need the whole of an authorised write: the bucket's Hooks, if any, and that for
// names with a final slash.
func (x *Exchange) CheckWrite(ctx context.Context, w *object.Write, length int64) error {
	if x.Bucket.Hooks != nil {
		if err := x.Bucket.Hooks.CheckWrite(ctx, x, w, length); err != nil {
			return err
		}
	}
	return checkFilesOfWrite(ctx, x, w)
}

// hookResponse lets the bucket's Hooks edit the response's header.
func (x *Exchange) hookResponse() error {
	if x.Bucket == nil || x.Bucket.Hooks == nil || x.Status == s3api.StatusClientGone {
		return nil
	}
	x.edits = HeaderEdits{}
	return x.Bucket.Hooks.Respond(x)
}
