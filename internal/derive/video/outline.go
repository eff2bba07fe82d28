package video

import (
	"encoding/binary"
	"slices"
	"sort"
	"time"

	"rookery/internal/derive/video/mp4"
	"rookery/internal/object"
)

// outline is what the handler needs of an index. It is a small variant, so the client's node refuses an address that
// does not exist without a job, and serves hits without the index.
type outline struct {
	Segments map[string]int                 // by the name of the track
	Refusals map[string]*object.DeriveError // see offer
	End      time.Duration                  // the first time without a frame; 0 without video
}

func outlineOf(index *mp4.Index, d *description) *outline {
	offered := offerOf(index, d)
	o := &outline{Segments: map[string]int{}, Refusals: offered.refusals}
	for _, s := range offered.streams {
		o.Segments[s.name] = len(trackOf(index, s.name).Cuts)
	}
	for _, name := range [...]string{trackVideo, trackAudio} { // a node without ffmpeg may have written the playlist
		if t := trackOf(index, name); t != nil {
			o.Segments[name] = len(t.Cuts)
		}
	}
	for step := time.Duration(1) << 52; step > 0; step /= 2 { // a binary search in 100 days
		if _, _, ok := index.FrameAt(o.End + step - 1); ok {
			o.End += step
		}
	}
	return o
}

// check returns an error unless the video has what an address names.
func (o *outline) check(a address) error {
	count, isOffered := o.Segments[a.track]
	switch {
	case a.part == partPoster && o.End == 0:
		return errNoPicture
	case a.part == partPoster && time.Duration(a.number) >= o.End:
		return errPastEnd
	case a.part == partPoster:
		return nil
	case o.Refusals[a.track] != nil:
		return o.Refusals[a.track]
	case !isOffered:
		return errNoTrack
	case a.number >= int64(count):
		return errNoSegment
	}
	return nil
}

// timesWindow is the part of a video whose frame times are one variant.
const timesWindow = 20 * time.Second

// frameTimes has the rising times at which frames begin, in nanoseconds of 8 bytes each. The first is that of the frame
// which is shown when its window begins. With it, all times within a frame give one poster.
type frameTimes []byte

const timeBytes = 8

func frameTimesOf(index *mp4.Index, window int64) frameTimes {
	video, from := index.Video, time.Duration(window)*timesWindow
	times := []time.Duration{0}
	for _, cut := range video.Cuts {
		for _, sample := range video.Samples(cut.First, cut.End) {
			switch at := roundedUp(sample.Present, video.Timescale) - index.Shift; {
			case at <= from:
				times[0] = max(times[0], at)
			case at < from+timesWindow:
				times = append(times, at)
			}
		}
	}
	slices.Sort(times)
	encoded := make(frameTimes, 0, timeBytes*len(times))
	for _, at := range times {
		encoded = binary.BigEndian.AppendUint64(encoded, uint64(at))
	}
	return encoded
}

// roundedUp returns the first nanosecond that is not before a tick.
func roundedUp(ticks int64, timescale uint32) time.Duration {
	scale, second := int64(timescale), int64(time.Second)
	return time.Duration(ticks/scale*second + (ticks%scale*second+scale-1)/scale)
}

// snap returns the time at which the frame begins that is shown at a time of the window.
func (f frameTimes) snap(at int64) int64 {
	nth := func(i int) int64 { return int64(binary.BigEndian.Uint64(f[i*timeBytes:])) }
	later := sort.Search(len(f)/timeBytes, func(i int) bool { return nth(i) > at })
	if later == 0 {
		return 0
	}
	return nth(later - 1)
}
