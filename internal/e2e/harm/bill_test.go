package harm

import (
	"net/http"

	"rookery/internal/object"
)

// The promises of docs/reference/limits.md, docs/guide/operations.md and docs/features/prefetch.md.
const (
	listPrice            = 12.5 // in GETs
	guesses, guessBytes  = 96, 128 * mib
	guessShare           = 0.1
	partsAbove, partSize = 16 * mib, 8 * mib
)

// bill is what a run costs at the store. It omits refused, failed and hung requests, which checkFurtherAttempts bounds.
type bill struct {
	gets  float64 // with HEADs and lists
	bytes int64   // of objects
}

func (o *outcome) bill() (b bill) {
	for _, q := range o.requests {
		switch {
		case !q.isRead(), q.fate != served && q.fate != wasted:
			continue
		case q.isList:
			b.gets += listPrice
		default:
			b.gets++
			b.bytes += q.bytes
		}
	}
	return b
}

// price is the manual's price of the clients' reads, without prefetching and without the nodes' retries.
type price struct {
	bill
	requests int // a list counts as one
}

// needed returns the price of a run. Each range costs once, and once more for each attempt that failed. With auth.s3, hits
// cost a request too, and a large miss costs one more. A confirmed hit costs a request and no bytes, and so does a
// client's hedge, which is a read of its own.
func (w *world) needed(o *outcome) (p price) {
	type part struct {
		key  string
		from int64
	}
	isPaid := map[part]bool{}
	for i := range o.calls {
		c, times := &o.calls[i], len(o.calls[i].failures)
		isHit := isPaid[part{c.object.Key, c.from}] && !w.hasUsers()
		if c.pieces != nil && !isHit {
			isPaid[part{c.object.Key, c.from}] = true
			times++
		}
		if o.way == confirmed && c.method == http.MethodGet {
			confirmations := c.hedges
			if c.pieces != nil && isHit {
				confirmations++
			}
			p.gets, p.requests = p.gets+float64(confirmations), p.requests+confirmations
		}
		switch {
		case c.folder != nil:
			p.gets, p.requests = p.gets+listPrice*float64(times), p.requests+times
		case c.method == http.MethodGet:
			gets, bytes := priceOf(&c.operation)
			if w.hasUsers() && c.length > mib {
				gets++
			}
			p.gets, p.requests = p.gets+float64(gets*times), p.requests+gets*times
			p.bytes += bytes * int64(times)
		}
	}
	return p
}

// priceOf returns the GETs and bytes of a miss, which fetches whole blocks.
func priceOf(op *operation) (gets int, bytes int64) {
	const block = object.BlockBytes
	gets, bytes = 1, min(op.object.Size, (op.from+op.length+block-1)/block*block)-op.from/block*block
	if op.length > partsAbove {
		gets = int((op.length + partSize - 1) / partSize)
	}
	return gets, bytes
}

// withGuesses adds the budget for prefetching.
func (p price) withGuesses() price {
	p.requests += guesses + int(guessShare*float64(p.requests))
	p.gets += guesses + guessShare*p.gets
	p.bytes += guessBytes + int64(guessShare*float64(p.bytes))
	return p
}
