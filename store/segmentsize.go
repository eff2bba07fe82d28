package store

// markBytes is the finest resolution of the read marks: two bits for each 4 KiB.
const markBytes = 4096

// markShiftFor returns the binary logarithm of the bytes that share a read mark, if all marks have so much memory.
func markShiftFor(capacity, memory int64) (shift uint8) {
	for 1<<shift < markBytes || capacity>>shift > 4*memory {
		shift++
	}
	return shift
}
