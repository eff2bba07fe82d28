// Package ffmpeg transcodes segments of video and extracts frames, with the program of that name.
package ffmpeg

import (
	"context"
	"time"

	"rookery/internal/derive/video/mp4"
	"rookery/internal/derive/worker"
	"rookery/internal/object"
)

// Program is an installed ffmpeg.
type Program struct {
	Path, Version string
	// ID differs between programs or settings whose results may differ. It belongs in the description
	// of every variant that ffmpeg makes. It has 16 hexadecimal digits.
	ID string
	// CannotEncode is the reason why the program makes only frames and no renditions, or nil.
	CannotEncode error
}

// Find looks for ffmpeg next to the node's binary and in PATH, and tries it. That takes about 0.3 s.
func Find(context.Context) (*Program, error) { return nil, object.ErrCannotDerive }

// Runner runs ffmpeg within the slots and the memory of a pool.
type Runner struct {
	Program *Program // nil if this node has none
	Pool    *worker.Pool
}

// Source is a file, and the ffmpeg that must convert it.
type Source struct {
	Index     *mp4.Index
	Ranges    mp4.Ranges // called only after the job has left the queue
	ProgramID string
}

// Video returns segment n of a rendition.
func (r Runner) Video(context.Context, Source, Rendition, int) (*worker.Output, error) {
	return nil, object.ErrCannotDerive
}

// Init returns the init segment of a rendition.
func (r Runner) Init(context.Context, Source, Rendition) (*worker.Output, error) {
	return nil, object.ErrCannotDerive
}

// Frame returns the picture that a player shows at a time, as PNG.
func (r Runner) Frame(context.Context, Source, time.Duration) (*worker.Output, error) {
	return nil, object.ErrCannotDerive
}
