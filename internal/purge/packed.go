package purge

import (
	"encoding/binary"
	"iter"

	"rookery/internal/lib/wire"
)

// A snapshot has a first bucket that no configuration can have, with the table. Release 0.1.0
// does not know the table, but reads that bucket like any other, and never uses it. For its sake,
// the merged mark of each real bucket in a snapshot also covers the bucket's marks in the table: it
// has S3 confirm the older objects.
//
// The bucket's own mark is the applied number. In place of objects it has blocks of the table, and
// in place of tags the real buckets, each with its own merged mark and the newest number that it has
// in the table. A node of 0.1.0 that applies more entries writes the same bucket again,
// but now the applied number differs. Then the bucket is ignored.
//
// The causes of merged marks stand among the real buckets, each named by its bucket, causeSeparator and its writer.
// Release 0.10.0 ignores these names, and leaves them out of its own snapshots.
const (
	tableBucket = "\x00"
	blockLines  = 14 // fit into the longest name

	causeSeparator = "\x00"
)

// blocks yields the used lines in blocks. Each line is encoded as its index, the number of its
// marks, and these. The slice is valid until the next block.
func (t *table) blocks() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		lines, block := 0, make([]byte, 0, maxSnapshotName)
		for index := range tableLines {
			page := t.pages[index/pageLines]
			if page == nil || page[index%pageLines][0] == 0 {
				continue
			}
			block = page[index%pageLines].append(binary.BigEndian.AppendUint32(block, uint32(index)))
			if lines++; lines%blockLines == 0 || lines == t.used {
				if !yield(block) {
					return
				}
				block = block[:0]
			}
		}
	}
}

func (l *line) append(dst []byte) []byte {
	count := 0
	for count < lineMarks && l[count] != 0 {
		count++
	}
	dst = append(dst, byte(count))
	for _, m := range l[:count] {
		dst = binary.BigEndian.AppendUint64(dst, m)
	}
	return dst
}

// appendTable appends the bucket with the table.
func (s *State) appendTable(dst []byte) []byte {
	dst = binary.AppendUvarint(mark{hard: s.applied}.append(wire.AppendText(dst, tableBucket)), 0)
	dst = binary.AppendUvarint(dst, uint64((s.table.used+blockLines-1)/blockLines))
	for block := range s.table.blocks() {
		dst = mark{hard: 1}.append(wire.AppendText(dst, string(block)))
	}
	exact := map[string]mark{}
	for name, b := range s.buckets {
		b = b.forSnapshot()
		if b.written > 0 {
			exact[name] = mark{hard: b.merged, soft: b.written}
		}
		if b.merged > 0 && len(name) < maxSnapshotName/2 { // the other half is for the writer
			for writer, number := range b.causes {
				exact[name+causeSeparator+writer] = mark{hard: number}
			}
		}
	}
	return binary.AppendUvarint(appendMarks(dst, len(exact), sorted(exact)), 0)
}

// readTable reads the rest of the bucket that appendTable has written.
func (r *snapshotReader) readTable() {
	own, merged := r.mark(), r.number()
	for block := range r.names() {
		r.mark()
		r.block([]byte(block))
	}
	for name := range r.names() {
		r.exact[name] = r.mark()
	}
	if r.Uvarint() != 0 {
		r.Fail()
	}
	if own.hard != r.applied || merged != 0 {
		r.table, r.exact = new(table), nil
	}
}

// block reads one block of the table.
func (r *snapshotReader) block(b []byte) {
	for block := wire.NewReader(b); !block.Done() && !r.Failed(); {
		position, count := block.Next(4), int(block.Byte())
		packed := block.Next(8 * uint64(count))
		if block.Failed() || binary.BigEndian.Uint32(position) >= tableLines || count < 1 || count > lineMarks {
			r.Fail()
			return
		}
		l := r.table.line(int(binary.BigEndian.Uint32(position)))
		if l[0] == 0 {
			r.table.used++
		}
		*l = line{}
		for i := range count {
			l[i] = binary.BigEndian.Uint64(packed[8*i:])
			if number := l[i] & maxNumber; number == 0 || number > r.applied {
				r.Fail()
			}
		}
	}
}
