package estimate

import (
	"bufio"
	"cmp"
	"container/heap"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
)

// runRecords is how many records are sorted in memory. They take 32 MiB.
const runRecords = 1 << 19

// spool sorts records by time, with an external merge sort. Records of the same time keep their order.
type spool struct {
	records []record // its capacity is the length of a run
	count   int64

	file *os.File // nil until there is more than one run
	ends []int64  // of the runs in the file
}

func (s *spool) add(r record) error {
	if len(s.records) == cap(s.records) {
		if err := s.spill(); err != nil {
			return err
		}
	}
	r.order = uint32(len(s.records))
	s.records = append(s.records, r)
	s.count++
	return nil
}

func (s *spool) sort() {
	slices.SortFunc(s.records, func(a, b record) int {
		if a.time != b.time {
			return cmp.Compare(a.time, b.time)
		}
		return cmp.Compare(a.order, b.order)
	})
}

// spill moves the records from memory to the file, as one run.
func (s *spool) spill() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp("", "rookery-estimate-"); err != nil {
			return spoolError(err)
		}
		_ = os.Remove(s.file.Name()) // so that a killed process leaves nothing. Windows refuses, and close tries again
	}
	s.sort()
	to, earlier := bufio.NewWriterSize(s.file, 256<<10), int64(0)
	for i := range s.records {
		_, _ = to.Write(s.records[i].append(to.AvailableBuffer(), earlier)) // Flush returns the error
		earlier = s.records[i].time
	}
	if err := to.Flush(); err != nil {
		return spoolError(err)
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	s.ends, s.records = append(s.ends, end), s.records[:0]
	return err
}

func spoolError(err error) error {
	return fmt.Errorf("sort the requests in a temporary file: %w. "+
		"Set TMPDIR to a directory with room for 40 bytes per line", err)
}

// finish must be called after the last add.
func (s *spool) finish() error {
	if s.file == nil {
		s.sort()
		return nil
	}
	err := s.spill()
	s.records = nil
	return err
}

func (s *spool) close() {
	if s.file != nil {
		s.file.Close()
		_ = os.Remove(s.file.Name()) // usually it is gone already
	}
}

// each calls visit for all records in order, until it returns an error. visit must not change or keep the record.
func (s *spool) each(visit func(*record) error) error {
	for i := range s.records {
		if err := visit(&s.records[i]); err != nil {
			return err
		}
	}
	var next runHeap
	start := int64(0)
	for i, end := range s.ends {
		r := &sortedRun{number: i, from: bufio.NewReaderSize(io.NewSectionReader(s.file, start, end-start), 16<<10)}
		if err := r.advance(); err != nil {
			return spoolError(err)
		}
		next, start = append(next, r), end
	}
	for heap.Init(&next); len(next) > 0; {
		if err := visit(&next[0].record); err != nil {
			return err
		}
		switch err := next[0].advance(); {
		case err == nil:
			heap.Fix(&next, 0)
		case errors.Is(err, io.EOF):
			heap.Pop(&next)
		default:
			return spoolError(err)
		}
	}
	return nil
}

// sortedRun reads one run of the file.
type sortedRun struct {
	record record
	number int
	from   *bufio.Reader
}

// advance reads the next record. The error is io.EOF after the last one.
func (r *sortedRun) advance() error {
	b, err := r.from.Peek(maxRecordBytes)
	if err != nil && (len(b) < fixedBytes || !errors.Is(err, io.EOF)) {
		return err
	}
	_, err = r.from.Discard(r.record.decode(b))
	return err
}

// runHeap is a heap whose first run has the earliest record.
type runHeap []*sortedRun

func (h runHeap) Len() int      { return len(h) }
func (h runHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *runHeap) Push(r any)   { *h = append(*h, r.(*sortedRun)) }

func (h runHeap) Less(i, j int) bool {
	a, b := h[i], h[j]
	return a.record.time < b.record.time || a.record.time == b.record.time && a.number < b.number
}

func (h *runHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
