package images

import (
	"bytes"
	"image"
	"net/http"
	"testing"

	"rookery/internal/testkit/imagetest"
)

func TestAutoChoosesAFormatThatFits(t *testing.T) {
	c := start(t, 1, anyImage, "derive: {memory: 128MiB}")
	cutout := imagetest.Solid(1600, 1600, imagetest.Red)
	imagetest.Fill(cutout, image.Rect(0, 0, 1600, 50), imagetest.Transparent)
	c.put("cutout", imagetest.PNG(cutout))
	c.get(0, "cutout?w=1500&fmt=webp").RequireStatus(http.StatusRequestEntityTooLarge)
	for query, want := range map[string]string{"w=1500": "image/png", "w=100": "image/webp"} {
		c.get(0, "cutout?fmt=auto&"+query, "Accept", "image/webp").FirstHeaderIs("Content-Type", want)
	}
}

// Only the second decoder reads a JPEG with stray bytes, and it needs twice the memory.
func TestAnUnusualSourceGetsMoreMemory(t *testing.T) {
	c := start(t, 1, anyImage, "")
	file := imagetest.JPEG(imagetest.Solid(3000, 2400, imagetest.Red), imagetest.JPEGOptions{Progressive: true})
	c.put("stray", bytes.Replace(file, []byte{0xff, 0xc4}, []byte{0, 0, 0xff, 0xc4}, 1))
	shows(t, c.get(0, "stray?w=100"), 100, imagetest.Red)
}
