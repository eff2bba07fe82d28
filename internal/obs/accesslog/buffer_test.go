package accesslog_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/obs/accesslog"
)

// file records each write separately. before is called first and may fail the write or block it.
type file struct {
	mu     sync.Mutex
	writes []string
	before func(text string) (int, error)
}

func (f *file) Write(p []byte) (int, error) {
	if f.before != nil {
		if n, err := f.before(string(p)); err != nil {
			f.took(string(p[:n]))
			return n, err
		}
	}
	f.took(string(p))
	return len(p), nil
}

func (f *file) took(text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.writes = append(f.writes, text)
}

func (f *file) text() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return strings.Join(f.writes, "")
}

// buffered runs a test with a Buffer in front of a file, in a bubble with its own clock.
func buffered(t *testing.T, story func(t *testing.T, b *accesslog.Buffer, f *file, lost func() uint64)) {
	synctest.Test(t, func(t *testing.T) {
		f, set := &file{}, metrics.NewSet()
		b := accesslog.NewBuffer(f, set)
		story(t, b, f, set.GetOrCreateCounter("rookery_log_lost_total").Get)
	})
}

func has(t *testing.T, f *file, want string) {
	t.Helper()
	synctest.Wait()
	if got := f.text(); got != want {
		t.Errorf("the file has %.200q, want %.200q", got, want)
	}
}

func TestLinesAreWrittenTogether(t *testing.T) {
	buffered(t, func(t *testing.T, b *accesslog.Buffer, f *file, _ func() uint64) {
		time.Sleep(time.Hour) // no line is due
		b.Add([]byte("one\n"))
		time.Sleep(accesslog.Delay - 1)
		b.Add([]byte("two\n"))
		has(t, f, "")
		time.Sleep(time.Nanosecond)
		has(t, f, "one\ntwo\n")
		b.Add([]byte("three\n"))
		time.Sleep(accesslog.Delay)
		has(t, f, "one\ntwo\nthree\n")
		long := strings.Repeat("x", 1023) + "\n"
		for range 65 {
			b.Add([]byte(long))
		}
		has(t, f, "one\ntwo\nthree\n"+strings.Repeat(long, 64)) // 64 KiB are written without a delay
		huge := strings.Repeat("y", 200<<10) + "\n"
		b.Add([]byte(huge))
		b.Close()
		has(t, f, "one\ntwo\nthree\n"+strings.Repeat(long, 65)+huge)
		if len(f.writes) != 5 {
			t.Errorf("%d writes", len(f.writes))
		}
	})
}

// Lines of other loggers are in the file when Write returns, after all earlier lines.
func TestOtherLinesAreWrittenAtOnce(t *testing.T) {
	buffered(t, func(t *testing.T, b *accesslog.Buffer, f *file, _ func() uint64) {
		b.Add([]byte("request\n"))
		fmt.Fprint(b, "warning\n")
		if got := f.text(); got != "request\nwarning\n" {
			t.Errorf("the file has %q", got)
		}
		b.Hurry()
		b.Add([]byte("last\n"))
		time.Sleep(time.Millisecond)
		has(t, f, "request\nwarning\nlast\n")
		b.Close()
	})
}

// A blocked pipe delays a request once, for StallTimeout, and uses limited memory. Buffered lines are
// written when the pipe is read again.
func TestBlockedWriter(t *testing.T) {
	buffered(t, func(t *testing.T, b *accesslog.Buffer, f *file, lost func() uint64) {
		read := make(chan struct{})
		f.before = func(string) (int, error) { <-read; return 0, nil }
		const lines = 4096
		line := func(i int) string { return fmt.Sprintf("%01023d\n", i) }
		began := time.Now()
		for i := range lines {
			b.Add([]byte(line(i)))
		}
		kept := lines - int(lost())
		fmt.Fprint(b, "warning\n")
		if took := time.Since(began); took != accesslog.StallTimeout {
			t.Errorf("held up for %s", took)
		}
		if kept < 900 || kept > 1100 {
			t.Errorf("%d lines of 1 KiB are kept", kept)
		}
		close(read)
		synctest.Wait()
		b.Add([]byte("after\n"))
		b.Close()
		var want strings.Builder
		for i := range kept {
			want.WriteString(line(i))
		}
		has(t, f, want.String()+"after\n")
		if n := lines + 1 - kept; lost() != uint64(n) {
			t.Errorf("%d lines are counted as lost, want %d", lost(), n)
		}
	})
}

// A process with a blocked log can still exit.
func TestCloseOfABlockedWriter(t *testing.T) {
	buffered(t, func(t *testing.T, b *accesslog.Buffer, f *file, lost func() uint64) {
		read := make(chan struct{})
		f.before = func(string) (int, error) { <-read; return 0, nil }
		b.Add([]byte("one\n"))
		began := time.Now()
		b.Close()
		if took := time.Since(began); took != accesslog.StallTimeout {
			t.Errorf("Close took %s", took)
		}
		b.Add([]byte("late\n"))
		fmt.Fprint(b, "late\n")
		if lost() != 2 {
			t.Errorf("%d lines lost", lost())
		}
		close(read)
		has(t, f, "one\n")
	})
}

// A writer slower than the requests delays them, and no line is lost.
func TestASlowWriter(t *testing.T) {
	buffered(t, func(t *testing.T, b *accesslog.Buffer, f *file, lost func() uint64) {
		f.before = func(string) (int, error) { time.Sleep(accesslog.StallTimeout * 9 / 10); return 0, nil }
		line := strings.Repeat("x", 1023) + "\n"
		var all sync.WaitGroup
		for range 32 {
			all.Go(func() {
				for range 128 {
					b.Add([]byte(line))
				}
			})
		}
		all.Wait()
		b.Close()
		if lost() != 0 || f.text() != strings.Repeat(line, 32*128) {
			t.Errorf("%d lines lost, %d bytes written", lost(), len(f.text()))
		}
	})
}

// Lines are lost and counted while the disk is full. After a partly written line the next one
// begins on a new line.
func TestAFullDisk(t *testing.T) {
	buffered(t, func(t *testing.T, b *accesslog.Buffer, f *file, lost func() uint64) {
		full, takes := errors.New("no space left on device"), 5
		f.before = func(text string) (int, error) {
			if takes < 0 {
				return 0, nil
			}
			return min(takes, len(text)), full
		}
		b.Add([]byte("one\n"))
		b.Add([]byte("two\n"))
		fmt.Fprint(b, "three\n")
		takes = 0
		fmt.Fprint(b, "four\n")
		if lost() != 3 {
			t.Errorf("%d lines lost, want two, three and four", lost())
		}
		takes = -1
		fmt.Fprint(b, "five\n")
		b.Close()
		has(t, f, "one\nt\nfive\n")
	})
}

// With many concurrent writers, each line appears once and complete, in the order of its writer.
func TestManyWriters(t *testing.T) {
	const writers, lines = 16, 2000
	f := &file{}
	b := accesslog.NewBuffer(f, metrics.NewSet())
	var all sync.WaitGroup
	for w := range writers {
		all.Go(func() {
			for i := range lines {
				line := fmt.Appendf(nil, "%d %d %s\n", w, i, strings.Repeat("x", i%300))
				if i%500 == 250 {
					_, _ = b.Write(line)
				} else {
					b.Add(line)
				}
			}
		})
	}
	all.Wait()
	b.Close()
	var next [writers]int
	for line := range bytes.Lines([]byte(f.text())) {
		var w, i int
		var rest string
		_, _ = fmt.Sscanf(string(line), "%d %d %s", &w, &i, &rest)
		if i != next[w] || rest != strings.Repeat("x", i%300) {
			t.Fatalf("after line %d of writer %d: %q", next[w]-1, w, line)
		}
		next[w]++
	}
	for w, n := range next {
		if n != lines {
			t.Errorf("writer %d has %d lines", w, n)
		}
	}
}
