package peer

import (
	"context"
	"time"

	"rookery/internal/object"
	"rookery/internal/peer/slowpeers"
)

// This file measures how fast other nodes send, and ends transfers from nodes that are skipped for being slow.

// sampleEvery is the interval between two speed samples of one body. Only the time spent waiting for the sending node
// counts towards the interval.
const sampleEvery = 250 * time.Millisecond

// openMeasured calls c.open, and measures how fast the node sends the response and its body. If the node is too slow
// and the bytes can come from elsewhere, openMeasured sends no request and returns object.ErrSlow.
func (c *Client) openMeasured(ctx context.Context, node string, req call) (*object.Result, error) {
	if c.opts.Speeds == nil {
		return c.open(ctx, node, req)
	}
	if hasOtherSource(req.ReadRequest) && c.opts.PassesOver(node, req.Key.Bucket, req.OnlyIfHave) {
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
	isStored, now := isStoredHit(req.ReadRequest, res), c.opts.Now()
	took := now.Sub(began)
	if isStored && took > slowpeers.S3Response && concurrent > 1 && peer.BeginPing(now) {
		c.askForPing(node)
	}
	if b, isStream := res.Body.(*body); isStream {
		b.meter = &meter{
			opts: &c.opts, pauses: &b.pauses, peer: peer, node: node, bucket: req.Key.Bucket, began: began,
			isStored: isStored, isForCopy: req.OnlyIfHave,
			mayEnd: hasOtherSource(req.ReadRequest) && b.pauses.isResumable,
		}
		b.meter.countResponse(took, concurrent)
	} else if isStored {
		c.opts.Speeds.Record(peer, slowpeers.Sample{
			Kind: kind, Units: 1, Waited: took, Share: took / time.Duration(concurrent), Elapsed: took,
		}, now)
	}
	return res, nil
}

// hasOtherSource reports whether the requested bytes could come from elsewhere, such as S3, if the client skipped the
// node that req is meant for.
func hasOtherSource(req *object.ReadRequest) bool {
	forbidsS3 := req.CacheControl != nil && req.CacheControl.OnlyIfCached
	return !forbidsS3 && !req.IsOnlySource
}

// isStoredHit reports whether the other node has served a result from its own cache, without S3 or a third node.
func isStoredHit(req *object.ReadRequest, res *object.Result) bool {
	if req.Tree.Role == object.TreeChild {
		return res.Stored
	}
	isLocal := res.OwnerSource == object.SourceHot || res.OwnerSource == object.SourceDisk
	return isLocal && res.Outcome == object.Hit && req.Key.Variant == ""
}

// meter measures how long the client waits for one body. A node sends a frame only when it has all of the frame's
// bytes, so a wait within a frame always counts against the node. A wait between frames counts only if the node has the
// body in its cache, because otherwise the node may be waiting for S3. A nil meter does nothing.
type meter struct {
	opts         *ClientOptions
	pauses       *readerPauses
	node, bucket string
	peer         *slowpeers.Peer
	began        time.Time // when the request was sent

	isStored, isForCopy bool
	mayEnd              bool // the transfer may be cut off, because another source can send the rest

	waitBegan  time.Time // when the current wait began; zero between waits
	concurrent int64     // how many transfers were waiting for the node at waitBegan
	received   int64
	sample     slowpeers.Sample // the measurements since the last call of record
}

// countResponse adds the delay of the response's head to the body's first sample. Only the time beyond
// slowpeers.S3Response counts, and only if the node has served the body from its cache.
func (m *meter) countResponse(took time.Duration, concurrent int64) {
	if late := took - slowpeers.S3Response; m.isStored && late > 0 {
		m.sample.Late, m.sample.Share = late, late/time.Duration(concurrent)
	}
}

// beginWait starts timing a wait for bytes of a frame. It does nothing if the body's reader has paused for long. After
// such pauses, TCP's retransmission backoff causes waits that are not the node's fault.
func (m *meter) beginWait() {
	if m != nil && m.pauses.total < backoffFrom {
		m.waitBegan, m.concurrent = m.opts.Now(), m.peer.BeginWait(slowpeers.Stream)
	}
}

// beginGap starts timing the wait for the next frame. It does so only if the node has the body in its cache, because
// otherwise the node may be waiting for S3.
func (m *meter) beginGap() {
	if m != nil && m.isStored {
		m.beginWait()
	}
}

// endWait ends a wait, and records the bytes that have arrived. It returns object.ErrSlow if the node is too slow and
// the body should continue from another source.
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

// record passes the current sample to the slowpeers.Detector. Bytes that were already in the socket are read without
// any wait, which would overstate the node's speed. So record caps the sample's speed at the average speed of the whole
// body so far.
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
