package config

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"rookery/internal/derive/image/spec"
)

// Video configures the playlists and posters of a bucket's videos. It is the zero value unless it is enabled.
type Video struct {
	Enabled       bool
	Renditions    []Rendition
	Ahead         int      // transcoded segments that are made before a player asks for them
	MaxIndexBytes int64    // of a source's moov box
	Addresses     string   // AddressesOfName or AddressesOfQuery
	Ladder        []string // suffixes of names
}

// The forms of the addresses in a playlist.
const (
	AddressesOfName  = "name"  // ./film.mp4?hls=…
	AddressesOfQuery = "query" // ?hls=…
)

var ladderSuffix = matching("suffix", regexp.MustCompile(`^[A-Za-z0-9._@-]{1,32}$`).MatchString,
	"%q: want 1 to 32 letters, digits, dots, dashes, underscores or @")

// Rendition is a size to which videos are transcoded.
type Rendition struct {
	Height  int
	Bitrate int // the most bits per second; 0 for the usual rate of the height
}

const (
	lowestRendition, highestRendition = 16, 2160
	mostRenditions                    = 8
)

func (v *Video) section() value {
	return switched(v, &v.Enabled, "Serve MP4 and MOV [videos](../features/video.md) as HLS and posters", keys{
		key("renditions", renditionList(&v.Renditions), "[360, {height: 720, bitrate: 2500k}]",
			"Sizes that ffmpeg transcodes to, beside the source. Each is a height, or a map of the keys below. "+
				"A video is not offered in a size above its own"),
		key("ahead", units(&v.Ahead, 1, 2, 0, 16), "4",
			"Segments that idle workers transcode in advance"),
		key("max_index", size(&v.MaxIndexBytes, 32*mib, 1024, 256*mib), "64MiB",
			"Limit on `moov` and `moof` boxes. Two hours at 30 fps need about 6 MiB"),
		key("addresses", choice(&v.Addresses, AddressesOfName, oneOf(AddressesOfName, AddressesOfQuery)...), "query",
			"How a playlist's URLs begin. "+
				"`query` suits proxies that rename the file, but breaks VLC and GStreamer"),
		key("ladder", texts(&v.Ladder, ladderSuffix), "[_360, _720]",
			"Suffixes of pre-encoded files, such as `video_360.mp4`, for one playlist. "+
				"The client needs access to each"),
	}, v.check)
}

func (v *Video) check(s *section) {
	for i, r := range v.Renditions {
		isSame := func(other Rendition) bool { return other.Height == r.Height }
		switch {
		case r.Height%2 != 0:
			s.fail("renditions", "the height %d is odd: H.264 needs an even one", r.Height)
		case r.Height > 0 && slices.ContainsFunc(v.Renditions[:i], isSame):
			s.fail("renditions", "has the height %d twice", r.Height)
		}
	}
	if len(v.Renditions) > mostRenditions {
		s.fail("renditions", "want at most %d", mostRenditions)
	}
	switch {
	case len(v.Ladder) > mostRenditions:
		s.fail("ladder", "want at most %d", mostRenditions)
	case len(slices.Compact(slices.Sorted(slices.Values(v.Ladder)))) < len(v.Ladder):
		s.fail("ladder", "has a suffix twice")
	case len(v.Ladder) > 0 && v.Addresses == AddressesOfQuery:
		s.fail("ladder", "needs addresses with the name of each file: leave out `addresses: query`")
	}
}

func (r *Rendition) keys() keys {
	return keys{
		key("height", units(&r.Height, 1, 0, lowestRendition, highestRendition).must(), "720",
			"The shorter side in pixels, an even number"),
		key("bitrate", bitrate(&r.Bitrate, 16_000, 100_000_000).as("", "by the height: 3M for 720"), "2500k",
			"Maximum bits per second"),
	}
}

// renditionList is a list of sections, each of which may be just its height.
func renditionList(to *[]Rendition) value {
	v := list(to, (*Rendition).keys)
	v.schema = schema{"items": orReference(schema{"type": "integer"})}
	v.read = func(s *section, key string) {
		for i, item := range s.items(key) {
			if isMapping(s.doc.resolve(item)) {
				one := s.doc.newSection(fmt.Sprintf("%s[%d]", s.key(key), i), positionOf(item), item)
				*to = append(*to, *readNew(one, (*Rendition).keys))
				continue
			}
			heights, _ := scalars(s, key, []ast.Node{item}, "a height",
				func(v scalar) (int, string) { return v.integer(lowestRendition, highestRendition) })
			for _, height := range heights {
				*to = append(*to, Rendition{Height: height})
			}
		}
	}
	return v.as("list of heights or maps", "none")
}

// bitrate is a number of bits per second, such as 800k or 3M. The default is none.
func bitrate(to *int, lowest, highest int) value {
	parse := func(v scalar) (int, string) {
		text := strings.NewReplacer("k", "e3", "M", "e6").Replace(strings.TrimSpace(v.text))
		rate, err := strconv.ParseFloat(text, 64)
		if err != nil || !(rate >= float64(lowest) && rate <= float64(highest)) {
			return 0, fmt.Sprintf("want bits per second from %s to %s, got %q",
				formatBitrate(lowest), formatBitrate(highest), v.source)
		}
		return int(rate), ""
	}
	return scalarOf(to, 0, "a bitrate such as 800k or 3M", parse, from(lowest, formatBitrate)).
		described("bitrate "+formatBitrate(lowest)+"–"+formatBitrate(highest),
			schema{"type": []string{"string", "integer"}})
}

func formatBitrate(rate int) string {
	if rate%1_000_000 == 0 {
		return strconv.Itoa(rate/1_000_000) + "M"
	}
	return strconv.FormatFloat(float64(rate)/1000, 'f', -1, 64) + "k"
}

// PosterImages returns the settings for the bucket's posters. If its images are off, these are their defaults, and
// clients may choose the parameters.
func (b *Bucket) PosterImages() *Images {
	if b.Images.Enabled {
		return &b.Images
	}
	var other Bucket
	other.imagesSection().reset()
	other.Images.Allow, other.Images.Qualities.AVIF = AllowAny, spec.DefaultAVIFQuality
	return &other.Images
}
