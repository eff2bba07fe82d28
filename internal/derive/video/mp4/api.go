package mp4

import (
	"context"
	"errors"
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

// Track is a track of an Index.
type Track struct {
	Format
	Cuts []Cut // at least one; video and audio may have different numbers
}

// Read reads the index of a file of size bytes.
func Read(context.Context, Ranges, int64, Limits) (*Index, error) { return nil, errors.ErrUnsupported }

// ReadMemory returns the most bytes that Read allocates for a file of size bytes.
func (l Limits) ReadMemory(int64) int64 { return 0 }

// Memory returns the bytes that the index holds.
func (x *Index) Memory() int64 { return 0 }

// FrameAt returns the video sample that a player shows at a time of the source (without Shift),
// and the key frame at which a decoder must begin. ok is false past the end, and without video.
func (x *Index) FrameAt(time.Duration) (from, frame int, ok bool) { return 0, 0, false }

// Len returns the number of samples.
func (t *Track) Len() int { return 0 }

// Samples returns a new slice of the samples from first to before end, as far as they exist.
func (t *Track) Samples(first, end int) []Sample { return nil }

// Duration returns the sum of the samples' durations.
func (t *Track) Duration() time.Duration { return 0 }

// FrameRate returns the average number of samples in a second.
func (t *Track) FrameRate() float64 { return 0 }

// Bandwidth returns bits per second for BANDWIDTH and AVERAGE-BANDWIDTH.
func (t *Track) Bandwidth() (peak, average int64) { return 0, 0 }

// Independent reports whether every segment can be decoded without the one before it.
func (t *Track) Independent() bool { return false }

// Segment returns segment n, counted from 0, as one fragment. It allocates
// Cuts[n].Bytes and at most SegmentOverhead more.
func (t *Track) Segment(ctx context.Context, r Ranges, n int) ([]byte, error) { return nil, errors.ErrUnsupported }

// SegmentOverhead is the most that Segment and ReadFragment allocate beside their result.
const SegmentOverhead = 16 << 20

// ReadFragment reads samples of the track from the file, and returns them as
// fragment n with the times that they have in samples.
func (t *Track) ReadFragment(ctx context.Context, r Ranges, n int, samples []Sample) ([]byte, error) {
	return nil, errors.ErrUnsupported
}

// Init returns the init segment of a stream with this one track.
func (f *Format) Init() []byte { return nil }

// Fragment returns fragment n of samples whose offsets point into data. It uses the first
// sample's Decode, and each sample's Duration, Key and difference of Present and Decode.
func Fragment(n int, samples []Sample, data []byte) []byte { return nil }

// ParseFragments reads a fragmented MP4 with one track, as ffmpeg writes it. The samples'
// offsets point into data, and their times are those of the fragments.
func ParseFragments(data []byte) (*Format, []Sample, error) { return nil, nil, errors.ErrUnsupported }

// AACFormat returns the format of AAC-LC with 1 to 6 or 8 channels. Its timescale is the sample rate.
func AACFormat(sampleRate, channels int) (*Format, error) { return nil, errors.ErrUnsupported }
