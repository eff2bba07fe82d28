package purge

import "github.com/zeebo/xxh3"

// Every write through the cluster leaves a hard mark for one object, so there are far more of
// these than of all others. A table keeps them by the hash of their names, in 16 MiB at most. If
// two names have the same hash, a purge of one also covers the other, which costs a request to S3.
const (
	tableLines = 1 << lineBits // lines of a table
	lineMarks  = 8             // marks of a line: one cache line of the processor
	lineBits   = 18            // of the hash select the line
	pageLines  = 128           // lines are allocated in pages of 8 KiB
	numberBits = 40            // of a mark are its number; the others are bits of the hash
	maxNumber  = 1<<numberBits - 1
)

// line holds the newest marks of all names whose hashes select it. Unused marks are 0, and
// follow the others. Once a line is full, each new mark replaces the oldest. Objects of this line
// that are older than all of its marks may have had one, and are Suspect.
type line [lineMarks]uint64

// table holds the hard marks of single objects, of all buckets.
type table struct {
	pages [tableLines / pageLines]*[pageLines]line
	used  int // lines with a mark
}

// seedOf and hashOf are part of snapshots and must not change.
func seedOf(bucket string) uint64 { return xxh3.HashString(bucket) }

func (b *bucketMarks) hashOf(name string) uint64 { return xxh3.HashStringSeed(name, b.seed) }

// raiseObject adds the hard mark of a single object.
func (b *bucketMarks) raiseObject(t *table, name string, number uint64) {
	b.newest = max(b.newest, number)
	if number > maxNumber { // it does not fit into the table
		b.raiseMerged(number, nil)
		return
	}
	b.written = max(b.written, number)
	t.raise(b.hashOf(name), number)
}

func indexOf(hash uint64) int { return int(hash >> (64 - lineBits)) }

// line returns a line that may be written.
func (t *table) line(index int) *line {
	page := &t.pages[index/pageLines]
	if *page == nil {
		*page = new([pageLines]line)
	}
	return &(*page)[index%pageLines]
}

// raise adds a mark, or raises the one that the hash has. number must not exceed maxNumber.
func (t *table) raise(hash, number uint64) {
	l := t.line(indexOf(hash))
	if l[0] == 0 {
		t.used++
	}
	name, oldest := hash<<numberBits, 0
	for i, m := range l {
		if m != 0 && m&^maxNumber == name {
			l[i] = name | max(m&maxNumber, number)
			return
		}
		if m&maxNumber < l[oldest]&maxNumber {
			oldest = i
		}
	}
	if l[oldest]&maxNumber < number {
		l[oldest] = name | number
	}
}

// over returns the mark of a hash, and the number below which its line may have lost marks.
func (t *table) over(hash uint64) (hard, merged uint64) {
	page := t.pages[indexOf(hash)/pageLines]
	if page == nil {
		return 0, 0
	}
	name, merged := hash<<numberBits, maxNumber
	for _, m := range page[indexOf(hash)%pageLines] {
		if m != 0 && m&^maxNumber == name {
			hard = m & maxNumber
		}
		merged = min(merged, m&maxNumber)
	}
	return hard, merged
}
