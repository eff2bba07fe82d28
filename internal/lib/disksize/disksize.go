// Package disksize has the sizes that follow from the capacity of a node's disks and from its memory. The store, the
// configuration and the estimate share them.
package disksize

const (
	// MinSegment is the size of the smallest segment.
	MinSegment = 4 << 20
	// usualSegment is the size of a segment on disks from 2 GiB to 1 TiB.
	usualSegment = 64 << 20
	// MaxSegment is the size of the largest segment.
	MaxSegment = 1 << 30
	// mostSegments is the number of segments above which they grow. Each is an open file, and takes memory.
	mostSegments = 16384
)

// Segment returns the size of a segment for the capacity of all disks together. It is 1/32 of the capacity, from 4 to
// 64 MiB. Above 1 TiB it is 1/16,384 of the capacity, up to 1 GiB.
func Segment(capacity int64) int64 {
	usual := min(max(capacity/32, MinSegment), usualSegment)
	return max(usual, min(capacity/mostSegments, MaxSegment))
}

const (
	forIndex = 17 << 20 // the most that the store keeps free for an empty index
	// unusedEnd is the end of a segment in which no chunk fits beside the headers of the others.
	unusedEnd = 1 << 20
	// unreserved is how many segments reserves must leave: four for other objects, and one that is kept free for
	// copies.
	unreserved = 5
)

// MostReserved returns how many bytes all reserves may have together: four fifths of what the disks hold.
func MostReserved(capacity int64) int64 {
	size := Segment(capacity)
	segments, each := (capacity-forIndex)/size-1, size-unusedEnd // one is kept free for the writer
	return max(0, min(segments*each/5*4, (segments-unreserved)*each))
}
