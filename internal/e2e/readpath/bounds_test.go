package readpath

import (
	"math"
	"runtime"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// TestAllocations takes the best of several batches, because the node's periodic work allocates too, and a busy machine
// can cause hedges.
func TestAllocations(t *testing.T) {
	if testkit.RaceEnabled {
		t.Skip("the race detector allocates")
	}
	const batches, batch = 9, 200
	for _, kind := range kinds {
		t.Run(kind.name, func(t *testing.T) {
			w := newWorld(t, kind, batches*batch)
			requests, bodies := w.s3.requests.Load(), w.s3.fullResponses.Load()
			got := math.Inf(1)
			for range batches {
				// AllocsPerRun sends one more request than it counts.
				got = min(got, testing.AllocsPerRun(batch-1, func() { w.send(); w.receive() }))
			}
			requests, bodies = w.s3.requests.Load()-requests, w.s3.fullResponses.Load()-bodies
			if requests < batches*batch || (bodies > 0) != kind.isMiss {
				t.Fatalf("S3 got %d requests and sent %d bodies, want %d requests, and bodies only for misses",
					requests, bodies, batches*batch)
			}
			t.Logf("%.0f allocations", got)
			if got > kind.maxAllocations {
				t.Errorf("got %.0f allocations for a request, want at most %.0f", got, kind.maxAllocations)
			}
		})
	}
}

// maxFrames is the bound for Rookery's own frames, including inlined functions and closures.
const maxFrames = 45

// TestFrames counts the frames while a request waits for S3's response.
func TestFrames(t *testing.T) {
	for _, kind := range kinds {
		t.Run(kind.name, func(t *testing.T) {
			w := newWorld(t, kind, 1)
			before := w.s3.requests.Load()
			var frames []string
			func() {
				w.s3.paused.Lock()
				defer w.s3.paused.Unlock()
				w.send()
				testkit.Until(t, "a reader waits for a fetch, and the fetch for S3's socket", func() bool {
					if w.s3.requests.Load() > before {
						frames = framesToS3(goroutines())
					}
					return frames != nil
				})
			}()
			w.receive()
			report := t.Logf
			if len(frames) > maxFrames {
				report = t.Errorf
			}
			report("got %d frames, want at most %d:\n%s", len(frames), maxFrames, strings.Join(frames, "\n"))
		})
	}
}

// goroutine is a part of a stack dump.
type goroutine struct {
	status string   // the first line, such as "goroutine 7 [IO wait]:"
	frames []string // the functions of Rookery, the outermost first
}

func goroutines() (all []goroutine) {
	dump := make([]byte, 4<<20)
	for text := range strings.SplitSeq(string(dump[:runtime.Stack(dump, true)]), "\n\n") {
		lines := strings.Split(text, "\n")
		g := goroutine{status: lines[0]}
		for _, line := range slices.Backward(lines) {
			if call, isOwn := strings.CutPrefix(line, "rookery/"); isOwn {
				g.frames = append(g.frames, call[:strings.LastIndexByte(call, '(')])
			}
		}
		all = append(all, g)
	}
	return all
}

// passes reports whether the goroutine is in a package whose path begins with prefix.
func (g goroutine) passes(prefix string) bool {
	return slices.ContainsFunc(g.frames, func(frame string) bool { return strings.HasPrefix(frame, prefix) })
}

// framesToS3 returns the frames of the reader's goroutine, followed by those of the fetch's. It returns nil unless both
// are waiting. A hedge has fewer frames than the fetch that it belongs to, so framesToS3 takes the deepest candidate.
func framesToS3(all []goroutine) []string {
	var reader, fetch goroutine
	for _, g := range all {
		isWaiting := !strings.Contains(g.status, "[runn") && !strings.Contains(g.status, "[syscall")
		if isWaiting && g.passes("gateway") && g.passes("node") {
			reader = g
		}
		readsFromS3 := strings.Contains(g.status, "[IO wait") && g.passes("node") && g.passes("internal/origin")
		if readsFromS3 && len(g.frames) > len(fetch.frames) {
			fetch = g
		}
	}
	switch {
	case reader.frames == nil || fetch.frames == nil:
		return nil
	case reader.status == fetch.status: // the same goroutine
		return reader.frames
	}
	return slices.Concat(reader.frames, fetch.frames)
}
