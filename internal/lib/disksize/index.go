package disksize

const (
	// baseIndex is the memory up to which an index is divided as for a small node, whose memtables need much of it.
	baseIndex = 64 << 20
	// LeastIndexFiles is how many of its files the smallest index keeps open.
	LeastIndexFiles = 256
)

// Index is the division of the memory for data about the records on the disk. Sizes are in bytes.
type Index struct {
	Memtable int64 // each of Pebble's
	Cache    int64 // Pebble's blocks, including its memtables
	Heads    int64 // the headers of recently read records
	Filter   int64 // the Bloom filter of stored keys
	Verified int64 // the marks of verified blocks
	Ghosts   int64 // the hashes of evicted chunks
	Marks    int64 // the marks of records that were read. The first 4 MiB are in addition to the memory
	Files    int   // how many of Pebble's files are open
}

// IndexMemory returns the part of a node's cache.memory that is for its index.
func IndexMemory(cacheMemory int64) int64 { return max(cacheMemory/16, 8<<20) }

// DivideIndex divides an index's memory. home is the capacity of its disk, which must keep room for the memtables.
func DivideIndex(memory, home int64) Index {
	base := min(memory, baseIndex)
	more := memory - base
	ix := Index{
		Memtable: min(max(base/8, 64<<10), 4<<20) + min(more/16, home/1024, 28<<20),
		Heads:    base/4 + more/8,
		Filter:   base/8 + more/3,
		Verified: memory / 16,
		Ghosts:   base/16 + more/8,
		Marks:    4<<20 + more/16,
		Files:    LeastIndexFiles + int(more/(64<<10)),
	}
	ix.Cache = memory - ix.Heads - ix.Filter - ix.Verified - ix.Ghosts - more/16
	return ix
}
