package ffmpeg

import (
	"slices"

	"rookery/internal/derive/video/mp4"
)

const (
	// encoderDelay is the most frames by which the encoder's pyramid of B-frames reorders.
	encoderDelay = 2
	// lookBack is a number of samples among which, in any source, the last two in display order are.
	lookBack = 64
)

// displayRanks returns the position of each sample in display order.
func displayRanks(samples []mp4.Sample) []int {
	ranks := make([]int, len(samples))
	for rank, i := range mp4.DisplayOrder(samples) {
		ranks[i] = rank
	}
	return ranks
}

// numbered replaces the times of samples with those of a constant rate, in the same order. So ffmpeg
// sees no gap and no time twice, and a time selects exactly one frame.
func numbered(samples []mp4.Sample) []mp4.Sample {
	ranks, delay := displayRanks(samples), 0
	for i, rank := range ranks {
		delay = max(delay, i-rank)
	}
	for i, rank := range ranks {
		s := &samples[i]
		s.Decode, s.Present, s.Duration = int64(i)*frameTicks, int64(rank+delay)*frameTicks, frameTicks
	}
	return samples
}

// shownTimes returns the presentation times of those samples that the track shows, in rising order. numbers has the
// same samples, with the times that are wanted.
func shownTimes(t *mp4.Track, samples, numbers []mp4.Sample) []int64 {
	times := make([]int64, 0, len(samples))
	for i, s := range samples {
		if t.Shows(s) {
			times = append(times, numbers[i].Present)
		}
	}
	slices.Sort(times)
	return times
}

// retime gives the encoded frames of a cut their times. The nth in display order gets the source's nth
// presentation time. The nth in decode order is decoded at the presentation time two frames earlier in
// the whole track, so segments that were made apart fit together. It fails if the frames do not fit.
func retime(encoded []mp4.Sample, t *mp4.Track, c mp4.Cut) bool {
	if len(encoded) != c.Shown || c.Shown == 0 {
		return false
	}
	samples := t.Samples(max(c.First-lookBack, 0), c.End)
	times := shownTimes(t, samples, samples)
	step := min(int64(float64(t.Timescale)/max(t.FrameRate(), 1)), times[0]/encoderDelay)
	if times[0] == t.Opening() { // the first picture is held again below, so that it gets the long duration itself
		times[0] += t.Lead
	}
	times = slices.Insert(times, 0, times[0]-2*step, times[0]-step) // for the first frames of the track
	times = times[len(times)-len(encoded)-encoderDelay:]
	for i, rank := range displayRanks(encoded) {
		if rank+encoderDelay < i {
			return false
		}
		s := &encoded[i]
		s.Decode, s.Present, s.Duration = times[i], times[rank+encoderDelay], uint32(times[i+1]-times[i])
	}
	if s := &encoded[0]; c.First == 0 {
		s.Decode, s.Present, s.Duration = s.Decode-t.Lead, s.Present-t.Lead, s.Duration+uint32(t.Lead)
	}
	if c.End == t.Len() {
		encoded[len(encoded)-1].Duration += uint32(t.Trail)
	}
	return true
}
