// Package videotest makes MP4 files for tests and benchmarks: clips that ffmpeg
// encodes, and films that Go describes without holding their samples.
package videotest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// Clip describes a file that ffmpeg makes. The zero value is 9 seconds of 64x48 H.264
// at 10 frames a second, with B-frames, a key frame every 1.5 s, a rising tone in AAC,
// and moov at the end. So it has two segments.
type Clip struct {
	Seconds       float64
	Width, Height int
	Rate          string // frames in a second, such as "30000/1001"
	KeyEvery      int    // frames; 15

	HEVC, OpenGOP    bool
	VariableRate     bool    // drops frames unevenly
	Rotation         int     // clockwise: 0, 90, 180 or 270
	AudioDelay       float64 // seconds, as an empty edit
	NoAudio, NoVideo bool
	MOV, FastStart   bool
	Args             []string // more of ffmpeg's output options; they win
}

// Make returns the clip's bytes. It skips the test if ffmpeg is not installed.
func (c Clip) Make(t testing.TB) []byte {
	t.Helper()
	path := filepath.Join(t.TempDir(), "clip")
	Run(t, "ffmpeg", append(c.arguments(), path)...)
	data, err := os.ReadFile(path)
	testkit.Must(t, err)
	if c.Rotation != 0 {
		// The option for this differs between versions of ffmpeg. The first track is the video.
		moov := bytes.LastIndex(data, []byte("mvhd"))
		copy(data[moov+bytes.Index(data[moov:], []byte("tkhd"))+44:], matrix(c.Rotation))
	}
	return data
}

func (c Clip) arguments() []string {
	seconds := cmp.Or(c.Seconds, 9)
	in, out := "-nostdin -filter_threads 1", " -threads 1 -fflags +bitexact"
	if !c.NoVideo {
		in += fmt.Sprintf(" -f lavfi -i testsrc2=s=%dx%d:r=%s:d=%g",
			cmp.Or(c.Width, 64), cmp.Or(c.Height, 48), cmp.Or(c.Rate, "10"), seconds)
		out += c.videoOptions()
	}
	if !c.NoAudio {
		in += fmt.Sprintf(" -itsoffset %g -f lavfi -i aevalsrc=sin(2*PI*(300+20*t)*t)/2:s=22050:d=%g",
			c.AudioDelay, seconds-c.AudioDelay)
		out += " -c:a aac -aac_coder fast -b:a 32k"
	}
	if c.FastStart {
		out += " -movflags +faststart"
	}
	out += map[bool]string{false: " -f mp4", true: " -f mov"}[c.MOV]
	return append(strings.Fields(in+out), c.Args...)
}

func (c Clip) videoOptions() string {
	open := map[bool]int{true: 1}[c.OpenGOP]
	keys := fmt.Sprintf("keyint=%d:min-keyint=%[1]d:scenecut=0:bframes=3:b-adapt=0:open-gop=%d",
		cmp.Or(c.KeyEvery, 15), open)
	options := " -c:v libx264 -preset veryfast -x264-params " + keys
	if c.HEVC {
		options = " -c:v libx265 -preset ultrafast -tag:v hvc1 -x265-params log-level=error:pools=none:" + keys
	}
	if c.VariableRate {
		options += " -vf select='not(eq(mod(n,7),3)+between(mod(n,23),10,14))'"
	}
	return options + " -pix_fmt yuv420p -fps_mode passthrough"
}

func matrix(rotation int) []byte {
	cos, sin := []int64{1, 0, -1, 0}[rotation/90]<<16, []int64{0, 1, 0, -1}[rotation/90]<<16
	return Words(cos, sin, 0, -sin, cos, 0, 0, 0, 1<<30)
}

// Run runs ffmpeg or ffprobe and returns its output. It skips the test if
// the program is not installed, and fails it if the program fails.
func Run(t testing.TB, program string, args ...string) []byte {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("%s is not installed", program)
	}
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, append([]string{"-v", "error"}, args...)...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, stderr.Bytes())
	}
	return out
}

// Write writes the parts to one temporary file, and returns its path.
func Write(t testing.TB, parts ...[]byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "video.mp4")
	testkit.Must(t, os.WriteFile(path, bytes.Join(parts, nil), 0o600))
	return path
}

// Ranges returns a reader of data's ranges. It is assignable to mp4.Ranges.
func Ranges(data []byte) func(context.Context, []byte, int64) error {
	return func(_ context.Context, p []byte, offset int64) error {
		if offset < 0 || offset+int64(len(p)) > int64(len(data)) {
			return fmt.Errorf("%d bytes at %d are outside a file of %d", len(p), offset, len(data))
		}
		copy(p, data[offset:])
		return nil
	}
}
