package store

const (
	// markBytes is the finest resolution of the read marks: two bits for each 4 KiB.
	markBytes = 4096
	// mostMarks, in pairs, limits the read marks of all segments together to 4 MiB.
	mostMarks = 16 << 20
)

// markShiftFor returns the binary logarithm of the bytes that share a read mark.
func markShiftFor(capacity int64) (shift uint8) {
	for 1<<shift < markBytes || capacity>>shift > mostMarks {
		shift++
	}
	return shift
}
