package writethrough

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"time"

	"rookery/internal/object"
	"rookery/internal/writes"
	"rookery/node"
)

// cacheUploadFor is how long the response to an upload waits until the object is cached.
const cacheUploadFor = 5 * time.Second

// Writer also caches the objects that clients upload to buckets with cache.on_write, and has those of
// cache.warm_writes read back. All fields are required. Safe for concurrent use.
type Writer struct {
	*writes.Writer
	Node *node.Node
	// OnWrite reports whether a bucket has cache.on_write, and whether that is lazy.
	OnWrite func(bucket string) (isOn, isLazy bool)
	Warmer  *Warmer
	Log     *slog.Logger
}

// Write implements upload.Writer. The object is cached after all nodes have purged it. If that
// fails, the next reader gets it from S3.
func (c Writer) Write(ctx context.Context, w *object.Write) (*object.Written, error) {
	isOn, isLazy := c.OnWrite(w.Key.Bucket)
	if !isOn || !isSmallPut(w) {
		return c.writeAndWarm(ctx, w)
	}
	free, ok := c.Node.ReserveUpload(w.Key.Bucket, w.Length)
	if !ok {
		return c.writeAndWarm(ctx, w)
	}
	defer free()
	body, copied := bytes.NewBuffer(make([]byte, 0, w.Length)), *w
	if w.Body != nil {
		copied.Body = io.TeeReader(w.Body, body)
	}
	written, err := c.Writer.Write(ctx, &copied)
	if err != nil || written.Pending || int64(body.Len()) != w.Length {
		return written, err
	}
	ctx, cancel := context.WithTimeout(ctx, cacheUploadFor)
	defer cancel()
	if isLazy {
		err = c.Node.KeepUpload(ctx, w.Key, written.Get("Etag"), w.Header, body.Bytes())
	} else {
		err = c.Node.StoreUpload(ctx, w.Key, written.Get("Etag"), body.Bytes())
	}
	if err != nil {
		c.Log.Debug("cannot cache an upload", "key", w.Key.String(), "error", err)
		c.Warmer.add(w, written)
	}
	return written, nil
}

func (c Writer) writeAndWarm(ctx context.Context, w *object.Write) (*object.Written, error) {
	written, err := c.Writer.Write(ctx, w)
	if err == nil {
		c.Warmer.add(w, written)
	}
	return written, err
}

// isSmallPut reports whether a write is a PutObject whose body may be copied.
func isSmallPut(w *object.Write) bool {
	isPut := w.Method == http.MethodPut && w.Query == "" && len(w.Changes) == 1 && w.Source == nil
	return isPut && w.Signed == nil && w.Length <= node.MaxUpload
}
