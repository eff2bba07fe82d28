package video

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strconv"

	"rookery/internal/derive/image"
	"rookery/internal/object"
)

// poster applies the description of an image to a frame. The frame is a variant of its own, which no client can name.
// So ffmpeg runs once for all sizes and marks, and a poster that waits for a worker holds no picture.
func (m *Maker) poster(
	ctx context.Context, d *description, imageText string, source *object.Original,
) (*object.Derived, error) {
	frame, key := *d, source.Key
	frame.part = partFrame
	key.Variant = frame.String()
	return m.options.Images.DeriveStill(ctx, imageText, image.Picture{
		Of: source, ID: strconv.FormatInt(d.number, 10),
		Take: func(ctx context.Context) (*object.Original, error) { return m.takeFrame(ctx, key) },
	})
}

// takeFrame has a frame made. It keeps the bytes only if the cluster does not.
func (m *Maker) takeFrame(ctx context.Context, key object.Key) (*object.Original, error) {
	first, err := m.options.Open(ctx, &object.ReadRequest{Key: key})
	if err != nil {
		return nil, fmt.Errorf("take the frame: %w", err)
	}
	if first.Body == nil {
		return nil, fmt.Errorf("the frame is empty: %w", object.ErrBroken)
	}
	defer first.Body.Close()
	frame := &object.Original{Key: key, Info: &first.Info}
	if first.Outcome == object.Bypass || first.Outcome == object.Miss && !first.Stored {
		data := make([]byte, first.Length)
		if _, err := io.ReadFull(first.Body, data); err != nil {
			return nil, fmt.Errorf("read the frame: %w", err)
		}
		frame.Open = func(context.Context, object.Range) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(data)), nil
		}
		return frame, nil
	}
	frame.Open = func(ctx context.Context, r object.Range) (io.ReadCloser, error) {
		again, err := m.options.Open(ctx, &object.ReadRequest{Key: key, Range: r})
		if err != nil {
			return nil, fmt.Errorf("read the frame: %w", err)
		}
		if again.Info.ETag != first.Info.ETag {
			_ = again.Body.Close() // its error does not matter
			return nil, object.ErrGone
		}
		return again.Body, nil
	}
	return frame, nil
}
