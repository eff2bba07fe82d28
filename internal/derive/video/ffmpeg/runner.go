package ffmpeg

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"rookery/internal/derive/video/mp4"
	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// The memory of a process, as measured for the table in doc.go.
const (
	mib          = int64(1 << 20)
	processBytes = 48 * mib
	decoderBytes = 32 // for each pixel of the source
	encoderBytes = 88 // for each pixel of a rendition
	pngBytes     = 16 // for each pixel of a frame
)

// interrupted is the exit status of an ffmpeg that has got a signal to end.
const interrupted = 255

// Runner runs ffmpeg within the slots and the memory of a pool. It is safe for concurrent use.
//
// The caller releases each output. An error is one of worker.Pool.Do, one of Source.Ranges,
// object.ErrCannotDerive if the node has another ffmpeg or none, or an *object.DeriveError with a code
// of this package.
type Runner struct {
	Program *Program // nil if this node has none
	Pool    *worker.Pool
}

// Source is a file, and the ffmpeg that must convert it.
type Source struct {
	Index     *mp4.Index
	Ranges    mp4.Ranges // called only after the job has left the queue
	ProgramID string
	OnQueued  func(waits bool) // see worker.Job
}

// Video returns segment n of a rendition. It has the frames that the source's segment n shows, with their
// presentation times, and begins with a key frame.
func (r Runner) Video(ctx context.Context, s Source, to Rendition, n int) (*worker.Output, error) {
	t := s.Index.Video
	plan, err := to.Plan(t)
	if err != nil {
		return nil, err
	}
	if n < 0 || n >= len(t.Cuts) {
		return nil, worker.Refuse(http.StatusNotFound, "NoSuchKey", "The video has no segment %d.", n)
	}
	c := t.Cuts[n]
	convert := func(output []byte) ([]byte, error) {
		_, frames, err := mp4.ParseFragments(output)
		if err != nil || !retime(frames, t, c) {
			return nil, damaged()
		}
		return mp4.Fragment(n, frames, output), nil
	}
	return decodeFrom(t, c.DecodeFrom, func(from int) (*worker.Output, error) {
		original := t.Samples(from, c.End)
		samples := numbered(slices.Clone(original))
		times := shownTimes(t, original[c.First-from:], samples[c.First-from:])
		return r.encode(ctx, s, &plan, encoderInput{samples, times}, convert)
	})
}

// decodeFrom calls decode with a key frame, and again with an earlier one if frames are missing. The key frames of a
// live encoder may be recovery points, after which the picture is complete only by the next one. The index does not
// tell them apart.
func decodeFrom(t *mp4.Track, key int, decode func(from int) (*worker.Output, error)) (*worker.Output, error) {
	out, err := decode(key)
	if !isDamaged(err) || t.Codec != mp4.H264 || key == 0 {
		return out, err
	}
	return decode(t.KeyBefore(t.KeyBefore(key)))
}

// Init returns the init segment of a rendition. It encodes the first frame for that.
func (r Runner) Init(ctx context.Context, s Source, to Rendition) (*worker.Output, error) {
	t := s.Index.Video
	plan, err := to.Plan(t)
	if err != nil {
		return nil, err
	}
	key := numbered(t.Samples(0, 1))
	return r.encode(ctx, s, &plan, encoderInput{key, []int64{key[0].Present}}, func(output []byte) ([]byte, error) {
		format, frames, err := mp4.ParseFragments(output)
		if err != nil || len(frames) == 0 {
			return nil, damaged()
		}
		format.Timescale = t.Timescale
		return format.Init(), nil
	})
}

// encoderInput has numbered samples for the decoder, and the rising times of those that the encoder gets.
type encoderInput struct {
	samples []mp4.Sample
	times   []int64
}

func (r Runner) encode(
	ctx context.Context, s Source, plan *Plan, p encoderInput, convert func([]byte) ([]byte, error),
) (*worker.Output, error) {
	if r.Program != nil && r.Program.CannotEncode != nil {
		return nil, fmt.Errorf("%w: %w", object.ErrCannotDerive, r.Program.CannotEncode)
	}
	// No decoder can show the frames that refer to a group before the first. Its key frame replaces them.
	lost, _ := slices.BinarySearch(p.times, p.samples[0].Present)
	if lost == len(p.times) {
		return nil, damaged()
	}
	command := plan.encoder(len(p.times))
	command.Args = strings.Fields(inputArgs + plan.outputArgs(p.times[lost], p.times[len(p.times)-1], lost))
	command.Convert = convert
	return r.run(ctx, s, p.samples, command)
}

// encoder returns a command with the memory for encoding a number of frames.
func (p *Plan) encoder(frames int) worker.Command {
	// The encoder exceeds a very low rate rather than drop frames.
	pixels := int64(p.Width * p.Height)
	maxOutput := 2*p.segmentBytes(frames) + pixels*int64(frames)/32 + mib/4
	memory := encoderBytes*pixels + toneMemory(p.hdr, pixels)
	return worker.Command{Memory: memory, MaxOutput: maxOutput, Buffers: maxOutput}
}

// addDecoder adds the memory for reading and decoding samples of a track to a command.
func addDecoder(c *worker.Command, t *mp4.Track, samples []mp4.Sample) {
	var total, largest int64
	for _, sample := range samples {
		total, largest = total+int64(sample.Size), max(largest, int64(sample.Size))
	}
	c.Memory += processBytes + decoderBytes*int64(t.Width*t.Height) + 4*largest
	c.Buffers += total + mp4.SegmentOverhead
}

// CheckMemory returns an *object.DeriveError with the status 413 if a segment of the plan's track would reserve more
// than limit bytes.
func (p *Plan) CheckMemory(t *mp4.Track, limit int64) error {
	var most int64
	for _, cut := range t.Cuts {
		c := p.encoder(cut.Shown)
		addDecoder(&c, t, t.Samples(cut.DecodeFrom, cut.End))
		most = max(most, c.Reservation())
	}
	if most > limit {
		return tooLarge("This rendition needs %d MiB, which is more than derive.memory.", (most+mib-1)/mib)
	}
	return nil
}

// Frame returns the picture that a player shows at a time of the source, as PNG. It is upright and
// has square pixels.
func (r Runner) Frame(ctx context.Context, s Source, at time.Duration) (*worker.Output, error) {
	t := s.Index.Video
	if err := checkDecodable(t); err != nil {
		return nil, err
	}
	key, frame, ok := s.Index.FrameAt(at)
	if !ok {
		return nil, worker.Refuse(http.StatusBadRequest, CodeNoFrame, "The video has no frame at %g s.", at.Seconds())
	}
	width, height := t.Display()
	pixels := int64(width * height)
	command := worker.Command{
		Memory:    pngBytes*pixels + toneMemory(t.HDR, pixels),
		MaxOutput: 3*pixels + pixels/16 + mib/4, Buffers: 3 * pixels,
		Convert: func(png []byte) ([]byte, error) {
			if len(png) == 0 {
				return nil, damaged()
			}
			return bytes.Clone(png), nil // without the unused capacity
		},
	}
	return decodeFrom(t, key, func(from int) (*worker.Output, error) {
		samples := numbered(t.Samples(from, frame+1))
		shown := max(samples[frame-from].Present, samples[0].Present) // as in encode, before the first key frame
		command.Args = strings.Fields(inputArgs + frameArgs(shown, width, height, t.HDR))
		return r.run(ctx, s, samples, command)
	})
}

// run adds samples of the video and their memory to a command, and runs it.
func (r Runner) run(ctx context.Context, s Source, samples []mp4.Sample, c worker.Command) (*worker.Output, error) {
	t := s.Index.Video
	addDecoder(&c, t, samples)
	c.Input = func(ctx context.Context) ([][]byte, error) {
		format := t.Format
		format.Timescale = 25 * frameTicks
		fragment, err := t.ReadFragment(ctx, s.Ranges, 0, samples)
		return [][]byte{format.Init(), fragment}, err
	}
	return r.start(ctx, s, c)
}

// start adds the program to a command, and runs it.
func (r Runner) start(ctx context.Context, s Source, c worker.Command) (*worker.Output, error) {
	if r.Program == nil || r.Program.ID != s.ProgramID {
		return nil, fmt.Errorf("%w: ffmpeg is missing or differs from %s", object.ErrCannotDerive, s.ProgramID)
	}
	c.Program, c.OnQueued = r.Program.Path, s.OnQueued
	out, err := r.Pool.Run(ctx, c)
	if exit, ok := errors.AsType[*worker.ExitError](err); ok {
		if exit.Status == interrupted {
			return nil, fmt.Errorf("%w: ffmpeg was interrupted", object.ErrCannotDerive)
		}
		return nil, damaged()
	}
	return out, err
}
