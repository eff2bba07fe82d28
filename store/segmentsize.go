package store

// markBytes is the smallest part of a segment for which the store tracks whether its records were read. Each part takes
// two bits (see segment.marks).
const markBytes = 4096

// markShiftFor returns log2 of the number of bytes that share one read mark, the bit that tells whether a record was
// read. The parameter memory limits the bytes that the marks for the whole capacity may take, and the result is the
// finest resolution within that limit.
func markShiftFor(capacity, memory int64) (shift uint8) {
	for 1<<shift < markBytes || capacity>>shift > 4*memory {
		shift++
	}
	return shift
}
