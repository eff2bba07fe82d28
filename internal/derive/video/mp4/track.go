package mp4

import (
	"bytes"
	"encoding/binary"
	"iter"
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

	blocks     []block
	count      int
	length     int64 // the sum of the durations
	start, end int64 // of the presentation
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
	t.length += int64(s.Duration)
	t.start, t.end = min(t.start, s.Present), max(t.end, s.Present+int64(s.Duration))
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

// Duration returns the sum of the samples' durations.
func (t *Track) Duration() time.Duration { return t.Time(t.length) }

// FrameRate returns the average number of samples in a second.
func (t *Track) FrameRate() float64 {
	return float64(t.count) * float64(t.Timescale) / float64(t.length)
}
