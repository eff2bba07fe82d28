package store

// markBytes is the finest resolution of the read marks: two bits for each 4 KiB.
const markBytes = 4096

// markShiftFor returns log2 of the number of bytes that share a read mark. It chooses the finest resolution at which
// the marks for the whole capacity fit into memory bytes.
func markShiftFor(capacity, memory int64) (shift uint8) {
	for 1<<shift < markBytes || capacity>>shift > 4*memory {
		shift++
	}
	return shift
}
