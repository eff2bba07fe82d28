package images

import (
	"fmt"
	"image/color"
	"os/exec"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"rookery/internal/testkit"
	"rookery/internal/testkit/chromium"
	"rookery/internal/testkit/imagetest"
)

// page draws each image on a canvas. Its function look returns the image's size and the colour at its top left.
const page = `<!doctype html><title>variants</title><body>%s<script>
function look(n) {
  const img = document.images[n], pen = new OffscreenCanvas(100, 100).getContext('2d');
  if (!img.naturalWidth) return [];
  pen.drawImage(img, 0, 0);
  return [img.naturalWidth, img.naturalHeight, ...pen.getImageData(10, 10, 1, 1).data];
}
</script>`

func TestChromiumShowsEachFormat(t *testing.T) {
	browser, err := exec.LookPath("chromium")
	if err != nil {
		t.Skip("chromium is not installed")
	}
	c := start(t, 1, anyImage, "derive: {timeout: 5m}")
	c.put("turned", imagetest.WithOrientation(imagetest.JPEG(imagetest.Stored(imagetest.Quadrants(400, 300), 6), imagetest.JPEGOptions{}), 6))
	glass := color.NRGBA{0, 0, 255, 128}
	c.put("glass", solid(glass))
	moving := imagetest.Animation{Width: 400, Height: 300, Frames: []imagetest.Frame{
		{Color: imagetest.Green, Delay: 10 * time.Minute}, {Color: imagetest.Red, Delay: time.Second},
	}}
	c.put("moving", imagetest.GIF(moving))
	c.put("moving.png", imagetest.AnimatedPNG(moving))
	cases := []struct {
		target, mediaType string
		colour            color.NRGBA
	}{
		{"turned?w=80&fmt=jpeg", "image/jpeg", imagetest.Red},
		{"turned?w=80&fmt=png", "image/png", imagetest.Red},
		{"turned?w=80&fmt=webp", "image/webp", imagetest.Red},
		{"turned?w=80&fmt=avif", "image/avif", imagetest.Red},
		{"glass?w=80&fmt=png", "image/png", glass},
		{"glass?w=80&fmt=webp", "image/webp", glass},
		{"glass?w=80&fmt=avif", "image/avif", glass},
		{"glass?w=80&fmt=auto", "image/png", glass}, // Chromium itself accepts WebP
		{"moving.png?w=80", "image/png", imagetest.Green},
		{"moving?w=80", "image/gif", imagetest.Green},
		{"moving?w=80&fmt=webp", "image/webp", imagetest.Green},
	}
	var tags string
	for _, one := range cases {
		c.get(0, one.target).FirstHeaderIs("Content-Type", one.mediaType)
		tags += `<img src="` + one.target + `">`
	}
	c.put("page", fmt.Appendf(nil, page, tags))

	ctx := chromium.Context(t, browser)
	testkit.Must(t, chromedp.Do(ctx, chromedp.Navigate(c.url(0, "page"))))
	for n, one := range cases {
		seen, err := chromedp.Run(ctx, chromedp.Evaluate[[]int](fmt.Sprintf("look(%d)", n)))
		if err != nil || len(seen) != 6 || seen[0] != 80 || seen[1] != 60 ||
			!imagetest.Near(color.NRGBA{uint8(seen[2]), uint8(seen[3]), uint8(seen[4]), uint8(seen[5])}, one.colour, 12) {
			t.Errorf("%s: Chromium shows the size and colour %v, want 80 by 60 and %v: %v", one.target, seen, one.colour, err)
		}
	}
}
