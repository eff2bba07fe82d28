package mp4

import (
	"math"
	"slices"
	"time"
)

const (
	// SegmentDuration is the least time from one cut of the video to the next.
	SegmentDuration = 4 * time.Second
	// longestAudio cuts the audio where the video has no key frame for long.
	longestAudio = 30 * time.Second
)

// Cut describes a segment. It is never empty.
type Cut struct {
	First, End int           // its samples in decode order, without End
	Start      time.Duration // the presentation time of First, with Index.Shift
	Duration   time.Duration // the sum of its samples' durations, for EXTINF
	Bytes      int64         // the length of what Track.Segment returns

	// DecodeFrom is the sample at which a decoder must begin to show every
	// frame of the segment. It is First, or the key frame before it if the
	// segment begins with an open group of pictures.
	DecodeFrom int
}

// cut cuts the video at key frames, and the audio where the video is cut.
func (x *Index) cut(limit int64) error {
	isDue := func(last, at time.Duration) bool { return at-last >= SegmentDuration }
	if x.Video != nil {
		if err := x.Video.cut(limit, isDue); err != nil {
			return err
		}
		isDue = x.Video.follow()
	}
	if x.Audio == nil {
		return nil
	}
	return x.Audio.cut(limit, isDue)
}

// follow returns the rule for audio: cut at the first frame from each cut of
// the video t on, and at the usual distance well before and after the video.
func (t *Track) follow() func(last, at time.Duration) bool {
	cuts, start, end := t.Cuts[1:], t.Time(t.start), t.Time(t.end)
	return func(last, at time.Duration) bool {
		for len(cuts) > 0 && cuts[0].Start <= last {
			cuts = cuts[1:]
		}
		if at <= start-SegmentDuration || at >= end+SegmentDuration {
			return at-last >= SegmentDuration
		}
		return len(cuts) > 0 && at >= cuts[0].Start || at-last >= longestAudio
	}
}

// cut sets t.Cuts. isDue gets the times of the last cut and of a key frame.
func (t *Track) cut(limit int64, isDue func(last, at time.Duration) bool) error {
	var (
		c                  *Cut
		ticks              int64 // the duration of c
		key, keyBefore     int   // the last key frame, and the one before c
		firstPresent, data int64 // of c
	)
	for i, s := range t.all(0, t.count) {
		if s.Key {
			if at := t.Time(s.Present); c == nil || ticks > 0 && isDue(c.Start, at) {
				t.Cuts = append(t.Cuts, Cut{First: i, DecodeFrom: i, Start: at})
				c, ticks, data, keyBefore, firstPresent = &t.Cuts[len(t.Cuts)-1], 0, 0, key, s.Present
			}
			key = i
		}
		if s.Present < firstPresent {
			c.DecodeFrom = keyBefore
		}
		ticks, data = ticks+int64(s.Duration), data+int64(s.Size)
		c.End, c.Duration = i+1, time.Duration(ticks)
		c.Bytes = int64(fragmentHeaderSize(c.End-c.First)) + data
		if data > min(limit, math.MaxInt32/2) || c.End-c.First > maxSegmentSamples {
			return refuse(ErrTooLarge, "a segment between key frames has more than %d bytes or %d samples",
				limit, maxSegmentSamples)
		}
	}
	t.Cuts = slices.Clone(t.Cuts)
	for i := range t.Cuts {
		t.Cuts[i].Duration = max(t.Time(int64(t.Cuts[i].Duration)), 1) // it was in ticks until now
	}
	return nil
}

// Independent reports whether every segment can be decoded without the one before it.
func (t *Track) Independent() bool {
	return !slices.ContainsFunc(t.Cuts, func(c Cut) bool { return c.DecodeFrom != c.First })
}

// Bandwidth returns bits per second for BANDWIDTH and AVERAGE-BANDWIDTH. A short
// segment counts together with its neighbour, as RFC 8216 section 4.1 allows.
func (t *Track) Bandwidth() (peak, average int64) {
	rate := func(cuts []Cut) int64 {
		var size, seconds float64
		for _, c := range cuts {
			size, seconds = size+float64(c.Bytes), seconds+c.Duration.Seconds()
		}
		return int64(math.Ceil(min(8*size/seconds, 1e12)))
	}
	average = rate(t.Cuts)
	peak = average
	for i, c := range t.Cuts {
		cuts := t.Cuts[i : i+1]
		if c.Duration < SegmentDuration/2 {
			first := max(i-1, 0)
			cuts = t.Cuts[first:min(first+2, len(t.Cuts))]
		}
		peak = max(peak, rate(cuts))
	}
	return peak, average
}
