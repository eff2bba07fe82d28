package serve

import (
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"strings"

	"rookery/internal/object"
	"rookery/internal/s3api"
)

// Cuts remembers the downloads that an overwrite has cut. It must be safe for concurrent use.
type Cuts interface {
	// Remember returns when every node that it can reach has stored the cut.
	Remember(ctx context.Context, d object.Download)
	// Restart records that a client reads the object from byte 0, and so has its current version.
	Restart(ctx context.Context, d object.Download)
	// IsResumed reports whether a range continues a download that was cut.
	IsResumed(d object.Download) bool
}

// errResumed is a 412, because wget reports success after a 416, and skips the bytes that it has after a 200.
var errResumed = &s3api.Error{
	Status: http.StatusPreconditionFailed, Code: s3api.ErrPreconditionFailed.Code,
	Message: "The object was replaced during this download. Download it again from its beginning.",
}

// resumesCut reports whether the read would append bytes of the current version to those of a version that is gone.
func (o *Objects) resumesCut() bool {
	q, cuts := &o.read, o.core.options.Cuts
	mayResume := q.rng.Kind == object.FromTo && q.rng.First > 0 && !q.headOnly && !q.namesVersion()
	return mayResume && cuts != nil && cuts.IsResumed(o.download(q.rng.First, min(q.rng.Last, math.MaxInt64-1)+1))
}

// noteRestart is called before a response with the object's bytes begins.
func (o *Objects) noteRestart(ctx context.Context) {
	v, cuts := o.response.selection, o.core.options.Cuts
	hasBytes := !o.read.headOnly && v.status != http.StatusNotModified
	if cuts != nil && hasBytes && v.from == 0 {
		cuts.Restart(ctx, o.download(0, v.to))
	}
}

// rememberCut is called before the connection is aborted, when a body has ended with err after sent bytes.
func (o *Objects) rememberCut(ctx context.Context, w io.Writer, sent int64, err error) {
	found, v, cuts := o.response.found, o.response.selection, o.core.options.Cuts
	isDownload := found != nil && v.to == found.Info.Size && v.from+sent > 0
	if cuts == nil || !isDownload || !errors.Is(err, object.ErrGone) {
		return
	}
	if flush, ok := w.(flusher); ok {
		flush.Flush() // so that the client resumes at the very byte
	}
	cuts.Remember(ctx, o.download(v.from+sent, v.to))
}

func (o *Objects) download(from, to int64) object.Download {
	client, _, _ := strings.Cut(o.request.First("X-Forwarded-For"), ",")
	return object.Download{Key: o.event.Key, UserAgent: o.event.UserAgent, Forwarded: client, From: from, To: to}
}
