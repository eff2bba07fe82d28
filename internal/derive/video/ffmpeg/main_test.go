package ffmpeg

import (
	"context"
	"errors"
	"log/slog"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rookery/internal/derive/video/mp4"
	"rookery/internal/derive/worker"
	"rookery/internal/object"
	"rookery/internal/testkit/videotest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var installed = sync.OnceValues(func() (*Program, error) { return Find(context.Background()) })

// open returns a runner with the installed ffmpeg, and a file for it.
func open(t *testing.T, file []byte) (Runner, Source) {
	t.Helper()
	program, err := installed()
	if errors.Is(err, exec.ErrNotFound) {
		t.Skip("ffmpeg is not installed")
	}
	if err != nil || program.CannotEncode != nil {
		t.Fatal(program, err)
	}
	pool := worker.NewPool(worker.Options{
		Limits: worker.Limits{Memory: 1024 * mib, Workers: 1, Queue: 1, Timeout: time.Hour},
		Log:    slog.New(slog.NewTextHandler(t.Output(), nil)),
	})
	t.Cleanup(pool.Close)
	index, err := mp4.Read(t.Context(), videotest.Ranges(file), int64(len(file)), mp4.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	return Runner{program, pool}, Source{Index: index, Ranges: videotest.Ranges(file), ProgramID: program.ID}
}

// body returns a function that takes the results of a run that has to succeed.
func body(t *testing.T) func(*worker.Output, error) []byte {
	return func(out *worker.Output, err error) []byte {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		out.Release()
		return out.Body
	}
}

// rendition returns the init segment and the others, which it makes from the last to the first.
func rendition(t *testing.T, r Runner, s Source, to Rendition) [][]byte {
	t.Helper()
	parts := make([][]byte, 1+len(s.Index.Video.Cuts))
	for n := len(parts) - 2; n >= 0; n-- {
		parts[1+n] = body(t)(r.Video(t.Context(), s, to, n))
	}
	parts[0] = body(t)(r.Init(t.Context(), s, to))
	return parts
}

func wantStatus(t *testing.T, err error, status int, inMessage string) {
	t.Helper()
	if e, ok := errors.AsType[*object.DeriveError](err); !ok || e.Status != status || !strings.Contains(e.Message, inMessage) {
		t.Errorf("got %v, want status %d with %q", err, status, inMessage)
	}
}

// pictures decodes all frames of a file as a player shows them, as RGB of the given size.
func pictures(t *testing.T, path, size string) []byte {
	return videotest.Run(t, "ffmpeg", "-xerror", "-threads", "1", "-i", path, "-an", "-fps_mode", "passthrough", "-s", size,
		"-enc_time_base", "1/90000", "-sws_flags", "bicubic+accurate_rnd+full_chroma_int", "-pix_fmt", "rgb24", "-f", "rawvideo", "-")
}

// distance is the mean square of the differences.
func distance(a, b []byte) (mean float64) {
	for i := range a {
		d := float64(a[i]) - float64(b[i])
		mean += d * d / float64(len(a))
	}
	return mean
}

// nearest returns the number of the picture that differs least from one, and their distance.
func nearest(pictures, one []byte) (best int, least float64) {
	for n := range len(pictures) / len(one) {
		if d := distance(one, pictures[n*len(one):]); n == 0 || d < least {
			best, least = n, d
		}
	}
	return best, least
}
