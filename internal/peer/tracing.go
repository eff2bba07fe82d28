package peer

import (
	"context"
	"time"

	"rookery/internal/obs/trace"
)

// observed holds a request's tracing options: the trace that it belongs to, and whether the client wants to know how
// long the owner has waited for S3. The options are encoded last in a request, and are omitted if none is set.
type observed struct {
	remote trace.Remote
	timed  bool // the response's head must say how long the owner has waited for S3
}

const (
	maxTraceParentBytes = 64  // a traceparent of version 00 has 55 bytes (W3C Trace Context §3.2)
	maxTraceStateBytes  = 512 // W3C Trace Context §3.3.1.5
)

// observedBy returns the tracing options for a read with ctx.
func observedBy(ctx context.Context) observed {
	o := observed{remote: trace.RemoteOf(ctx), timed: trace.TimesOf(ctx) != nil}
	if len(o.remote.State) > maxTraceStateBytes {
		o.remote.State = "" // drop it, because a truncated state would be invalid
	}
	return o
}

func (o *observed) append(dst []byte) []byte {
	if *o == (observed{}) {
		return dst
	}
	var timed byte
	if o.timed {
		timed = 1
	}
	return appendBytes(appendBytes(append(dst, timed), o.remote.Parent), o.remote.State)
}

// observed decodes the tracing options, which are the optional last part of a request.
func (f *fields) observed() (o observed) {
	if len(f.Rest()) == 0 {
		return o
	}
	timed := f.Byte()
	remote := trace.Remote{Parent: f.str(maxTraceParentBytes), State: f.str(maxTraceStateBytes)}
	o = observed{timed: timed == 1, remote: remote}
	if timed > 1 || o == (observed{}) {
		f.Fail()
	}
	return o
}

// waits says how long the owner has waited for S3 before it could respond. The field slot is the part of that time that
// was spent queueing because of the limit on concurrent requests to S3.
type waits struct{ s3, slot time.Duration }

func waitsOf(t *trace.Times) waits { return waits{t.Of(trace.S3), t.Of(trace.Slot)} }

func (w waits) append(dst []byte) []byte {
	return appendInt(appendInt(dst, int64(w.s3)), int64(w.slot))
}

func (f *fields) waits() waits {
	return waits{time.Duration(f.size()), time.Duration(f.size())}
}

// addTo adds the owner's waiting times to t, the timings of this node's read. This node's wait for the owner includes
// the owner's wait for S3, so addTo subtracts the S3 time from trace.Peer to avoid counting that time twice.
func (w waits) addTo(t *trace.Times) {
	t.Add(trace.Peer, -w.s3)
	t.Add(trace.S3, w.s3)
	t.Add(trace.Slot, w.slot)
}
