package purge

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"rookery/internal/object"
)

// underMarks returns a state with n marks of prefixes in bucket "b". Twenty of them cover
// deepName.
func underMarks(n int) *State {
	s := joined()
	for i := range n {
		name := fmt.Sprintf("photos/%04d/%04d/", i/100, i%100)
		if i < 20 {
			name = deepName[:len(deepName)*(i+1)/20]
		}
		s.Apply(uint64(i)+1, order(i%2 == 0, Scope{Prefix, "b", name}))
	}
	s.Apply(uint64(n)+1, order(false, Scope{Prefix, "b", "another/"})) // newer than every purge index in the benchmarks
	return s
}

const deepName = "videos/2026/11/25/camera-0017/segments/part-000123.ts"

// checkedKeys are covered by one, none and many marks.
var checkedKeys = []object.Key{
	keyOf("b", "photos/0050/0077/picture.jpg"),
	keyOf("b", "documents/2026/a name of usual length.pdf"),
	keyOf("b", deepName),
}

func BenchmarkJudge(b *testing.B) {
	for _, marks := range []int{0, 100, 10_000, 100_000} {
		s := underMarks(marks)
		for _, key := range checkedKeys {
			b.Run(fmt.Sprintf("%d floors/%.6s", marks, key.Name), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					s.Judge(key, nil, indexAt(uint64(marks)))
				}
			})
		}
	}
}

func BenchmarkJudgeTags(b *testing.B) {
	s := joined()
	for i := range uint64(10_000) {
		s.Apply(i+1, order(false, Scope{Tag, "b", fmt.Sprint("tag", i)}))
	}
	tags := tagged("one", "two", "tag77")
	b.ReportAllocs()
	for b.Loop() {
		s.Judge(keyOf("b", "k"), tags, indexAt(5000))
	}
}

// BenchmarkApply measures a purge with different numbers of existing marks.
func BenchmarkApply(b *testing.B) {
	for _, marks := range []int{0, 10_000, 100_000} {
		s := underMarks(marks)
		o := order(false, Scope{Prefix, "b", "photos/0050/"})
		b.Run(fmt.Sprintf("%d floors", marks), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				s.Apply(s.PurgeIndex().Applied+1, o)
			}
		})
	}
}

// TestJudgeDoesNotAllocate matters because Judge runs on every cache hit.
func TestJudgeDoesNotAllocate(t *testing.T) {
	s := underMarks(1000)
	s.Apply(5000, order(false, Scope{Object, "b", "k"}, Scope{Bucket, "c", ""}))
	for _, key := range checkedKeys {
		if n := testing.AllocsPerRun(100, func() { s.Judge(key, nil, indexAt(999)) }); n > 0 {
			t.Errorf("Judge of %v: %v allocations", key, n)
		}
	}
}

// BenchmarkSnapshot uses as many marks as a council keeps.
func BenchmarkSnapshot(b *testing.B) {
	s := underMarks(200_000)
	snapshot := s.AppendSnapshot(nil)
	b.Run("append", func(b *testing.B) {
		for b.Loop() {
			s.AppendSnapshot(snapshot[:0])
		}
		b.ReportMetric(float64(len(snapshot)), "bytes")
	})
	b.Run("restore", func(b *testing.B) {
		for b.Loop() {
			if err := joined().Restore(snapshot); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkTrim also reports the longest time that a cache hit waits meanwhile.
func BenchmarkTrim(b *testing.B) {
	s := underMarks(200_000)
	stop, waited := make(chan struct{}), make(chan time.Duration)
	go func() {
		var longest time.Duration
		for {
			select {
			case <-stop:
				waited <- longest
				return
			default:
			}
			began := time.Now()
			s.Judge(checkedKeys[0], nil, indexAt(200_000))
			longest = max(longest, time.Since(began))
		}
	}()
	for b.Loop() {
		s.MergeMarks(s.PurgeIndex().Applied+1, "b", 1)
	}
	close(stop)
	b.ReportMetric(float64((<-waited).Microseconds()), "µs-longest-wait")
}

// BenchmarkJudgeWritten uses a full table: the bucket has had three million writes.
func BenchmarkJudgeWritten(b *testing.B) {
	s := joined()
	for i := range uint64(3_000_000) {
		s.Apply(i+1, order(false, Scope{Object, "b", strconv.FormatUint(i, 36)}))
	}
	for _, key := range checkedKeys {
		b.Run(fmt.Sprintf("%.6s", key.Name), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				s.Judge(key, nil, indexAt(2_999_999))
			}
		})
	}
	b.Run("snapshot", func(b *testing.B) {
		for b.Loop() {
			b.ReportMetric(float64(len(s.AppendSnapshot(nil))), "bytes")
		}
	})
}
