package imagesets

import (
	"bytes"
	"image"
	"image/draw"
	"image/gif"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/imagetest"
)

// parseConf returns the values of a pygif file by "section.key".
func parseConf(text []byte) map[string]string {
	values, section := map[string]string{}, ""
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if key, value, ok := strings.Cut(line, " = "); ok {
			values[section+"."+key] = value
		} else if strings.HasPrefix(line, "[") {
			section = strings.Trim(line, "[]")
		}
	}
	return values
}

type frame struct {
	picture *image.NRGBA
	delay   int
}

// show composes the node's answer. With merge, an image without a delay belongs to the next frame, as the set counts.
func show(t *testing.T, g *gif.GIF, merge bool) []frame {
	canvas := image.NewNRGBA(image.Rect(0, 0, g.Config.Width, g.Config.Height))
	var frames []frame
	for i, img := range g.Image {
		draw.Draw(canvas, img.Rect, img, img.Rect.Min, draw.Over)
		if !merge || g.Delay[i] > 0 || i == len(g.Image)-1 {
			frames = append(frames, frame{mirror(canvas), g.Delay[i]})
		}
		switch g.Disposal[i] {
		case gif.DisposalBackground:
			imagetest.Fill(canvas, img.Rect, imagetest.Transparent)
		case gif.DisposalPrevious:
			t.Fatal("the answer has a disposal that this test cannot compose")
		}
	}
	return frames
}

func TestPygif(t *testing.T) {
	s := openSet(t, "pygif/test-suite")
	s.each(t, 26, func(t *testing.T, name string) {
		conf := parseConf(s.read(t, strings.TrimSuffix(name, "gif")+"conf"))
		number := func(key string) int { n, _ := strconv.Atoi(conf[key]); return n }
		answer, err := gif.DecodeAll(bytes.NewReader(s.get(t, s.read(t, name), "", http.StatusOK)))
		testkit.Must(t, err)
		got, want := show(t, answer, conf["config.force-animation"] != "yes"), strings.Split(conf["config.frames"], ",")
		if len(got) != len(want) {
			t.Fatalf("%d frames, want %d", len(got), len(want))
		}
		for i, section := range want {
			picture := image.NewNRGBA(image.Rect(0, 0, number("config.width"), number("config.height")))
			picture.Pix = s.read(t, conf[section+".pixels"])
			if psnr := imagetest.PSNR(got[i].picture, picture); psnr < 1000 || got[i].delay != number(section+".delay") {
				t.Errorf("%s has %.1f dB and a delay of %d", section, psnr, got[i].delay)
			}
		}
		// Exception: the files loop-* have one frame. They become still images, which have no loop count.
		if len(want) > 1 && (conf["config.loop-count"] == "infinite") != (answer.LoopCount == 0) {
			t.Errorf("the loop count is %d, want %s", answer.LoopCount, conf["config.loop-count"])
		}
	}, "animation*.gif", "dispose*.gif", "loop*.gif", "depth*.gif", "interlace.gif", "transparent.gif")
}
