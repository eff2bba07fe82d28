package spec

import (
	"testing"

	"rookery/internal/derive/image/mark"
	"rookery/internal/derive/image/probe"
)

// A plain read under a watermark rule has no parameter with which the client could make the job smaller.
func TestMarkedPhotosFitTheDefaultMemory(t *testing.T) {
	const defaultMemory, process, fileBytes = 512 << 20, 24 << 20, 8 << 20
	for _, c := range []struct {
		query         string
		width, height int
	}{
		{"", 4032, 3024}, {"", 6000, 4000}, {"", 8064, 6048}, {"", 6000, 6000}, {"fmt=webp", 4032, 3024}, {"fmt=webp", 6000, 4000},
	} {
		job := Job{
			Spec: parse(t, c.query, Defaults{MaxWidth: 4096, MaxHeight: 4096}),
			Header: probe.Header{
				Format: probe.JPEG, Width: c.width, Height: c.height, Pixels: int64(c.width * c.height), Frames: 1, Subsampled: true,
			},
			Marks: []mark.Mark{{Text: "SAMPLE"}},
		}
		layout, err := job.Plan()
		if need := process + job.Memory(Go, layout, fileBytes) + layout.MaxBytes(job.Header); err != nil || need > defaultMemory {
			t.Errorf("%+v: %d MiB, %v", c, need>>20, err)
		}
	}
}
