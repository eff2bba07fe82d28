package video

import (
	"errors"
	"slices"
	"strconv"

	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/derive/video/mp4"
	"rookery/internal/object"
)

// The names of tracks, beside those of the configured renditions.
const (
	trackVideo   = "video"
	trackAudio   = "audio"
	trackUpright = "upright"
)

// upright replaces a rotated source, because some players ignore the matrix in a fragmented MP4. Smaller sources keep
// their size.
var upright = ffmpeg.Rendition{Height: 1080}

func nameOf(r ffmpeg.Rendition) string { return strconv.Itoa(r.Height) + "p" }

// trackOf returns the source of a named track; nil if the file has none.
func trackOf(index *mp4.Index, name string) *mp4.Track {
	if name == trackAudio {
		return index.Audio
	}
	return index.Video
}

// stream is an entry of the master playlist, without the sound that all entries share.
type stream struct {
	name          string
	codecs        string
	width, height int   // 0 for sound alone
	peak, average int64 // bits per second; average is 0 if it is unknown
}

// offer lists the streams of a file, in the order of the master playlist.
type offer struct {
	streams  []stream
	refusals map[string]*object.DeriveError // why configured renditions cannot be made
}

// offerOf returns the remuxed source, and the renditions in d that are not larger than it and can be made.
func offerOf(index *mp4.Index, d *description) *offer {
	video := index.Video
	if video == nil {
		return &offer{streams: []stream{remuxed(trackAudio, index.Audio)}}
	}
	o := &offer{refusals: map[string]*object.DeriveError{}}
	if d.program != "" {
		width, height := video.Display()
		for _, r := range d.renditions {
			if r.Height <= min(width, height) {
				o.add(nameOf(r), r, video, d.memory)
			}
		}
		if video.Rotation != 0 && o.add(trackUpright, upright, video, d.memory) {
			return o
		}
	}
	o.streams = slices.Insert(o.streams, 0, remuxed(trackVideo, video))
	return o
}

func remuxed(name string, t *mp4.Track) stream {
	s := stream{name: name, codecs: t.Codecs}
	if name == trackVideo {
		s.width, s.height = t.Display()
	}
	s.peak, s.average = t.Bandwidth()
	return s
}

// add adds a rendition unless there is one of its size, and reports whether the track can be transcoded to it.
func (o *offer) add(name string, r ffmpeg.Rendition, video *mp4.Track, memory int64) bool {
	plan, err := r.Plan(video)
	if err == nil {
		err = plan.CheckMemory(video, memory)
	}
	if err != nil {
		o.refusals[name], _ = errors.AsType[*object.DeriveError](err)
		return false
	}
	hasSize := func(s stream) bool { return s.width == plan.Width && s.height == plan.Height }
	if !slices.ContainsFunc(o.streams, hasSize) {
		o.streams = append(o.streams,
			stream{name: name, codecs: plan.Codecs, width: plan.Width, height: plan.Height, peak: plan.Bandwidth})
	}
	return true
}
