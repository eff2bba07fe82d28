// Package checksums compares stored objects with S3's checksums, in the background. A chunk fetch compares an object
// only if one response brings all of it. This package covers the objects that arrive in ranges or in parallel parts,
// and only if they come over plain HTTP, because TLS detects damage itself.
package checksums

import (
	"context"
	"io"

	"rookery/internal/object"
	"rookery/node/flight"
	"rookery/node/internal/buckets"
	"rookery/node/internal/host"
	"rookery/node/internal/validity"
)

const (
	// maxPending limits the objects that are being verified or are waiting for it. Further objects are not verified.
	maxPending = 1024
	// maxRunning limits the objects that are verified at once.
	maxRunning = 2
)

// Options are the arguments of New. All are required.
type Options struct {
	Validity *validity.Rules
	Flights  *flight.Table
	// Read reads an object as a client of this node does.
	Read func(context.Context, *buckets.Bucket, *object.ReadRequest) (*object.Result, error)
	// EndDamaged removes a version from all nodes, because its bytes contradict the checksum in the field sum.
	EndDamaged func(key object.Key, v object.Version, sum object.Field)
}

// Verifier verifies an object when this node has stored all its bytes. Safe for concurrent use.
type Verifier struct {
	host.Host
	Options
	pending host.Backlog
	running chan struct{} // a semaphore
}

// New returns a node's Verifier.
func New(h host.Host, o Options) *Verifier {
	return &Verifier{
		Host: h, Options: o, pending: host.Backlog{Max: maxPending}, running: make(chan struct{}, maxRunning),
	}
}

// VerifyLater is called after a fetch has stored bytes of a version. If they were the last missing bytes, it starts to
// verify the version in the background. info is the version's info, or nil if the fetch had none.
func (v *Verifier) VerifyLater(key object.Key, pin object.Pin, info *object.Info) {
	b := v.Validity.Bucket(key)
	if !b.IsPlainHTTP || b.OriginID != key.OriginID || key.Variant != "" || !isWorthVerifying(pin, info) {
		return
	}
	// The last byte is checked first, so that a reader of consecutive ranges does not cause a scan after each range.
	mark := v.Validity.PurgeMark(key, info)
	isStoredFrom := func(offset int64) bool { return v.Flights.StoredEnd(key, pin, mark, offset, pin.Size) == pin.Size }
	if !isStoredFrom(pin.Size-1) || !isStoredFrom(0) {
		return
	}
	v.pending.Start(v.Tasks, key, pin.Version, func() {
		select {
		case v.running <- struct{}{}:
			v.verify(v.Tasks.Context, b, key, pin, info)
			<-v.running
		case <-v.Tasks.Context.Done():
		}
	})
}

// isComplete reports whether an info has all the checksums that S3 has for the object. info may be nil.
func isComplete(info *object.Info) bool { return info != nil && !info.Partial }

// isWorthVerifying reports whether a version should be verified. A complete info shows whether there is a checksum.
// Otherwise a HEAD must fetch the checksum. That would double the cost of a miss of one block, so such objects are
// skipped.
func isWorthVerifying(pin object.Pin, info *object.Info) bool {
	if isComplete(info) {
		return info.Checksum() != nil
	}
	return pin.Size > object.BlockBytes
}

// verify compares a version's stored bytes with its checksum. It gives up if S3 fails or has another version, or if
// some bytes have been evicted or purged meanwhile.
func (v *Verifier) verify(ctx context.Context, b *buckets.Bucket, key object.Key, pin object.Pin, info *object.Info) {
	if !isComplete(info) {
		head := &object.ReadRequest{Key: key, HeadOnly: true, Priority: object.NewPriority(object.KindBackground)}
		res, err := v.Read(ctx, b, head)
		if err != nil || res.Info.Version != pin.Version {
			return
		}
		info = &res.Info
	}
	sum := info.Checksum()
	if sum == nil {
		return
	}
	whole := flight.Part{Key: key, Pin: pin, PurgeMark: v.Validity.PurgeMark(key, info), OnlyStored: true}
	if v.copyStored(ctx, sum, whole) == nil && !sum.Matches() {
		v.EndDamaged(key, pin.Version, sum.Field)
	}
}

// copyStored writes all bytes of p's version to w, chunk by chunk. It tells the store not to count these reads,
// because otherwise every verified object would look popular.
func (v *Verifier) copyStored(ctx context.Context, w io.Writer, p flight.Part) error {
	buffer := make([]byte, object.BlockBytes)
	for ; p.From < p.Pin.Size; p.From = p.To {
		if err := ctx.Err(); err != nil {
			return err
		}
		p.To = object.ChunkEnd(p.From, p.Pin.Size)
		v.Store.SkipNextRead(p.Key, p.Pin.Version, p.From, p.To)
		chunk, err := v.Flights.Open(ctx, p)
		if err != nil {
			return err
		}
		_, err = io.CopyBuffer(w, chunk, buffer)
		chunk.Close()
		if err != nil {
			return err
		}
	}
	return nil
}
