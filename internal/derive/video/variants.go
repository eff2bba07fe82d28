package video

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"rookery/internal/derive/video/ffmpeg"
	"rookery/internal/object"
	"rookery/internal/serve"
)

// describe returns the description of an address. It has only the settings that decide the variant's bytes.
func (h *handler) describe(a address) *description {
	d := &description{part: a.part, version: a.version, maxIndex: h.MaxIndexBytes, track: a.track, number: a.number}
	isRemuxed := a.track == trackVideo || a.track == trackAudio || a.track == trackSilence
	switch {
	case a.part == partPoster:
		d.program = h.program.ID
	case a.part == partTimes, a.part == partMedia, isRemuxed, h.program == nil, h.program.CannotEncode != nil:
	case a.track == "":
		d.program, d.renditions, d.memory = h.program.ID, h.Renditions, h.MemoryBytes
	case a.track == trackAAC:
		d.program = h.program.ID
	case a.track == trackUpright:
		d.program, d.renditions = h.program.ID, []ffmpeg.Rendition{upright}
	default: // the outline has the track, so it is configured
		i := slices.IndexFunc(h.Renditions, func(r ffmpeg.Rendition) bool { return nameOf(r) == a.track })
		d.program, d.renditions = h.program.ID, h.Renditions[i:i+1]
	}
	return d
}

func (h *handler) keyOf(source object.Key, a address) object.Key {
	source.Variant = h.describe(a).String()
	return source
}

// read returns a variant that the handler needs itself. The client must have the right to its source.
func (h *handler) read(ctx context.Context, x *serve.Exchange, source object.Key, a address) ([]byte, error) {
	return x.Unchecked().ReadWhole(ctx, &object.ReadRequest{Key: h.keyOf(source, a), CacheControl: control(x)})
}

// outlineOf reads the outline of a version of a source.
func (h *handler) outlineOf(
	ctx context.Context, x *serve.Exchange, source object.Key, version string,
) (*outline, error) {
	text, err := h.read(ctx, x, source, address{part: partOutline, version: version})
	if err != nil {
		return nil, err
	}
	o := new(outline)
	if err := json.Unmarshal(text, o); err != nil {
		return nil, fmt.Errorf("decode the outline: %w", err)
	}
	return o, nil
}
