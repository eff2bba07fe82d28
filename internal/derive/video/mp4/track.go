package mp4

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"sort"
	"time"
)

// Sample is a frame of video or audio. Its times are in ticks of the track's
// timescale, after the edit list and with Index.Shift.
type Sample struct {
	Offset   int64 // in the file
	Decode   int64
	Present  int64 // never before Decode
	Size     uint32
	Duration uint32 // until the next sample's decode time
	Key      bool
}

// Track is a track of an Index. Its first sample is a key frame.
type Track struct {
	Format
	Cuts []Cut // at least one; video and audio may have different numbers
	// Language is a code of ISO 639-2, or "" if it is unknown.
	Language string
	// Lead and Trail are the ticks by which the first picture is shown earlier, and the last one longer, than in the
	// file. Then the video covers the sound.
	Lead, Trail int64

	blocks     []block
	count      int
	length     int64    // the sum of the durations
	start, end int64    // of the presentation
	shown      interval // see Shows

	// The following are as in the file, before the video is fitted to its edit and to the sound.
	firstKey       time.Duration
	rate, peakRate float64
}

const blockSamples = 128

// block holds blockSamples samples, or fewer at the track's end. Each is four varints: the size
// with the key flag, the gap after the previous sample, and the changes of the duration and of
// the delay from decoding to presentation.
type block struct {
	offset, decode int64 // of the first sample
	packed         []byte
}

// packer appends samples to a track. Each must begin when the one before it ends.
type packer struct {
	track    *Track
	previous Sample
	buffer   []byte
}

func (p *packer) add(s Sample) {
	t := p.track
	if t.count%blockSamples == 0 {
		p.flush()
		t.blocks = append(t.blocks, block{offset: s.Offset, decode: s.Decode})
		p.previous = Sample{Offset: s.Offset}
	}
	b := binary.AppendUvarint(p.buffer, uint64(s.Size)<<1|uint64(bit(s.Key)))
	b = binary.AppendVarint(b, s.Offset-p.previous.Offset-int64(p.previous.Size))
	b = binary.AppendVarint(b, int64(s.Duration)-int64(p.previous.Duration))
	p.buffer = binary.AppendVarint(b, s.Present-s.Decode-(p.previous.Present-p.previous.Decode))
	p.previous = s
	t.count++
	t.include(s)
}

func (p *packer) flush() {
	if len(p.buffer) > 0 {
		p.track.blocks[len(p.track.blocks)-1].packed = bytes.Clone(p.buffer)
		p.buffer = p.buffer[:0]
	}
}

// all yields the samples from first to before end, with their numbers. Both must be within the track.
func (t *Track) all(first, end int) iter.Seq2[int, Sample] {
	return func(yield func(int, Sample) bool) {
		var s Sample
		var packed []byte
		signed := func() int64 {
			v, n := binary.Varint(packed)
			packed = packed[n:]
			return v
		}
		for i := first - first%blockSamples; i < end; i++ {
			if i%blockSamples == 0 {
				b := t.blocks[i/blockSamples]
				s, packed = Sample{Offset: b.offset, Decode: b.decode, Present: b.decode}, b.packed
			}
			sizeAndKey, n := binary.Uvarint(packed)
			packed = packed[n:]
			elapsed := int64(s.Duration)
			s.Offset += int64(s.Size) + signed()
			s.Duration = uint32(elapsed + signed())
			s.Decode += elapsed
			s.Present += elapsed + signed()
			s.Size, s.Key = uint32(sizeAndKey>>1), sizeAndKey&1 == 1
			if i >= first && !yield(i, s) {
				return
			}
		}
	}
}

// include adds a sample to the track's length, start and end.
func (t *Track) include(s Sample) {
	t.length += int64(s.Duration)
	t.start, t.end = min(t.start, s.Present), max(t.end, s.Present+int64(s.Duration))
}

// measure computes the length, the start and the end again, after samples have changed.
func (t *Track) measure() {
	t.length, t.start, t.end = 0, math.MaxInt64, math.MinInt64
	for _, s := range t.all(0, t.count) {
		t.include(s)
	}
}

// move makes all samples later.
func (t *Track) move(ticks int64) {
	t.start, t.end = t.start+ticks, t.end+ticks
	for i := range t.blocks {
		t.blocks[i].decode += ticks
	}
}

// Len returns the number of samples.
func (t *Track) Len() int { return t.count }

// Samples returns a new slice of the samples from first to before end, as far as they exist.
func (t *Track) Samples(first, end int) []Sample {
	first, end = max(first, 0), min(end, t.count)
	if first >= end {
		return nil
	}
	samples := make([]Sample, 0, end-first)
	for _, s := range t.all(first, end) {
		samples = append(samples, s)
	}
	return samples
}

// Between returns the samples of a sound that play between two times.
func (t *Track) Between(from, until time.Duration) (samples []Sample) {
	first, end := t.ticks(max(from, 0)), t.ticks(until)
	later := sort.Search(len(t.blocks), func(i int) bool { return t.blocks[i].decode > first })
	for _, s := range t.all(max(later-1, 0)*blockSamples, t.count) {
		if s.Decode >= end || len(samples) == maxSegmentSamples {
			break
		}
		if s.Decode+int64(s.Duration) > first {
			samples = append(samples, s)
		}
	}
	return samples
}

// KeyBefore returns the last key frame before a sample, or 0 if there is none.
func (t *Track) KeyBefore(sample int) (key int) {
	later := sort.Search(len(t.Cuts), func(n int) bool { return t.Cuts[n].First >= sample })
	for i, s := range t.all(t.Cuts[max(later-1, 0)].First, sample) {
		if s.Key {
			key = i
		}
	}
	return key
}

// FrameRate returns the average number of samples in a second of the file.
func (t *Track) FrameRate() float64 { return t.rate }

// PeakFrameRate returns the highest number of pictures in a second of the file, for FRAME-RATE.
func (t *Track) PeakFrameRate() float64 { return t.peakRate }

// measurePeakRate counts the frames of each second, because single durations are rounded or uneven. It leaves out the
// last frame, whose duration the writer has guessed.
func (t *Track) measurePeakRate() {
	var frames, ticks int64
	rate := func() float64 { return float64(frames) * float64(t.Timescale) / float64(ticks) }
	for _, s := range t.all(0, t.count-1) {
		if frames, ticks = frames+1, ticks+int64(s.Duration); ticks >= int64(t.Timescale) {
			t.peakRate, frames, ticks = max(t.peakRate, rate()), 0, 0
		}
	}
	if t.peakRate == 0 {
		t.peakRate = t.rate
	}
}
