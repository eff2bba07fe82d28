package video

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"rookery/internal/derive/image"
	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/derive/video/mp4"
	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// MakerOptions are the parts of a Maker. All are required.
type MakerOptions struct {
	Pool   *worker.Pool
	Images *image.Maker
	FFmpeg FindFFmpeg
	// Open reads through the node, as a client would.
	Open func(context.Context, *object.ReadRequest) (*object.Result, error)
	// IndexBytes returns the most memory for cached indexes.
	IndexBytes func() int64
}

// Maker makes the variants of all Kinds. It is safe for concurrent use.
type Maker struct {
	options MakerOptions
	indexes *indexes
}

// NewMaker returns a Maker. It starts nothing.
func NewMaker(o MakerOptions) *Maker {
	return &Maker{options: o, indexes: newIndexes(o.Pool, o.IndexBytes)}
}

// Derive makes a variant from the version of the source that its description names. The result is never Unchanged.
func (m *Maker) Derive(ctx context.Context, key object.Key, source object.Original) (*object.Derived, error) {
	d, after, err := parseDescription(key)
	switch {
	case err != nil:
		return nil, err
	case versionOf(source.Info) != d.version:
		return nil, m.otherVersion(ctx, source.Key, d.version)
	case source.Info.Get("Content-Encoding") != "":
		return nil, errEncoded
	case d.part == partPoster:
		return m.poster(ctx, d, after, &source)
	}
	index, err := m.indexes.of(ctx, &source, d.maxIndex)
	if err != nil {
		return nil, forClient(err)
	}
	derived, err := m.fromIndex(ctx, d, index, &source)
	return derived, forClient(err)
}

// otherVersion returns the error for a job whose source is not the named version. If this node's copy is the outdated
// one, the error lets the node begin again.
func (m *Maker) otherVersion(ctx context.Context, source object.Key, named string) error {
	now, err := m.options.Open(ctx, recheck(source))
	switch {
	case err != nil:
		return fmt.Errorf("revalidate the video: %w", err)
	case versionOf(&now.Info) == named:
		return object.ErrGone
	}
	return errReplaced
}

// recheck returns a request for an info that S3 has confirmed. The node limits these to one a second for each key.
func recheck(source object.Key) *object.ReadRequest {
	return &object.ReadRequest{Key: source, HeadOnly: true, AcceptsPartial: true, Purpose: object.ToRecheck}
}

func (m *Maker) fromIndex(
	ctx context.Context, d *description, index *mp4.Index, source *object.Original,
) (*object.Derived, error) {
	writer := playlist{index: index, version: d.version, versionID: source.Key.Version}
	switch {
	case d.part == partOutline:
		text, err := json.Marshal(outlineOf(index, d))
		return &object.Derived{Body: text, ContentType: "application/json"}, err
	case d.part == partMaster:
		offered := offerOf(index, d)
		if offered.refusal != nil {
			return nil, offered.refusal
		}
		return &object.Derived{Body: writer.master(offered), ContentType: playlistType}, nil
	case trackOf(index, d.track) == nil:
		return nil, errNoTrack
	case d.part == partTimes:
		return &object.Derived{Body: frameTimesOf(index, d.number), ContentType: "application/octet-stream"}, nil
	case d.part == partMedia:
		return &object.Derived{Body: writer.media(d.track), ContentType: playlistType}, nil
	case d.track == trackSilence:
		return silentSegment(index, int(d.number))
	case d.track == trackAAC && d.part == partInit:
		return &object.Derived{Body: ffmpeg.PlanSound(index).Init(), ContentType: soundType}, nil
	case d.track == trackAAC: // it has its own segments
	case d.part == partSegment && d.number >= int64(len(trackOf(index, d.track).Cuts)):
		return nil, errNoSegment
	case d.kind() == kindRemux:
		return m.remux(ctx, d, trackOf(index, d.track), source)
	}
	return m.convert(ctx, d, ffmpeg.Source{
		Index: index, Ranges: rangesOf(source), ProgramID: d.program, OnQueued: source.OnQueued,
	})
}

const soundType = "audio/mp4"

func segmentType(track string) string {
	if track == trackAudio || track == trackAAC {
		return soundType
	}
	return "video/mp4"
}

// silentSegment returns one of the segments that come before the sound, or else one of those after it.
func silentSegment(index *mp4.Index, n int) (*object.Derived, error) {
	grid, after, _ := index.Silence()
	if n >= grid.Len() {
		grid, n = after, n-grid.Len()
	}
	if n >= grid.Len() {
		return nil, errNoSegment
	}
	return &object.Derived{Body: grid.Silent(n), ContentType: soundType}, nil
}

func (m *Maker) remux(
	ctx context.Context, d *description, t *mp4.Track, source *object.Original,
) (*object.Derived, error) {
	mediaType := segmentType(d.track)
	if d.part == partInit {
		return &object.Derived{Body: t.Init(), ContentType: mediaType}, nil
	}
	held, err := m.options.Pool.Reserve(ctx, t.Cuts[d.number].Bytes+mp4.SegmentOverhead, source.OnQueued)
	if err != nil {
		return nil, err
	}
	segment, err := t.Segment(ctx, rangesOf(source), int(d.number))
	if err != nil {
		held.Release()
		return nil, err
	}
	held.Keep(int64(len(segment)))
	return &object.Derived{Body: segment, ContentType: mediaType, Release: held.Release}, nil
}

// convert makes the variants that need ffmpeg.
func (m *Maker) convert(ctx context.Context, d *description, source ffmpeg.Source) (*object.Derived, error) {
	program, err := m.options.FFmpeg(ctx)
	if err != nil {
		return nil, object.ErrCannotDerive // another node may be done with its probe
	}
	runner := ffmpeg.Runner{Program: program, Pool: m.options.Pool}
	var out *worker.Output
	switch {
	case d.part == partFrame:
		out, err = runner.Frame(ctx, source, time.Duration(d.number))
	case d.track == trackAAC:
		out, err = runner.Sound(ctx, source, int(d.number))
	case len(d.renditions) != 1:
		err = object.ErrCannotDerive
	case d.part == partInit:
		out, err = runner.Init(ctx, source, d.renditions[0])
	default:
		out, err = runner.Video(ctx, source, d.renditions[0], int(d.number))
	}
	if err != nil {
		return nil, err
	}
	if d.part != partFrame {
		out.ContentType = segmentType(d.track)
	}
	return out.Derived(), nil
}
