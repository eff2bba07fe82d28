package video

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/videotest"
)

// probed is ffprobe's view of one track.
type probed struct {
	Packets []packet
	Streams []struct {
		Codec         string `json:"codec_name"`
		Width, Height int
		Frames        int `json:"nb_read_frames,string"`
	}
}

type packet struct {
	Present float64 `json:"pts_time,string"`
	Decode  float64 `json:"dts_time,string"`
	Hash    string  `json:"data_hash"`
}

// run returns a program's output. Its messages fail the test, because they are about damaged input.
func run(t *testing.T, program string, args ...string) []byte {
	t.Helper()
	var messages bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, append([]string{"-v", "error"}, args...)...)
	cmd.Stderr, cmd.Env = &messages, []string{} // no proxy
	out, err := cmd.Output()
	if err != nil || messages.Len() > 0 {
		t.Fatalf("%s %q: %v\n%.1000s", program, args, err, &messages)
	}
	return out
}

// probe decodes a track of a file or playlist. track is "v" or "a".
func probe(t *testing.T, input, track string) (p probed) {
	t.Helper()
	out := run(t, "ffprobe", "-threads", "1", "-select_streams", track, "-count_frames", "-show_data_hash", "CRC32", "-of", "json",
		"-show_entries", "packet=pts_time,dts_time,data_hash:stream=codec_name,width,height,nb_read_frames", input)
	if err := json.Unmarshal(out, &p); err != nil || len(p.Streams) != 1 || len(p.Packets) == 0 {
		t.Fatalf("%s: %v: %.500s", input, err, out)
	}
	return p
}

func (p *probed) times() (sorted []float64) {
	for _, packet := range p.Packets {
		sorted = append(sorted, packet.Present)
	}
	slices.Sort(sorted)
	return sorted
}

func TestFFprobeFindsEveryPacket(t *testing.T) {
	c := start(t, transcoded)
	for _, clip := range []struct {
		name string
		videotest.Clip
		trim          string // is hidden at the start by an edit list
		source, small string
	}{
		{"b-frames", videotest.Clip{}, "", "320x180", "160x90"},
		{"variable-rate", videotest.Clip{VariableRate: true, FastStart: true}, "", "320x180", "160x90"},
		{"late-audio", videotest.Clip{AudioDelay: 0.7, MOV: true}, "", "320x180", "160x90"},
		{"trimmed", videotest.Clip{}, "0.6", "320x180", "160x90"},
		{"rotated", videotest.Clip{Rotation: 90}, "", "180x320", "90x160"},
		{"hevc", videotest.Clip{HEVC: true}, "", "320x180", "160x90"},
		{"hevc-open-gop", videotest.Clip{HEVC: true, OpenGOP: true}, "", "320x180", "160x90"},
	} {
		t.Run(clip.name, func(t *testing.T) {
			clip.Seconds, clip.Width, clip.Height = 14, 320, 180
			content, path := save(t, clip.Make(t), clip.trim)
			c := &cluster{t: t, nodes: c.nodes, client: c.client, files: c.files}
			c.put(clip.name, content)
			streams := c.streams(clip.name)
			if len(streams) != 3 || streams[""] == nil || streams[clip.source] == nil || streams[clip.small] == nil {
				t.Fatalf("the streams are %v, want audio, %s and %s", streams, clip.source, clip.small)
			}
			c.getShuffled(streams)
			video, audio := probe(t, path, "v"), probe(t, path, "a")
			shifts := []float64{
				c.compare(streams[clip.source], "v", video, clip.Rotation == 0), // or else it is turned upright
				c.compare(streams[clip.small], "v", video, false),
				c.compare(streams[""], "a", audio, true),
			}
			if clip.Rotation != 0 {
				asStored := *streams[clip.source]
				asStored.address = strings.Replace(asStored.address, "upright", "video", 1)
				shifts = append(shifts, c.compare(&asStored, "v", video, true))
			}
			if slices.Max(shifts)-slices.Min(shifts) > tolerance {
				t.Errorf("the streams are out of step: they are shifted by %v s", shifts)
			}
			run(t, "ffprobe", c.url(2, "/"+bucket+"/"+clip.name+"?hls"))
			t.Logf("%d and %d packets, shifted by %.4f s", len(video.Packets), len(audio.Packets), shifts)
		})
	}
}

// save writes a clip to a file, and returns both. With trim, an edit list hides the clip's first seconds.
func save(t *testing.T, content []byte, trim string) ([]byte, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "clip")
	err := os.WriteFile(path, content, 0o600)
	if err == nil && trim != "" {
		run(t, "ffmpeg", "-ss", trim, "-i", path, "-c", "copy", path+".mp4")
		path += ".mp4"
		content, err = os.ReadFile(path)
	}
	testkit.Must(t, err)
	return content, path
}

// getShuffled requests all segments in a random order, each through another node than the one before.
func (c *cluster) getShuffled(streams map[string]*stream) {
	var all []string
	for _, s := range streams {
		all = append(append(all, s.init), s.segments...)
	}
	slices.Sort(all)
	for i, at := range rand.New(rand.NewPCG(3, 7)).Perm(len(all)) {
		c.get(i, all[at], http.StatusOK)
	}
}

// tolerance is in seconds. An edit list counts in milliseconds.
const tolerance = 0.0011

// compare compares a stream with the source's track, and returns by how many seconds it is later.
func (c *cluster) compare(s *stream, track string, source probed, isCopy bool) (shift float64) {
	t := c.t
	t.Helper()
	got := probe(t, c.url(1, s.address), track)
	// The times before 0 are hidden by the source's edit list. A stream has silence, priming or hidden frames there.
	all := got.times()
	want := slices.DeleteFunc(source.times(), func(at float64) bool { return at < -1e-5 })
	extra := len(all) - len(want)
	if extra < 0 || len(s.segments) < 3 || track == "v" && len(all) != map[bool]int{true: len(source.Packets), false: len(want)}[isCopy] {
		t.Fatalf("%s has %d packets in %d segments, and the source shows %d", s.address, len(all), len(s.segments), len(want))
	}
	shift = all[extra] - want[0]
	if limit := map[string]float64{"v": 0.01, "a": 0.05}[track]; math.Abs(all[0]-shift) > limit {
		t.Errorf("%s begins at %f, and the film at %f", s.address, all[0], shift)
	}
	for i, at := range want {
		if math.Abs(all[extra+i]-at-shift) > 1e-5 {
			t.Fatalf("%s: frame %d is at %f, want %f + %f", s.address, i, all[extra+i], at, shift)
		}
	}
	for i, p := range got.Packets {
		switch same := i + len(source.Packets) - len(got.Packets); {
		case p.Decode > p.Present || i > 0 && p.Decode <= got.Packets[i-1].Decode:
			t.Fatalf("%s: the times of packet %d are out of order: %v", s.address, i, got.Packets[max(0, i-1):i+1])
		case isCopy && same >= 0 && p.Hash != source.Packets[same].Hash:
			t.Fatalf("%s: packet %d has other bytes", s.address, i)
		}
	}
	c.checkStream(s, got, isCopy)
	return shift
}

// checkStream compares a stream with what its playlists say.
func (c *cluster) checkStream(s *stream, got probed, isCopy bool) {
	c.t.Helper()
	st := got.Streams[0]
	if st.Frames != len(got.Packets) {
		c.t.Errorf("%s: %d packets give %d frames", s.address, len(got.Packets), st.Frames)
	}
	if size := fmt.Sprintf("%dx%d", st.Width, st.Height); !isCopy && (size != s.resolution || st.Codec != "h264") {
		c.t.Errorf("%s is %s of %s, want H.264 of %s", s.address, st.Codec, size, s.resolution)
	}
	var listed float64
	for _, seconds := range s.seconds {
		listed += seconds
	}
	// The packets' span lacks the duration of the last frame.
	if times := got.times(); math.Abs(listed-(times[len(times)-1]-times[0])) > 0.25 {
		c.t.Errorf("%s lists %f s, and has frames from %f to %f", s.address, listed, times[0], times[len(times)-1])
	}
}
