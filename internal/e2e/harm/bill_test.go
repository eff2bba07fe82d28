package harm

import (
	"net/http"

	"rookery/internal/object"
)

// The promises of docs/reference/limits.md, docs/reference/s3-failures.md and docs/features/prefetch.md.
const (
	listPrice            = 12.5 // in GETs
	guesses, guessBytes  = 96, 128 * mib
	guessShare           = 0.1
	retryShare           = 0.2
	partsAbove, partSize = 16 * mib, 8 * mib
)

// bill is what a run costs at the store. Refused requests count too.
type bill struct {
	gets  float64 // with HEADs and lists
	puts  int
	bytes int64 // of objects
}

func (o *outcome) bill() (b bill) {
	for _, q := range o.requests {
		switch {
		case q.method == http.MethodPut:
			b.puts++
		case q.isList:
			b.gets += listPrice
		default:
			b.gets++
			b.bytes += q.bytes
		}
	}
	return b
}

// needed returns the manual's price of the clients' calls, without prefetching and without the nodes' retries. Each
// range costs once, and once more for each attempt that failed.
func (o *outcome) needed() (b bill) {
	type part struct {
		key  string
		from int64
	}
	isPaid := map[part]bool{}
	for i := range o.calls {
		c, times := &o.calls[i], len(o.calls[i].failures)
		if p := (part{c.object.Key, c.from}); c.pieces != nil && !isPaid[p] {
			isPaid[p] = true
			times++
		}
		switch {
		case c.method == http.MethodPut:
			b.puts += times
		case c.folder != nil:
			b.gets += listPrice * float64(times)
		default:
			gets, bytes := priceOf(&c.operation)
			b.gets, b.bytes = b.gets+float64(gets)*float64(times), b.bytes+bytes*int64(times)
		}
	}
	return b
}

// priceOf returns the GETs and bytes of a miss, which fetches whole blocks.
func priceOf(op *operation) (gets, bytes int64) {
	const block = object.BlockBytes
	gets, bytes = 1, min(op.object.Size, (op.from+op.length+block-1)/block*block)-op.from/block*block
	if op.length > partsAbove {
		gets = (op.length + partSize - 1) / partSize
	}
	return gets, bytes
}

// promised returns the most that the manual lets the nodes spend on a run.
func (o *outcome) promised() bill {
	b := o.needed()
	retries := min(float64(len(o.requests)-o.with(served)), retryShare*b.gets+few)
	b.gets += guesses + guessShare*b.gets + retries
	b.bytes += guessBytes + int64(guessShare*float64(b.bytes))
	return b
}
