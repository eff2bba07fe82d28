package video

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/derive/video/mp4"
	"rookery/internal/testkit/videotest"
)

func indexOf(t *testing.T, film videotest.Film) *mp4.Index {
	file := film.File()
	index, err := mp4.Read(t.Context(), file.Ranges, file.Size(), mp4.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	return index
}

func TestTimesSnapToTheBeginningOfTheirFrame(t *testing.T) {
	index := indexOf(t, videotest.Film{Seconds: 45})
	end := outlineOf(index, &description{}).End
	if end != 45*time.Second {
		t.Fatalf("the video ends at %s", end)
	}
	frameAt := func(at time.Duration) int {
		_, frame, _ := index.FrameAt(at)
		return frame
	}
	const ms = time.Millisecond // FrameAt rounds to ticks
	random := rand.New(rand.NewPCG(1, 2))
	times := []time.Duration{0, ms, timesWindow - ms, timesWindow, timesWindow + ms, end - ms}
	for range 200 {
		times = append(times, time.Duration(random.Int64N(int64(end))).Truncate(ms))
	}
	for _, at := range times {
		got := time.Duration(frameTimesOf(index, int64(at/timesWindow)).snap(int64(at)))
		if frameAt(got) != frameAt(at) || got > 0 && frameAt(got-ms) == frameAt(at) {
			t.Errorf("%s snaps to %s", at, got)
		}
	}
}

func TestOnlyRenditionsThatFitIntoTheMemoryAreOffered(t *testing.T) {
	index := indexOf(t, videotest.Film{FrameBytes: 200_000}) // 40 Mbit/s, as from a phone
	index.Video.Width, index.Video.Height = 3840, 2160
	for _, c := range []struct {
		rotation         int
		mebibytes        int64
		offered, refused string
	}{
		{0, 1024, "video 720p 1080p", ""},
		{0, 512, "video 720p", "1080p"},
		{0, 256, "video", "720p 1080p"},
		{90, 1024, "720p 1080p", ""},
		{90, 512, "video 720p", "1080p upright"},
	} {
		index.Video.Rotation = c.rotation
		d := &description{program: "abc", renditions: []ffmpeg.Rendition{{Height: 720}, {Height: 1080}}, memory: c.mebibytes << 20}
		var offered []string
		for _, s := range offerOf(index, d).streams {
			offered = append(offered, s.Name)
		}
		if got := strings.Join(offered, " "); got != c.offered {
			t.Errorf("%+v: %s are offered", c, got)
		}
		for name := range strings.FieldsSeq(c.refused) {
			err := outlineOf(index, d).check(address{part: partMedia, track: name})
			if err == nil || !strings.Contains(err.Error(), "derive.memory") {
				t.Errorf("%+v: %s gives %v", c, name, err)
			}
		}
	}
}

func TestMediaPlaylist(t *testing.T) {
	p := playlist{index: indexOf(t, videotest.Film{}), version: someVersion}
	const want = `#EXTM3U
#EXT-X-VERSION:7
#EXT-X-INDEPENDENT-SEGMENTS
#EXT-X-TARGETDURATION:4
#EXT-X-PLAYLIST-TYPE:VOD
#EXT-X-MAP:URI="./a?t&hls=0123456789abcdef-video-init.mp4"
#EXTINF:4.000000,
./a?t&hls=0123456789abcdef-video-0.m4s
#EXTINF:4.000000,
./a?t&hls=0123456789abcdef-video-1.m4s
#EXTINF:2.000000,
./a?t&hls=0123456789abcdef-video-2.m4s
#EXT-X-ENDLIST
`
	l := links{path: "./a", credentials: func(query string) (string, error) { return "t&" + query, nil }}
	got, err := l.complete(nil, p.media(trackVideo))
	if err != nil || string(got) != want {
		t.Errorf("got %v and\n%s", err, got)
	}
	l.kept = strings.Repeat("t", maxPlaylistBytes/4)
	if _, err = l.complete(nil, p.media(trackVideo)); !errors.Is(err, errLongPlaylist) {
		t.Errorf("a long token gives %v", err)
	}
}

func TestAACIsOfferedBeforeOtherSounds(t *testing.T) {
	for _, c := range []struct {
		codec         mp4.Codec
		program, want string
	}{
		{mp4.AAC, "abc", "audio"}, {mp4.Opus, "", "audio"}, {mp4.AC3, "abc", "aac audio"}, {mp4.PCM, "abc", "aac"}, {mp4.PCM, "", ""},
	} {
		index, d := indexOf(t, videotest.Film{}), &description{program: c.program}
		index.Audio.Codec = c.codec
		o := outlineOf(index, d)
		var names []string
		for _, s := range o.Sounds {
			names = append(names, s.Name)
			if err := o.check(address{part: partSegment, track: s.Name, number: 2}); err != nil {
				t.Errorf("%+v: %s gives %v", c, s.Name, err)
			}
		}
		isRefused := o.check(address{part: partMedia, track: trackVideo}) != nil
		if strings.Join(names, " ") != c.want || isRefused != (c.want == "") || o.check(address{part: partPoster}) != nil {
			t.Errorf("%+v: the outline is %+v", c, o)
		}
	}
}
