package overlay

import (
	"bytes"
	"image"
	"image/color"
	"runtime"
	"strings"
	"testing"

	"rookery/internal/derive/image/mark"
	"rookery/internal/derive/image/raster"
)

var red = color.NRGBA{R: 255, A: 255}

func filled(w, h int, c color.NRGBA) *image.NRGBA {
	return raster.Pad(&image.NRGBA{}, w, h, image.Point{}, c)
}

// drawn returns a transparent output with m on it. An image mark is red, and has 40 by 20 pixels.
func drawn(t *testing.T, m mark.Mark, w, h int) *image.NRGBA {
	t.Helper()
	var images []image.Image
	if m.IsImage() {
		images = append(images, filled(40, 20, red))
	}
	layer, err := New([]mark.Mark{m}, images, w, h)
	if err != nil {
		t.Fatal(err)
	}
	dst := filled(w, h, color.NRGBA{})
	if !layer.Image().Rect.In(dst.Rect) {
		t.Fatalf("the layer %v leaves the output %v", layer.Image().Rect, dst.Rect)
	}
	layer.Draw(dst)
	return dst
}

// inked returns the box around the pixels that are not transparent, and the highest alpha.
func inked(img *image.NRGBA) (box image.Rectangle, peak byte) {
	for i := range len(img.Pix) / 4 {
		if x, y, a := i%img.Rect.Dx(), i/img.Rect.Dx(), img.Pix[4*i+3]; a > 0 {
			box, peak = box.Union(image.Rect(x, y, x+1, y+1)), max(peak, a)
		}
	}
	return box, peak
}

func TestPositionsAndSizes(t *testing.T) {
	for _, c := range []struct {
		mark mark.Mark
		want image.Rectangle
	}{
		{mark.Mark{Position: "top-left"}, image.Rect(10, 10, 50, 30)},
		{mark.Mark{Position: "top-center"}, image.Rect(80, 10, 120, 30)},
		{mark.Mark{Position: "top-right"}, image.Rect(150, 10, 190, 30)},
		{mark.Mark{Position: "center-left"}, image.Rect(10, 40, 50, 60)},
		{mark.Mark{Position: "center"}, image.Rect(80, 40, 120, 60)},
		{mark.Mark{Position: "center-right"}, image.Rect(150, 40, 190, 60)},
		{mark.Mark{Position: "bottom-left"}, image.Rect(10, 70, 50, 90)},
		{mark.Mark{Position: "bottom-center"}, image.Rect(80, 70, 120, 90)},
		{mark.Mark{Position: "bottom-right"}, image.Rect(150, 70, 190, 90)},
		{mark.Mark{Position: "top-left", Width: 60}, image.Rect(10, 10, 70, 40)},
		{mark.Mark{Position: "top-left", Height: 10}, image.Rect(10, 10, 30, 20)},
		{mark.Mark{Position: "top-left", Width: 7, Height: 50}, image.Rect(10, 10, 17, 60)},
		{mark.Mark{Position: "top-left", Width: 7, Scale: 0.5}, image.Rect(10, 10, 110, 60)},
		{mark.Mark{Position: "top-left", Rotation: 90}, image.Rect(10, 10, 30, 50)},
		{mark.Mark{Position: "top-left", Width: 4000}, image.Rect(5, 5, 185, 95)},
	} {
		c.mark.Opacity, c.mark.Margin = 1, 10
		if got, _ := inked(drawn(t, c.mark, 200, 100)); got != c.want {
			t.Errorf("%+v covers %v, want %v", c.mark, got, c.want)
		}
	}
}

func TestRepeatedMarks(t *testing.T) {
	tiled := drawn(t, mark.Mark{Position: mark.Tiled, Opacity: 1, TileSpacing: 5}, 200, 110)
	for i := range 200 * 110 {
		if x, y := i%200, i/200; (tiled.NRGBAAt(x, y) == red) != (x%45 < 40 && y%25 < 20) {
			t.Fatalf("tiled: (%d, %d) is %v", x, y, tiled.At(x, y))
		}
	}
	band := drawn(t, mark.Mark{Position: mark.DiagonalBand, Opacity: 0.5}, 400, 300)
	for x := 2; x < 400; x += 4 {
		if got := band.NRGBAAt(x, x*3/4).A; got != 128 {
			t.Errorf("band: the diagonal has alpha %d at %d", got, x)
		}
	}
	if band.NRGBAAt(300, 75).A != 0 || band.NRGBAAt(100, 225).A != 0 {
		t.Error("the band leaves the diagonal")
	}
}

func TestMarksNeverVanish(t *testing.T) {
	for _, m := range []mark.Mark{
		{},
		{Rotation: 30, Width: mark.MaxLength},
		{Scale: 1e-9},
		{Margin: mark.MaxLength, TileSpacing: mark.MaxLength},
		{Text: "© Rookery", Margin: 10},
		{Text: ".", FontSize: 0.001},
		{Text: "\u200b"},
		{Text: "wide", FontSize: mark.MaxLength, Rotation: -45, Margin: mark.MaxLength},
	} {
		for _, m.Position = range mark.Positions() {
			for _, size := range []image.Point{{1, 1}, {2, 90}, {90, 1}, {16, 16}, {64, 48}} {
				m.Opacity = 1
				if _, peak := inked(drawn(t, m, size.X, size.Y)); peak < 128 {
					t.Errorf("%+v on %v: the highest alpha is %d", m, size, peak)
				}
			}
		}
	}
}

func TestOpacityCountsOnceAndMarksKeepTheirOrder(t *testing.T) {
	logo := filled(8, 8, red)
	layer, err := New([]mark.Mark{
		{Position: mark.TopLeft, Opacity: 0.5, Text: "█", FontSize: 40, Color: "#00f"},
		{Position: mark.TopLeft, Opacity: 0.5},
	}, []image.Image{logo}, 60, 60)
	if err != nil {
		t.Fatal(err)
	}
	for under, want := range map[color.NRGBA][2]color.NRGBA{
		{0, 0, 0, 255}: {{0, 0, 128, 255}, {128, 0, 64, 255}},
		{0, 255, 0, 0}: {{0, 0, 255, 128}, {170, 0, 85, 192}},
	} {
		frame := filled(70, 70, under).SubImage(image.Rect(10, 10, 70, 70)).(*image.NRGBA)
		layer.Draw(frame)
		if got := [2]color.NRGBA{frame.NRGBAAt(25, 25), frame.NRGBAAt(14, 14)}; got != want || frame.NRGBAAt(60, 60) != under {
			t.Errorf("on %v: got %v, want %v", under, got, want)
		}
	}
	if logo.NRGBAAt(0, 0) != red {
		t.Error("New has changed the mark's image")
	}
}

func TestTextSizeAndRotation(t *testing.T) {
	m := mark.Mark{Position: mark.Center, Opacity: 1, Text: "HHHHHHHHHH", FontSize: 20}
	if box, _ := inked(drawn(t, m, 200, 200)); box.Dx() < 117 || box.Dx() > 121 || box.Dy() < 14 || box.Dy() > 16 {
		t.Errorf("ten letters of size 20 cover %v", box)
	}
	m.Scale = 0.8
	if box, _ := inked(drawn(t, m, 200, 200)); box.Dx() != 160 {
		t.Errorf("a scale of 0.8 covers %v", box)
	}
	m.Rotation = 45
	if box, _ := inked(raster.ToNRGBA(drawn(t, m, 200, 200).SubImage(image.Rect(0, 0, 200, 70)))); box.Empty() || box.Max.X > 100 {
		t.Errorf("turned clockwise, the top of the text covers %v", box)
	}
}

func TestEveryNameHasItsOwnMark(t *testing.T) {
	picture := func(text string) []byte {
		return drawn(t, mark.Mark{Position: mark.Center, Opacity: 1, Text: text}, 300, 60).Pix
	}
	seen := map[string]string{}
	for _, text := range []string{" ", "Zoe", "Zoë", "Зоя", "Ζωή", "田中", "山本", "Z\xffe", "Z\ne", "Z e"} {
		if other, ok := seen[string(picture(text))]; ok {
			t.Errorf("%q looks like %q", text, other)
		}
		seen[string(picture(text))] = text
	}
	if !bytes.Equal(picture("Zoe\u0308"), picture("Zoë")) {
		t.Error("a combining accent is not joined with its letter")
	}
	if long := strings.Repeat("x", 5000); bytes.Equal(picture(long+"a"), picture(long+"b")) {
		t.Error("a long text loses its end")
	}
}

func TestLongTextIsWrappedBeforeItGetsIllegible(t *testing.T) {
	m := mark.Mark{Position: mark.Center, Opacity: 1, Text: strings.Repeat("word ", 40)}
	if box, _ := inked(drawn(t, m, 300, 200)); box.Dy() < 4*legibleSize {
		t.Errorf("200 letters cover %v", box)
	}
}

func TestMemoryIsBounded(t *testing.T) {
	const side = 900
	logo := []image.Image{filled(50, 50, red)}
	for i, c := range []struct {
		mark   mark.Mark
		images []image.Image
	}{
		{mark.Mark{Position: mark.Tiled, Text: strings.Repeat("@語", 1<<14), FontSize: mark.MaxLength}, nil},
		{mark.Mark{Position: mark.Tiled, Width: 1}, logo},
		{mark.Mark{Position: mark.Center, Width: mark.MaxLength, Rotation: 1}, logo},
	} {
		c.mark.Opacity = 1
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := New([]mark.Mark{c.mark}, c.images, side, side)
		runtime.ReadMemStats(&after)
		if used := int64(after.TotalAlloc - before.TotalAlloc); err != nil || used > Memory(side, side) {
			t.Errorf("case %d: %d bytes of %d, %v", i, used, Memory(side, side), err)
		}
	}
}

func TestMarksThatCannotBeDrawnAreErrors(t *testing.T) {
	valid, logo := []mark.Mark{{Position: mark.Center, Opacity: 1}}, filled(1, 1, red)
	for name, images := range map[string][]image.Image{"none": nil, "two": {logo, logo}, "nil": {nil}, "empty": {&image.Gray{}}} {
		if _, err := New(valid, images, 9, 9); err == nil {
			t.Errorf("%s: no error", name)
		}
	}
	if _, err := New([]mark.Mark{{Text: "a", Opacity: 1}}, nil, 9, 9); err == nil {
		t.Error("no error without a position")
	}
}
