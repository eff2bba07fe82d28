package video

import (
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"

	"rookery/internal/testkit"
)

// stream is a media playlist. All addresses are paths with a query, so that any node can be asked.
type stream struct {
	address    string
	resolution string // "" for audio
	init       string
	segments   []string
	seconds    []float64 // of each segment
}

var (
	uriAttribute        = regexp.MustCompile(`URI="([^"]*)"`)
	resolutionAttribute = regexp.MustCompile(`RESOLUTION=(\d+x\d+)`)
)

// streams reads all playlists of a film, as a player would. They are returned by their resolution.
func (c *cluster) streams(key string) map[string]*stream {
	c.t.Helper()
	master, all := "/"+bucket+"/"+key+"?hls", map[string]*stream{}
	lines := c.lines(master)
	for i, line := range lines {
		if strings.HasPrefix(line, "#EXT-X-MEDIA:") {
			all[""] = &stream{address: c.resolve(master, uriAttribute.FindStringSubmatch(line)[1])}
		} else if size := resolutionAttribute.FindStringSubmatch(line); size != nil {
			all[size[1]] = &stream{address: c.resolve(master, lines[i+1]), resolution: size[1]}
		}
	}
	for _, s := range all {
		c.readStream(s)
	}
	return all
}

func (c *cluster) readStream(s *stream) {
	c.t.Helper()
	lines := c.lines(s.address)
	for i, line := range lines {
		if strings.HasPrefix(line, "#EXT-X-MAP:") {
			s.init = c.resolve(s.address, uriAttribute.FindStringSubmatch(line)[1])
		} else if text, ok := strings.CutPrefix(line, "#EXTINF:"); ok {
			seconds, err := strconv.ParseFloat(strings.TrimSuffix(text, ","), 64)
			testkit.Must(c.t, err)
			s.seconds, s.segments = append(s.seconds, seconds), append(s.segments, c.resolve(s.address, lines[i+1]))
		}
	}
	if s.init == "" || len(s.segments) == 0 {
		c.t.Fatalf("%s has no segments: %q", s.address, lines)
	}
}

func (c *cluster) lines(playlist string) []string {
	c.t.Helper()
	text := string(c.get(0, playlist, http.StatusOK))
	if !strings.HasPrefix(text, "#EXTM3U\n") {
		c.t.Fatalf("%s is no playlist: %.200q", playlist, text)
	}
	return strings.Split(text, "\n")
}

func (c *cluster) resolve(playlist, reference string) string {
	c.t.Helper()
	base, err := url.Parse(playlist)
	if err == nil {
		base, err = base.Parse(reference)
	}
	testkit.Must(c.t, err)
	return base.RequestURI()
}
