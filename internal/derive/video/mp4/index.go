package mp4

import (
	"cmp"
	"context"
	"math"
	"time"
)

// Index lists the samples of a file's video and audio track. It does not
// change after Read, and is safe for concurrent use.
type Index struct {
	Video, Audio *Track // one of them may be nil

	// Shift is added to all times so that none is negative. It is a whole
	// number of seconds: one, unless an edit list hides more than that.
	Shift time.Duration
}

// Read reads the index of a file of size bytes. Of several video or audio
// tracks it takes the first that it supports, and prefers enabled ones.
func Read(ctx context.Context, r Ranges, size int64, limits Limits) (*Index, error) {
	limits = limits.withDefaults()
	body, err := readMoov(ctx, r, size, limits.MoovBytes)
	if err != nil {
		return nil, err
	}
	video, audio, err := chooseSources(body)
	if err != nil {
		return nil, err
	}
	switch count := video.count() + audio.count(); {
	case count > int64(limits.Samples):
		return nil, refuse(ErrTooLarge, "the file has %d samples, more than %d", count, limits.Samples)
	case count > size:
		return nil, refuse(ErrMalformed, "the file has more samples than bytes")
	}
	x := &Index{}
	var hidden time.Duration
	if video != nil {
		if x.Video, err = video.track(size, 0); err != nil {
			return nil, err
		}
		hidden = video.format.Time(max(video.edit.delay-x.Video.start, 0))
	}
	if audio != nil {
		// The sound begins with the picture, and a decoder needs the encoder's priming before that.
		const priming = 4096
		lead := audio.format.ticks(hidden) + rescale(priming, uint32(audio.format.SampleRate), audio.format.Timescale)
		if x.Audio, err = audio.track(size, lead); err != nil {
			return nil, err
		}
	}
	x.shift()
	if err := x.cut(limits.SegmentBytes); err != nil {
		return nil, err
	}
	return x, nil
}

func (x *Index) tracks() (tracks []*Track) {
	for _, t := range []*Track{x.Video, x.Audio} {
		if t != nil {
			tracks = append(tracks, t)
		}
	}
	return tracks
}

// shift moves both tracks by the same time. It leaves half a second before
// the first decode time, for the delay of an encoder that retimes the samples.
func (x *Index) shift() {
	x.Shift = time.Second
	for _, t := range x.tracks() {
		x.Shift = max(x.Shift, (t.Time(-t.blocks[0].decode) + 1500*time.Millisecond).Truncate(time.Second))
	}
	for _, t := range x.tracks() {
		ticks := t.ticks(x.Shift)
		t.start, t.end = t.start+ticks, t.end+ticks
		for i := range t.blocks {
			t.blocks[i].decode += ticks
		}
	}
}

// Memory returns the bytes that the index holds: about 7 for each sample, or 4 MB for a film of two hours.
func (x *Index) Memory() int64 {
	const trackBytes, blockBytes, cutBytes = 512, 40, 48
	total := 0
	for _, t := range x.tracks() {
		total += trackBytes + cap(t.entry) + cap(t.blocks)*blockBytes + cap(t.Cuts)*cutBytes
		for _, b := range t.blocks {
			total += cap(b.packed)
		}
	}
	return int64(total)
}

// FrameAt returns the video sample that a player shows at a time of the source (without Shift),
// and the key frame at which a decoder must begin. ok is false past the end, and without video.
func (x *Index) FrameAt(at time.Duration) (from, frame int, ok bool) {
	t := x.Video
	if t == nil || at < 0 || at > 2*maxDuration || at+x.Shift >= t.Time(t.end) {
		return 0, 0, false
	}
	n := 0
	for n+1 < len(t.Cuts) && t.Cuts[n+1].Start <= at+x.Shift {
		n++
	}
	// The frame can be a leading frame of the next segment.
	first, end := t.Cuts[n].First, t.Cuts[min(n+1, len(t.Cuts)-1)].End
	from, frame = first, first
	target, best := t.ticks(at+x.Shift), int64(math.MinInt64)
	key, previousKey, keyTime := first, first, int64(0)
	for i, s := range t.all(first, end) {
		if s.Key {
			key, previousKey, keyTime = i, key, s.Present
		}
		if s.Present > target || s.Present <= best {
			continue
		}
		from, frame, best = key, i, s.Present
		if s.Present < keyTime {
			from = previousKey
		}
	}
	return from, frame, true
}

// chooseSources returns the video and the audio track. One of them may be nil.
func chooseSources(body []byte) (video, audio *source, err error) {
	moov, err := parseBoxes(body)
	switch {
	case err != nil:
		return nil, nil, err
	case moov.get("cmov") != nil:
		return nil, nil, refuse(ErrContainer, "the index is compressed (cmov)")
	}
	traks, err := parseTraks(moov)
	if err != nil {
		return nil, nil, err
	}
	if moov.get("mvex") != nil {
		return nil, nil, errFragmented()
	}
	movieScale := timescaleOf(moov.get("mvhd"))
	video, videoErr := chooseSource(traks, videoHandler, movieScale)
	audio, audioErr := chooseSource(traks, audioHandler, movieScale)
	if err = cmp.Or(videoErr, audioErr); err == nil && video == nil && audio == nil {
		err = refuse(ErrCodec, "the file has no video and no audio")
	}
	return video, audio, err
}
