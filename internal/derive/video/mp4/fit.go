package mp4

import (
	"cmp"
	"math"
	"slices"
	"time"
)

const (
	// A track may begin later than the film by startSlack, and end earlier by endSlack. Players bridge such gaps.
	startSlack = 250 * time.Millisecond
	endSlack   = time.Second

	// longestHold is the most ticks for which a picture is held, so that its duration fits into a fragment.
	longestHold = math.MaxInt32 / 2
	// fineTimescale has ticks that no viewer notices, and that no player rounds to zero.
	fineTimescale = 90_000
)

// interval is a range of times in ticks, without until.
type interval struct{ from, until int64 }

// Shows reports whether a sample is a part of the film. The others are trimmed off, but a decoder needs them.
func (t *Track) Shows(s Sample) bool { return s.Present >= t.shown.from && s.Present < t.shown.until }

// Opening returns the presentation time of the first picture that is shown, if Lead is not 0.
func (t *Track) Opening() int64 { return t.shown.from }

// fit gives the pictures that an edit hides the shortest duration, since HLS cannot hide them. It holds the first and
// the last picture for as long as the sound plays without pictures.
func (x *Index) fit(e edit) error {
	t := x.Video
	edited := interval{t.start, t.end + 1}
	if move := e.delay + t.ticks(x.Shift); e.isGiven {
		edited = interval{move, move + min(e.end-e.start, edited.until-move)}
	}
	factor, err := t.refineTimescale(edited.from)
	if err != nil {
		return err
	}
	sound := interval{math.MaxInt64 / 2, 0}
	if a := x.Audio; a != nil {
		sound = interval{t.ticks(max(a.Time(a.start), x.Shift)), t.ticks(a.Time(a.end))}
	}
	begin, err := t.fitStart(edited.from*factor, sound.from)
	if err != nil {
		return err
	}
	return t.fitEnd(max(edited.until*factor, begin+1), sound.until)
}

// shortest returns the duration of a hidden picture, in ticks.
func (t *Track) shortest() int64 { return max(int64(t.Timescale/fineTimescale), 1) }

// refineTimescale multiplies the timescale if the pictures before a time would last more than 0.1 s with one tick
// each, and returns the factor.
func (t *Track) refineTimescale(from int64) (factor int64, err error) {
	hidden := uint32(0)
	for _, s := range t.all(0, t.count) {
		if s.Decode >= from {
			break
		}
		hidden += uint32(bit(s.Present < from))
	}
	if factor = fineTimescale / int64(t.Timescale); hidden <= t.Timescale/10 || factor <= 1 {
		return 1, nil
	}
	for first := 0; first < t.count && err == nil; first += blockSamples {
		samples := t.Samples(first, first+blockSamples)
		end := endOf(samples) * factor
		for i := range samples {
			samples[i].Decode *= factor
			samples[i].Present *= factor
		}
		err = t.replace(first, samples, end)
	}
	t.Timescale *= uint32(factor)
	t.measure()
	return factor, err
}

// head returns whole blocks of samples. They include the first one that is presented from a time on, all that are
// presented before it, and all that are presented before the first key frame.
func (t *Track) head(from int64) ([]Sample, error) {
	end, opening, key := 0, int64(math.MaxInt64), t.Samples(0, 1)[0].Present
	for i, s := range t.all(0, t.count) {
		if s.Decode > max(opening, key) {
			break
		}
		if end = i + 1; s.Present >= from {
			opening = min(opening, s.Present)
		}
	}
	if end > maxSegmentSamples {
		return nil, refuse(ErrTooLarge, "more than %d frames are hidden at the start", maxSegmentSamples)
	}
	return t.Samples(0, (end/blockSamples+1)*blockSamples), nil
}

// fitStart moves the pictures before the time from to just before the first one that is shown, and that one to the
// start of the sound if it is late. It returns the time of that picture.
func (t *Track) fitStart(from, soundStart int64) (begin int64, err error) {
	samples, err := t.head(from)
	if err != nil {
		return 0, err
	}
	order, slack, end := DisplayOrder(samples), t.ticks(startSlack), endOf(samples)
	hidden, _ := slices.BinarySearchFunc(order, from, func(i int, at int64) int {
		return cmp.Compare(samples[i].Present, at)
	})
	if hidden == len(order) || hidden > 0 && samples[order[hidden]].Present-from > slack {
		hidden-- // the edit begins within a long picture, as screen recorders write them
	}
	begin = max(samples[order[hidden]].Present, from)
	if begin-soundStart > slack {
		hidden = max(hidden, slices.Index(order, 0)) // no decoder shows a picture before the first key frame
		begin = max(samples[order[hidden]].Present, from)
		t.Lead = min(begin-soundStart, longestHold)
		begin -= t.Lead
	}
	opening := &samples[order[hidden]]
	if hidden == 0 && begin == opening.Present {
		return begin, nil
	}
	opening.Decode, opening.Present = max(opening.Decode+begin-opening.Present, begin-slack), begin
	t.shown.from = begin
	return begin, t.squeeze(0, samples, order[:hidden], interval{begin - int64(hidden)*t.shortest(), end})
}

// fitEnd moves the pictures from the time until on to just after the last one that is shown, and holds that one to the
// end of the sound.
func (t *Track) fitEnd(until, soundEnd int64) error {
	first := t.count - 1
	if until < t.end {
		for i, s := range t.all(0, t.count) {
			if s.Present >= until {
				first = i
				break
			}
		}
	}
	if t.count-first > maxSegmentSamples {
		return refuse(ErrTooLarge, "more than %d frames are hidden at the end", maxSegmentSamples)
	}
	first = max(first-1, 0) / blockSamples * blockSamples // the first of the samples keeps its decode time
	samples := t.Samples(first, t.count)
	hidden := slices.DeleteFunc(DisplayOrder(samples), func(i int) bool { return samples[i].Present < until })
	end := t.end
	if len(hidden) > 0 {
		end, t.shown.until = until, until
	}
	if soundEnd-end > t.ticks(endSlack) {
		t.Trail = min(soundEnd-end, longestHold)
	}
	if len(hidden) == 0 && t.Trail == 0 {
		return nil
	}
	return t.squeeze(first, samples, hidden, interval{end + t.Trail, endOf(samples) + t.Trail})
}

// squeeze presents the hidden samples in their order from at.from on, each for the shortest time, and decodes them as
// late as possible. samples are whole blocks from the sample first on, and their decode times end at at.until.
func (t *Track) squeeze(first int, samples []Sample, hidden []int, at interval) error {
	for rank, i := range hidden {
		samples[i].Present = at.from + int64(rank)*t.shortest()
		samples[i].Decode = samples[i].Present
	}
	next := at.until
	for i := len(samples) - 1; i >= 0; i-- {
		s := &samples[i]
		s.Decode = min(s.Decode, s.Present, next-min(t.shortest(), int64(s.Duration)))
		next = s.Decode
	}
	err := t.replace(first, samples, at.until)
	t.measure()
	return err
}

// DisplayOrder returns the positions of samples, sorted by presentation time.
func DisplayOrder(samples []Sample) []int {
	order := make([]int, len(samples))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(samples[a].Present, samples[b].Present) })
	return order
}

// endOf returns the time at which the decoding of samples ends.
func endOf(samples []Sample) int64 {
	last := samples[len(samples)-1]
	return last.Decode + int64(last.Duration)
}

// replace packs whole blocks of samples again, from the sample first on. Their durations follow from their decode
// times, and the last one lasts until end.
func (t *Track) replace(first int, samples []Sample, end int64) error {
	for i := len(samples) - 1; i >= 0; i-- {
		s := &samples[i]
		if s.Decode < 0 || max(end, s.Present)-s.Decode > math.MaxUint32 {
			return refuse(ErrEdits, "the times of the edited frames do not fit into a segment")
		}
		s.Duration, end = uint32(end-s.Decode), s.Decode
	}
	p := packer{track: new(Track)}
	for _, s := range samples {
		p.add(s)
	}
	p.flush()
	copy(t.blocks[first/blockSamples:], p.track.blocks)
	return nil
}
