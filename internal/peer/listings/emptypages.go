package listings

import (
	"context"
	"encoding/binary"
	"net/http"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

// A page without objects changes nothing in another node's cache. That node only needs the page's ID, to recognise
// repeated lists for the advice on savings. So the IDs travel in batches, and no client waits for them.
const (
	emptyBatchPages = 32          // a batch is sent when it has this many pages,
	emptyBatchWait  = time.Second // or this long after the wait for it has begun
	pageIDBytes     = 16
)

// addEmpty adds a page without objects to the next batch.
func (c *Client) addEmpty(page object.PageID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return
	}
	c.empty = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(c.empty, page.Request), page.Content)
	if len(c.empty) == emptyBatchPages*pageIDBytes {
		c.sendEmpty()
	} else if !c.awaitsEmpty {
		c.awaitsEmpty = true
		c.work.Go(c.sendEmptyLater)
	}
}

func (c *Client) sendEmptyLater() {
	_ = pause.For(c.ctx, emptyBatchWait) // the context is checked below
	c.mu.Lock()
	defer c.mu.Unlock()
	c.awaitsEmpty = false
	if len(c.empty) > 0 && c.ctx.Err() == nil {
		c.sendEmpty()
	}
}

// sendEmpty sends the batch to each node that has room for another message. A lost batch only makes the advice name too
// small a saving. The caller holds mu.
func (c *Client) sendEmpty() {
	batch := c.empty
	c.empty = nil
	for _, p := range c.currentPeers() {
		if p.queued.Load() > maxQueuedBytes/8 {
			continue
		}
		p.queued.Add(messageOverhead)
		c.work.Go(func() {
			defer p.queued.Add(-messageOverhead)
			ctx, cancel := context.WithTimeout(c.ctx, time.Second)
			defer cancel()
			if response, err := c.post(ctx, p, emptyPath, nil, batch); err == nil {
				response.Body.Close()
			}
		})
	}
}

// applyEmpty passes each page of a batch to n.ListedEmpty.
func applyEmpty(n Node, r *http.Request) error {
	batch, err := readBody(r.Body, r.ContentLength)
	for ; len(batch) >= pageIDBytes; batch = batch[pageIDBytes:] {
		request, content := binary.BigEndian.Uint64(batch), binary.BigEndian.Uint64(batch[8:])
		n.ListedEmpty(object.PageID{Request: request, Content: content})
	}
	return err
}
