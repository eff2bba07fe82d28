package demo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"io"
	"net/http"

	"rookery/internal/cli/s3demo"
)

// imageLines are the commands for images in the greeting.
func imageLines(o Options) string {
	return fmt.Sprintf(`  # a photo, resized and converted once for the cluster; open these in a browser too
  curl -sD- -o /dev/null 'http://127.0.0.1:%[1]d/photos/%[3]s?w=800&fmt=webp'
  curl -sD- -o /dev/null 'http://127.0.0.1:%[2]d/photos/%[3]s?w=800&fmt=webp'
  curl -sD- -o /dev/null 'http://127.0.0.1:%[1]d/photos/%[3]s?preset=thumb'

  # everything in previews/ has a watermark
  curl -sD- -o /dev/null 'http://127.0.0.1:%[1]d/photos/%[4]s?w=800'
`, o.Port, o.Port+o.Nodes-1, s3demo.Photo, s3demo.Preview)
}

// checkImages reads a variant of the photo through every node. All must send the same picture, and only the first
// may have to make it.
func checkImages(ctx context.Context, o Options) error {
	client := &http.Client{Transport: &http.Transport{}}
	defer client.CloseIdleConnections()
	const width, height = s3demo.PhotoWidth / 4, s3demo.PhotoHeight / 4
	var first []byte
	for i := range o.Nodes {
		url := fmt.Sprintf("http://127.0.0.1:%d/photos/%s?w=%d", o.Port+i, s3demo.Photo, width)
		file, cache, err := get(ctx, client, url)
		switch {
		case err != nil:
			return fmt.Errorf("a variant of the photo through %s: %w", nodeName(i), err)
		case i == 0:
			first = file
		case cache == "MISS" || !bytes.Equal(file, first):
			return fmt.Errorf("%s did not send the variant that %s had made", nodeName(i), nodeName(0))
		}
	}
	source, _, err := get(ctx, client, fmt.Sprintf("http://127.0.0.1:%d/photos/%s", o.Port, s3demo.Photo))
	if err != nil {
		return fmt.Errorf("the photo: %w", err)
	}
	if err := compareQuarter(source, first); err != nil {
		return fmt.Errorf("the variant of the photo: %w", err)
	}
	fmt.Fprintf(o.Out, "the photo at %d×%d is correct through all %d nodes: %d bytes instead of %d\n",
		width, height, o.Nodes, len(first), len(source))
	return nil
}

// get returns the body and the X-Cache of a successful answer.
func get(ctx context.Context, client *http.Client, url string) (body []byte, cache string, err error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, "", err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return nil, "", fmt.Errorf("%s: %.300s", response.Status, body)
	}
	return body, response.Header.Get("X-Cache"), err
}

// compareQuarter checks that a JPEG shows the source at a quarter of its width and height.
func compareQuarter(source, variant []byte) error {
	large, largeErr := jpeg.Decode(bytes.NewReader(source))
	small, smallErr := jpeg.Decode(bytes.NewReader(variant))
	if err := errors.Join(largeErr, smallErr); err != nil {
		return err
	}
	size := small.Bounds().Size()
	if want := large.Bounds().Size().Div(4); size != want {
		return fmt.Errorf("its size is %v, want %v", size, want)
	}
	difference := 0
	for y := range size.Y {
		for x := range size.X {
			a, b := green(small, x, y), green(large, 4*x+2, 4*y+2)
			difference += max(a-b, b-a)
		}
	}
	if mean := difference / (size.X * size.Y); mean > 4 {
		return fmt.Errorf("its pixels differ from the source's by %d of 255 on average", mean)
	}
	return nil
}

func green(img image.Image, x, y int) int {
	_, g, _, _ := img.At(x, y).RGBA()
	return int(g >> 8)
}
