package congestion

import (
	"slices"
	"time"
)

const (
	// A batch has a dozen responses. At a slow store it ends after batchLasts, if it has fewestInBatch by then.
	mostInBatch, fewestInBatch, batchLasts = 12, 4, 500 * time.Millisecond
	// A batch is long if even its fastest response has taken longFactor times the usual time, plus slack.
	longFactor, slack = 1.1, 10 * time.Millisecond
)

// delay detects a queue at the store from the times of like responses. As in LEDBAT (RFC 6817), it takes the minimum of
// the last few, because a queue delays even the fastest response, and uneven latency does not.
type delay struct {
	times [mostInBatch]time.Duration
	count int
	began time.Time
	usual time.Duration // follows the medians of the batches; 0 until the first is complete
	// isBusy says that optional requests have run beside the batch, and hasClients that it has clients' requests.
	isBusy, hasClients bool
}

// batch describes consecutive responses. isLong is set only if optional requests have run beside them.
type batch struct {
	fastest, median    time.Duration
	isLong, hasClients bool
}

// add adds a response time, and returns the batch if that is now complete.
func (d *delay) add(took time.Duration, isBusy, isOfClient bool, now time.Time) (b batch, isComplete bool) {
	if d.count == 0 {
		d.began, d.isBusy, d.hasClients = now, false, false
	}
	d.times[d.count], d.isBusy, d.hasClients = took, d.isBusy || isBusy, d.hasClients || isOfClient
	d.count++
	isDue := d.count >= fewestInBatch && now.Sub(d.began) >= batchLasts
	if d.count < mostInBatch && !isDue {
		return b, false
	}
	times := d.times[:d.count]
	slices.Sort(times)
	b, d.count = batch{fastest: times[0], median: times[len(times)/2], hasClients: d.hasClients}, 0
	// The window's own queue must not raise the usual time. A queue would make the times of the batch more alike.
	isUneven := 3*b.fastest <= b.median
	switch {
	case d.usual == 0: // the first requests may have come in a burst, and have waited for each other
		d.usual = times[len(times)/4]
	case b.median < d.usual, !d.isBusy, isUneven:
		d.usual += (b.median - d.usual) / 4
	}
	b.isLong = d.isBusy && b.fastest > time.Duration(longFactor*float64(d.usual))+slack
	return b, true
}
