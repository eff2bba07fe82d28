package listings

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"rookery/internal/lib/pause"
	"rookery/internal/object"
)

// maxPageWait is how long an owner may take to send a page after it has accepted the request. The timeout restarts
// whenever the owner responds to a probe, because the owner is then alive and only waiting for S3.
const maxPageWait = 10 * time.Second

var errNoPage = errors.New("the owner has no page to send")

// OpenList implements node.ListOwners. The error is object.ErrUnreachable if the node does not answer.
func (c *Client) OpenList(ctx context.Context, node string, q object.Query, onlyIfCached bool) (*object.Result, error) {
	p, sent := c.peer(node), time.Now()
	if p == nil || p.isSilent(sent) {
		return nil, object.ErrUnreachable
	}
	bounded, cancel := context.WithCancel(ctx)
	timer := time.AfterFunc(c.timeout, cancel)
	end := func() { timer.Stop(); cancel() }
	query := encodeQuery(&q, onlyIfCached)
	response, err := c.post(bounded, p, pagePath, nil, query) //nolint:bodyclose // pageBody closes it
	if err != nil {
		end()
		return nil, c.ownerFailed(ctx, p, err)
	}
	timer.Reset(maxPageWait)
	body := &pageBody{response.Body, end}
	waiting, arrived := context.WithCancel(bounded)
	var checks sync.WaitGroup
	checks.Go(func() { c.whileResponding(waiting, p, &q, func() { timer.Reset(maxPageWait) }) })
	a, err := readHead(body, sent)
	arrived()
	checks.Wait()
	if err != nil {
		_ = body.Close() // ignore this error, and return the one from readHead
		return nil, c.ownerFailed(ctx, p, err)
	}
	c.transferred(node, q.Key.Bucket, q.List.Prefix, a.Length)
	a.Body = body
	return a, nil
}

// ownerFailed returns the error for a failed request. If the page's owner has not responded, ownerFailed also stops
// asking that node for pages for a while, so that further list requests do not have to wait for the same timeout.
func (c *Client) ownerFailed(ctx context.Context, p *peer, err error) error {
	if ctx.Err() != nil || errors.Is(err, errNoPage) {
		return err
	}
	until := time.Now().Add(c.timeout)
	p.silentUntil.Store(&until)
	return fmt.Errorf("ask %s for a list: %w: %w", p.name, err, object.ErrUnreachable)
}

func (p *peer) isSilent(now time.Time) bool {
	until := p.silentUntil.Load()
	return until != nil && now.Before(*until)
}

// readHead reads and decodes the length-prefixed metadata (the head) that precedes a page's text.
func readHead(from io.Reader, sent time.Time) (*object.Result, error) {
	var length [4]byte
	if _, err := io.ReadFull(from, length[:]); errors.Is(err, io.EOF) {
		return nil, errNoPage
	} else if err != nil {
		return nil, err
	}
	head, err := readBody(from, int64(binary.BigEndian.Uint32(length[:])))
	if err != nil {
		return nil, err
	}
	return decodeHead(head, sent)
}

// pageBody reads the text of a page from the owner's HTTP response.
type pageBody struct {
	io.ReadCloser
	end func() // ends the request
}

// Close implements io.Closer.
func (b *pageBody) Close() error {
	defer b.end()
	_, _ = b.Read(make([]byte, 1)) // read to EOF, because otherwise net/http does not reuse the connection
	return b.ReadCloser.Close()
}

// servePage serves another node's request for a page of a list. It sends the HTTP response header at once, so that the
// other node can tell a slow S3 from an unresponsive owner. If this node cannot get the page, for whatever reason, the
// body stays empty, and the other node asks S3 itself.
func servePage(n Node, w http.ResponseWriter, r *http.Request) error {
	arrived := time.Now()
	body, err := readBody(r.Body, r.ContentLength)
	if err != nil {
		return err
	}
	q, onlyIfCached, err := decodeQuery(body)
	if err != nil {
		return err
	}
	// The errors of the writes below are ignored. They occur only if the other node has disconnected or stopped
	// reading.
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Time{})
	_ = control.Flush()
	if a, err := n.OpenOwnList(r.Context(), q, onlyIfCached); err == nil {
		defer a.Body.Close()
		_ = control.SetWriteDeadline(time.Now().Add(maxPageWait))
		head := encodeHead(a, arrived)
		_, _ = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(head))), head...))
		_, _ = io.Copy(w, a.Body)
	}
	return nil
}

// whileResponding probes the owner at intervals with a cache-only request, and calls extend after each success. It
// returns when ctx ends or a probe fails.
func (c *Client) whileResponding(ctx context.Context, p *peer, q *object.Query, extend func()) {
	for pause.For(ctx, maxPageWait/2) == nil {
		response, err := c.post(ctx, p, pagePath, nil, encodeQuery(q, true))
		if err != nil {
			return
		}
		_, err = io.Copy(io.Discard, response.Body)
		response.Body.Close()
		if err != nil {
			return
		}
		extend()
	}
}
