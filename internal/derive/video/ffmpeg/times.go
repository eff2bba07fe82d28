package ffmpeg

import (
	"cmp"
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
	order, ranks := make([]int, len(samples)), make([]int, len(samples))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(samples[a].Present, samples[b].Present) })
	for rank, i := range order {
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

// presentationTimes returns the times of samples in rising order.
func presentationTimes(samples []mp4.Sample) []int64 {
	times := make([]int64, len(samples))
	for i, s := range samples {
		times[i] = s.Present
	}
	slices.Sort(times)
	return times
}

// retime gives the encoded frames of a cut their times. The nth in display order gets the source's nth
// presentation time. The nth in decode order is decoded at the presentation time two frames earlier in
// the whole track, so segments that were made apart fit together. It fails if the frames do not fit.
func retime(encoded []mp4.Sample, t *mp4.Track, c mp4.Cut) bool {
	if len(encoded) != c.End-c.First {
		return false
	}
	times := presentationTimes(t.Samples(max(c.First-lookBack, 0), c.End))
	step := min(int64(float64(t.Timescale)/max(t.FrameRate(), 1)), times[0]/encoderDelay)
	times = slices.Insert(times, 0, times[0]-2*step, times[0]-step) // for the first frames of the track
	times = times[len(times)-len(encoded)-encoderDelay:]
	for i, rank := range displayRanks(encoded) {
		if rank+encoderDelay < i {
			return false
		}
		s := &encoded[i]
		s.Decode, s.Present, s.Duration = times[i], times[rank+encoderDelay], uint32(times[i+1]-times[i])
	}
	return true
}
