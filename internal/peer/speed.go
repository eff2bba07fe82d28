package peer

import (
	"context"
	"time"

	"rookery/internal/object"
	"rookery/internal/peer/slowpeers"
)

// This file measures how fast other nodes send, and ends the transfers of those that are passed over.

// sampleEvery is how long a body waits for its node between two samples.
const sampleEvery = 250 * time.Millisecond

// openMeasured calls open, unless the node is passed over, and measures the response and its body.
func (c *Client) openMeasured(ctx context.Context, node string, req *object.ReadRequest) (*object.Result, error) {
	if c.opts.Speeds == nil {
		return c.open(ctx, node, req)
	}
	if hasOtherSource(req) && c.opts.PassesOver(node, req.Key.Bucket, req.OnlyIfHave) {
		return nil, object.ErrSlow
	}
	peer, began, kind := c.opts.Speeds.Peer(node), c.opts.Now(), slowpeers.Response
	if req.HeadOnly {
		kind = slowpeers.Head
	}
	concurrent := peer.BeginWait(kind)
	res, err := c.open(ctx, node, req)
	concurrent = max(concurrent, peer.EndWait(kind))
	if err != nil || res.Length == 0 && !req.HeadOnly {
		return res, err
	}
	isStored, now := isStoredHit(req, res), c.opts.Now()
	took := now.Sub(began)
	if isStored && took > slowpeers.S3Response && concurrent > 1 && peer.BeginPing(now) {
		c.askForPing(node)
	}
	if b, isStream := res.Body.(*body); isStream {
		b.meter = &meter{
			opts: &c.opts, pauses: &b.pauses, peer: peer, node: node, bucket: req.Key.Bucket, began: began,
			isStored: isStored, isForCopy: req.OnlyIfHave, mayEnd: hasOtherSource(req) && b.pauses.isResumable,
		}
		b.meter.countResponse(took, concurrent)
	} else if isStored {
		c.opts.Speeds.Record(peer, slowpeers.Sample{
			Kind: kind, Units: 1, Waited: took, Share: took / time.Duration(concurrent), Elapsed: took,
		}, now)
	}
	return res, nil
}

// hasOtherSource reports whether a read can do without the node that it is sent to.
func hasOtherSource(req *object.ReadRequest) bool {
	forbidsS3 := req.Wish != nil && req.Wish.OnlyIfCached
	return !forbidsS3 && !req.IsOnlySource
}

// isStoredHit reports whether a node needs neither S3 nor another node for the bytes of a result.
func isStoredHit(req *object.ReadRequest, res *object.Result) bool {
	if req.Tree.Role == object.TreeChild {
		return res.Stored
	}
	isLocal := res.OwnerSource == object.SourceHot || res.OwnerSource == object.SourceDisk
	return isLocal && res.Outcome == object.Hit && req.Key.Variant == ""
}

// meter measures the waits of one body. A node sends a frame only when it has all of its bytes, so a wait within a
// frame is always its own. A wait between frames is its own only if it has stored the body. A nil meter does nothing.
type meter struct {
	opts         *ClientOptions
	pauses       *readerPauses
	node, bucket string
	peer         *slowpeers.Peer
	began        time.Time // of the request

	isStored, isForCopy bool
	mayEnd              bool // another node can continue the body

	waitBegan  time.Time // zero between waits
	concurrent int64     // at that time
	received   int64
	sample     slowpeers.Sample // since the last one was recorded
}

// countResponse adds to the first sample how much later than S3's the response with a stored body has come.
func (m *meter) countResponse(took time.Duration, concurrent int64) {
	if late := took - slowpeers.S3Response; m.isStored && late > 0 {
		m.sample.Late, m.sample.Share = late, late/time.Duration(concurrent)
	}
}

// beginWait begins a wait for bytes of a frame. After long pauses of the reader, TCP causes waits of its own.
func (m *meter) beginWait() {
	if m != nil && m.pauses.total < backoffFrom {
		m.waitBegan, m.concurrent = m.opts.Now(), m.peer.BeginWait(slowpeers.Stream)
	}
}

// beginGap begins a wait for the next frame.
func (m *meter) beginGap() {
	if m != nil && m.isStored {
		m.beginWait()
	}
}

// endWait ends a wait that has brought so many bytes. It returns object.ErrSlow if the body should end.
func (m *meter) endWait(bytes int) error {
	if m == nil || m.waitBegan.IsZero() {
		return nil
	}
	s := &m.sample
	took := m.opts.Now().Sub(m.waitBegan)
	s.Share += took / time.Duration(max(m.concurrent, m.peer.EndWait(slowpeers.Stream)))
	s.Waited, s.Units, m.waitBegan = s.Waited+took, s.Units+int64(bytes), time.Time{}
	if s.Waited < sampleEvery || bytes == 0 {
		return nil
	}
	m.record()
	if m.mayEnd && m.opts.PassesOver(m.node, m.bucket, m.isForCopy) {
		return object.ErrSlow
	}
	return nil
}

// record passes the bytes since the last sample to the detector. They may have waited in the socket, so they count
// with the speed of the whole body at most.
func (m *meter) record() {
	if m == nil || m.sample.Units == 0 {
		return
	}
	o, s := m.opts, m.sample
	now := o.Now()
	m.received, m.sample = m.received+s.Units, slowpeers.Sample{}
	atAverage := time.Duration(float64(now.Sub(m.began)) * float64(s.Units) / float64(m.received))
	s.Kind, s.Elapsed = slowpeers.Stream, max(s.Waited, atAverage)
	o.Speeds.Record(m.peer, s, now)
}
