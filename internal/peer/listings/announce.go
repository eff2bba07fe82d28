package listings

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
)

const (
	// maxWait is how long a node delays its response to a client's list request, so that the other nodes can receive
	// the listed entries first.
	maxWait = 250 * time.Millisecond
	// maxDelivery is the timeout for delivering a message. Delivery continues in the background after Announce has
	// returned.
	maxDelivery = 10 * time.Second
	// maxSending is how many messages are sent to one node at once.
	maxSending = 8
	// maxQueuedBytes limits the undelivered messages for one node. The queues of all nodes share one copy of each
	// message.
	maxQueuedBytes = 8 << 20
	// messageOverhead estimates the memory of the goroutine that delivers a message.
	messageOverhead = 8 << 10
)

// messageCounters count the messages to other nodes.
type messageCounters struct {
	delivered, late, failed, dropped *metrics.Counter // each counts a message once per receiving node
	matched, missed                  *metrics.Counter // digests whose page the receiver had, or lacked
}

func newMessageCounters(set *metrics.Set) messageCounters {
	return messageCounters{
		delivered: set.NewCounter(`rookery_list_messages_total{outcome="delivered"}`),
		late:      set.NewCounter(`rookery_list_messages_total{outcome="late"}`),
		failed:    set.NewCounter(`rookery_list_messages_total{outcome="failed"}`),
		dropped:   set.NewCounter(`rookery_list_messages_total{outcome="dropped"}`),
		matched:   set.NewCounter(`rookery_list_digests_total{outcome="matched"}`),
		missed:    set.NewCounter(`rookery_list_digests_total{outcome="missed"}`),
	}
}

// message is an encoded listing (the entries of one page of an S3 list) that is being sent to all other nodes.
type message struct {
	bucket   string
	prefix   string
	header   http.Header
	body     []byte
	path     string        // where body is posted
	digest   digest        // the SHA-256 of body
	isRepeat bool          // this node has sent or received the same body recently
	sent     time.Time     // when the list request was sent to S3
	deadline time.Time     // when Announce stops waiting
	ended    chan struct{} // gets one value for each delivery that ends
}

// Announce implements node.Announcer. It waits for 250 ms at most. Messages that are not delivered
// by then may still arrive later.
func (c *Client) Announce(ctx context.Context, l *object.Listing) {
	if len(l.Entries) == 0 && l.Scope == nil {
		c.addEmpty(l.Page)
		return
	}
	m := &message{
		bucket: l.Bucket, prefix: l.Prefix, body: appendListing(nil, l),
		sent: l.Sent, deadline: time.Now().Add(maxWait),
	}
	m.path = entriesPath
	if l.Scope != nil {
		m.path, m.body = scopedPath, appendScope(m.body, l.Scope)
	}
	m.header = encodePageID(l.Page)
	encodeClasses(m.header, l.Entries)
	encodeRequester(m.header, l)
	m.digest, m.isRepeat = c.recent.keep(m.body)
	ctx, cancel := context.WithDeadline(ctx, m.deadline)
	defer cancel()
	for range c.startDeliveries(m) {
		select {
		case <-m.ended:
		case <-ctx.Done():
			return
		}
	}
}

// startDeliveries starts to send a message to each other node, and returns the number of deliveries that it has
// started.
func (c *Client) startDeliveries(m *message) (started int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return 0
	}
	peers, size := c.currentPeers(), int64(len(m.body))+messageOverhead
	m.ended = make(chan struct{}, len(peers))
	for _, p := range peers {
		if p.queued.Load()+size > maxQueuedBytes {
			c.count.dropped.Inc()
			continue
		}
		started++
		p.queued.Add(size)
		c.work.Go(func() {
			c.countDelivery(p, m, c.deliver(p, m))
			p.queued.Add(-size)
			m.ended <- struct{}{}
		})
	}
	return started
}

// deliver sends a message to a node, and returns when the node has applied it. If the same page was announced recently,
// deliver first sends only the page's digest. For a new page, deliver skips the digest, which the node would not
// recognize, and sends the entries.
func (c *Client) deliver(p *peer, m *message) error {
	ctx, cancel := context.WithTimeout(c.ctx, maxDelivery)
	defer cancel()
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if m.isRepeat {
		if isApplied, err := c.sendDigest(ctx, p, m); isApplied || err != nil {
			return err
		}
	}
	return c.send(ctx, p, m.path, m, m.body)
}

// sendDigest sends a message's digest. It returns false and no error if the node needs the full entries.
func (c *Client) sendDigest(ctx context.Context, p *peer, m *message) (isApplied bool, err error) {
	switch err = c.send(ctx, p, digestPath, m, m.digest[:]); {
	case err == nil:
		c.count.matched.Inc()
		return true, nil
	case errors.Is(err, errUnknownDigest):
		c.count.missed.Inc()
		return false, nil
	}
	return false, err
}

// send posts one request to a node. The request's body says when the list was requested from S3, and continues with
// content, which is either m.body or m.digest.
func (c *Client) send(ctx context.Context, p *peer, path string, m *message, content []byte) error {
	response, err := c.post(ctx, p, path, m.header, encodeTime(m.sent, time.Now()), content)
	if err != nil {
		return err
	}
	c.transferred(p.name, m.bucket, m.prefix, int64(len(content)))
	return response.Body.Close()
}

func (c *Client) countDelivery(p *peer, m *message, err error) {
	switch {
	case err != nil:
		c.count.failed.Inc()
		c.log.Debug("sending a list's entries failed", "to", p.name, "err", err)
	case time.Now().After(m.deadline):
		c.count.late.Inc()
	default:
		c.count.delivered.Inc()
	}
}
