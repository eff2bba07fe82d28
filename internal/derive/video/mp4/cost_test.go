//go:build unix

package mp4_test

import (
	"syscall"
	"testing"
	"time"

	"rookery/internal/derive/video/mp4"
	"rookery/internal/derive/video/videotest"
)

// cpuTime returns the CPU time that f costs this process, or its children.
func cpuTime(t *testing.T, who int, f func()) time.Duration {
	now := func() int64 {
		var usage syscall.Rusage
		if err := syscall.Getrusage(who, &usage); err != nil {
			t.Fatal(err)
		}
		return usage.Utime.Nano() + usage.Stime.Nano()
	}
	before := now()
	f()
	return time.Duration(now() - before)
}

// Each round reads the index again and makes both tracks' segments, of 4 s at 5 Mbit/s.
func TestRemuxCostsAFifthOfFFmpeg(t *testing.T) {
	data := videotest.Clip{Seconds: 4, Rate: "30", Args: []string{
		"-b:v", "5M", "-maxrate", "5M", "-bufsize", "1M", "-x264-params", "nal-hrd=cbr", // filler makes up the rate
	}}.Make(t)
	source, target := videotest.Write(t, data), videotest.Write(t)
	theirs := cpuTime(t, syscall.RUSAGE_CHILDREN, func() {
		videotest.Run(t, "ffmpeg", "-y", "-i", source, "-c", "copy", "-movflags", "empty_moov+frag_keyframe", target)
	})
	const rounds = 20
	ours := cpuTime(t, syscall.RUSAGE_SELF, func() {
		for range rounds {
			x := readBytes(t, data)
			for _, track := range []*mp4.Track{x.Video, x.Audio} {
				if _, err := track.Segment(t.Context(), videotest.Ranges(data), 0); err != nil {
					t.Fatal(err)
				}
			}
		}
	}) / rounds
	t.Logf("%d bytes: %v, and %v for ffmpeg", len(data), ours, theirs)
	if len(data) < 2e6 || 5*ours > theirs {
		t.Error("remuxing costs more than a fifth of ffmpeg's time, or the clip is too small")
	}
}
