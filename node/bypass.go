package node

import (
	"context"
	"fmt"
	"io"

	"rookery/internal/object"
	"rookery/node/flight"
)

// openBypass answers with bytes that a shared cache must not store. The reader whose GET found this
// out gets the body of that GET. Each other reader gets a GET of its own.
func (n *Node) openBypass(ctx context.Context, ask *object.ReadRequest, f found, a *object.Result) (*object.Result, error) {
	a.Source, a.Outcome = object.SourceOrigin, object.Bypass
	n.policy(ask.Key).count.answer(a)
	if ask.HeadOnly {
		return a, nil
	}
	from, to, err := ask.Range.Resolve(f.info.Size)
	if err != nil || from == to {
		return a, err
	}
	b := n.from(ctx, ask.Key)
	get, err := n.getBypass(ctx, b, ask, f)
	for failures := 1; err != nil && ctx.Err() == nil && b.s3.Retry(ctx, failures, err) == nil; failures++ {
		get, err = n.getBypass(ctx, b, ask, f)
	}
	if err == nil {
		err = setBypassBody(get, a, ask.Range)
	}
	switch {
	case ctx.Err() != nil:
		closeBody(a)
		return nil, ctx.Err()
	case err != nil:
		return nil, err
	}
	return a, nil
}

// getBypass takes the GET of the reader's call, or starts one. Without a strong ETag it starts one for
// the whole object, because a part could be of another version.
func (n *Node) getBypass(ctx context.Context, b *bucket, ask *object.ReadRequest, f found) (get *flight.Get, err error) {
	from, to, err := ask.Range.Resolve(f.info.Size)
	if err != nil {
		return nil, err
	}
	isPart := f.info.Strong() && ask.Range.Kind != object.Whole
	fits := func(g *flight.Get) bool {
		return g.Offset <= from && to <= g.Offset+g.Length && (!isPart || from-g.Offset <= object.BlockBytes)
	}
	if get = n.takeBypass(f.call, fits); get != nil {
		get.EndWith(ctx)
		return get, nil
	}
	if isPart {
		get, err = b.s3.Part(ctx, object.Fetch{Key: ask.Key, From: from, To: to}, f.info.Pin())
	} else {
		get, err = b.s3.Whole(ctx, ask.Key, nil)
	}
	return get, flight.AsOrigin(err)
}

// setBypassBody makes the GET the answer's body, from the range's first byte on. The answer gets
// the info of the GET, which may have another version than the lookup found.
func setBypassBody(get *flight.Get, a *object.Result, r object.Range) error {
	a.Offset, a.Length = get.Offset, get.Length
	if get.Info != nil {
		a.Info = *get.Info
		from, to, err := r.Resolve(get.Size)
		if err != nil {
			get.Close()
			return err
		}
		a.Offset, a.Length = from, to-from
	}
	if _, err := io.CopyN(io.Discard, get.Body, a.Offset-get.Offset); err != nil {
		get.Close()
		return flight.AsOrigin(fmt.Errorf("skip to byte %d: %w", a.Offset, err))
	}
	if a.Length == 0 {
		get.Close()
		return nil
	}
	a.Body = &bypassBody{get, a.Length, get.Offset + get.Length - a.Offset - a.Length}
	return nil
}

// bypassBody reads directly from S3.
type bypassBody struct {
	*flight.Get
	left int64
	rest int64 // bytes of the GET after the reader's
}

// Read implements io.Reader.
func (b *bypassBody) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}
	n, err := b.Body.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	return n, err
}

// Close implements io.Closer. It reads the rest of the reader's last block, so that the connection to S3
// can be used again.
func (b *bypassBody) Close() error {
	if b.left == 0 && b.rest < object.BlockBytes {
		_, _ = io.Copy(io.Discard, b.Body) // the reader has its bytes
	}
	b.Get.Close()
	return nil
}
