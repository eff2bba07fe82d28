package ffmpeg

import (
	"net/http"

	"rookery/internal/derive/video/mp4"
	"rookery/internal/derive/worker"
)

// The codes of this package's refusals, beside those of package worker.
const (
	CodeUnsupported = "UnsupportedVideo" // 415: HDR, or no video track
	CodeDamaged     = "InvalidVideo"     // 422: the samples cannot be decoded
	CodeNoFrame     = "InvalidArgument"  // 400: a time past the end
)

// maxPixels is the size of the largest picture that is decoded. It allows 4096x2160.
const maxPixels = 9_000_000

// checkDecodable refuses a track that ffmpeg must not get, or whose pictures would look wrong.
func checkDecodable(t *mp4.Track) error {
	if t == nil {
		return worker.Refuse(http.StatusUnsupportedMediaType, CodeUnsupported, "The file has no video track.")
	}
	if t.HDR != "" {
		return worker.Refuse(http.StatusUnsupportedMediaType, CodeUnsupported,
			"The video is HDR (%s). Renditions and posters of HDR are not supported.", t.HDR)
	}
	if width, height := t.Display(); max(t.Width*t.Height, width*height) > maxPixels {
		return tooLarge("The video has %dx%d pixels. Renditions and posters allow %d.", width, height, maxPixels)
	}
	return nil
}

func tooLarge(format string, args ...any) error {
	return worker.Refuse(http.StatusRequestEntityTooLarge, worker.CodeTooLarge, format, args...)
}

func damaged() error {
	return worker.Refuse(http.StatusUnprocessableEntity, CodeDamaged,
		"This part of the video is damaged: ffmpeg cannot decode all its frames.")
}
