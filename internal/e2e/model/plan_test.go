package model

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	kinds "rookery/internal/testkit/readers"
)

// read is one call of a client to its SDK.
type read struct {
	object    *object
	node      int // the first attempt goes to this node, and each retry to the next
	method    string
	byteRange string // the Range header; "" for none
	leaveAt   int64  // the reader closes the body after so many bytes; 0 for never

	client   kinds.Kind
	isStrong bool // the name has no TTL, so the read must be linearisable

	writeBefore bool   // the object is overwritten before the read
	prepare     func() // runs before the read, unless it is nil

	// The reader stops after stopAt bytes, and again after each stopEvery more. It calls atStop if that is not nil.
	stopAt, stopEvery int64
	atStop            func()
}

func (r read) String() string { return fmt.Sprintf("%s %s %s", r.method, r.object.path(), r.byteRange) }

// sizes lie on both sides of a block, of the largest object in memory, of a part and of an extent.
var sizes = []struct {
	bytes   int64
	objects int // in each bucket
}{
	{1, 2}, {700, 6}, {64*kib + 1, 6}, {200 * kib, 6}, {mib, 6}, {3*mib + 5, 6}, {9 * mib, 4}, {21*mib - 1, 3}, {66 * mib, 2}, {140 * mib, 1},
}

// addObjects writes the objects of one way into a folder of each usual bucket, and of further ones.
func addObjects(s3 *origin, folder string, further ...bucket) (objects []*object) {
	for _, b := range slices.Concat(buckets, further) {
		for _, size := range sizes {
			for i := range size.objects {
				objects = append(objects, s3.add(b, fmt.Sprintf("%s/%d-%d", folder, size.bytes, i), size.bytes))
			}
		}
	}
	return objects
}

// upTo returns a number from 1 to n. All orders of magnitude are equally likely.
func upTo(random *rand.Rand, n int64) int64 {
	return min(n, int64(math.Pow(float64(n+1), random.Float64())))
}

// planner draws the reads of one reader.
type planner struct {
	*rand.Rand
	pause func(time.Duration)
}

// plan returns count reads. The same random numbers give the same reads.
func (p planner) plan(objects []*object, count int) (reads []read) {
	for len(reads) < count {
		reads = append(reads, p.visit(objects[p.IntN(len(objects))])...)
	}
	return reads[:count]
}

// visit returns the reads with which a client uses one object.
func (p planner) visit(o *object) []read {
	switch draw := p.IntN(100); {
	case draw < 10:
		return []read{{object: o, node: p.IntN(3), method: http.MethodHead}}
	case draw < 35:
		return []read{p.get(o, "")}
	case draw < 60:
		from := p.Int64N(o.size)
		return []read{p.get(o, fmt.Sprintf("bytes=%d-%d", from, from+upTo(p.Rand, o.size)-1))}
	case draw < 70:
		return []read{p.get(o, fmt.Sprintf("bytes=-%d", upTo(p.Rand, 2*o.size)))}
	case draw < 80:
		return []read{p.get(o, fmt.Sprintf("bytes=%d-", p.Int64N(o.size)))}
	case draw < 90:
		return p.seeks(o)
	}
	// The object is replaced after a client has read its header, so nodes have only a part of the old version.
	header, whole := p.get(o, "bytes=0-999"), p.get(o, "")
	whole.writeBefore = true
	return []read{header, whole}
}

// seeks returns open ranges of which the reader uses little, as htslib and Hadoop do.
func (p planner) seeks(o *object) []read {
	reads := make([]read, 2+p.IntN(4))
	for i := range reads {
		reads[i] = p.get(o, fmt.Sprintf("bytes=%d-", p.Int64N(o.size)))
		reads[i].leaveAt = upTo(p.Rand, 2*mib)
	}
	return reads
}

// get returns a GET. Some readers leave, some pause, and some objects are overwritten before or within the read.
func (p planner) get(o *object, byteRange string) read {
	from, to := span(byteRange, o.size)
	r := read{object: o, node: p.IntN(3), method: http.MethodGet, byteRange: byteRange, stopAt: upTo(p.Rand, to-from)}
	pause := time.Duration(p.Int64N(int64(1500 * time.Millisecond)))
	switch draw := p.IntN(100); {
	case draw < 10:
		r.leaveAt = r.stopAt
	case draw < 18:
		r.atStop = func() { p.pause(pause) }
	case draw < 22:
		r.atStop = o.write
	case draw < 24:
		r.atStop = func() { o.write(); p.pause(pause) }
	case draw < 27:
		r.writeBefore = true
	}
	return r
}
