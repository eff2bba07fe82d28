package overlay

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"slices"
	"strings"
	"sync"
	"unicode"

	"golang.org/x/image/font/gofont/gomono"
	"golang.org/x/image/font/sfnt"
	"golang.org/x/text/unicode/norm"

	"rookery/internal/derive/image/mark"
)

// legibleSize is the font size, in pixels, below which a text is broken into lines before it shrinks further.
const legibleSize = 10

var typeface = sync.OnceValues(func() (*sfnt.Font, error) { return sfnt.Parse(gomono.TTF) })

// textStamp returns the text of m with the size and the rotation that it has on the output. The stamp is cut to the
// ink, and is empty if the text has only spaces.
func textStamp(m mark.Mark, output image.Point) (*image.NRGBA, error) {
	ink, err := mark.ParseColor(m.Color)
	if err != nil {
		return nil, err
	}
	font, err := typeface()
	if err != nil {
		return nil, fmt.Errorf("reading the font: %w", err)
	}
	lines, columns := printableLines(font, m.Text), 0
	for _, line := range lines {
		columns = max(columns, len(line))
	}
	if columns == 0 {
		return &image.NRGBA{}, nil
	}
	shape, size, err := layOut(font, m, lines, columns, output)
	if err != nil {
		return nil, fmt.Errorf("reading a glyph: %w", err)
	}
	return shape.fill(size, ink), nil
}

// layOut returns the rotated outline of lines and its font size. It tries ever shorter lines until the size is legible.
func layOut(font *sfnt.Font, m mark.Mark, lines [][]rune, columns int, output image.Point) (outline, float64, error) {
	var best, spare outline
	var bestSize float64
	for ; columns > 0; columns = columns * 2 / 3 {
		shape, err := appendText(spare[:0], font, wrap(lines, columns))
		if err != nil {
			return nil, 0, err
		}
		wanted := cmp.Or(m.FontSize, mark.DefaultFontSize)
		if _, extent := shape.bounds(); m.Scale > 0 {
			wanted = m.Scale * float64(output.X) / extent.x
		}
		shape.rotate(m.Rotation * math.Pi / 180)
		_, extent := shape.bounds()
		size := wanted * fit(m, extent.x*wanted, extent.y*wanted, output)
		if best != nil && size < bestSize {
			break
		}
		if spare = shape; best == nil || size > bestSize {
			best, spare, bestSize = shape, best, size
		}
		if size >= min(wanted, legibleSize) {
			break
		}
	}
	return best, bestSize, nil
}

// printableLines returns the lines of text that are not blank. A character that the font lacks becomes its number,
// as in [65E5]: empty boxes would give all such names the same mark.
func printableLines(font *sfnt.Font, text string) (lines [][]rune) {
	runes := []rune(text)
	if half := mark.MaxTextRunes / 2; len(runes) > mark.MaxTextRunes {
		runes = slices.Concat(runes[:half], []rune{'…'}, runes[len(runes)-half+1:])
	}
	var buffer sfnt.Buffer
	for line := range strings.Lines(norm.NFC.String(string(runes))) {
		var shown []rune
		for _, r := range strings.TrimSpace(line) {
			switch glyph, err := font.GlyphIndex(&buffer, r); {
			case unicode.IsSpace(r):
				shown = append(shown, ' ')
			case err != nil || glyph == 0 || !unicode.IsGraphic(r):
				shown = append(shown, []rune(fmt.Sprintf("[%04X]", r))...)
			default:
				shown = append(shown, r)
			}
		}
		if len(shown) > 0 {
			lines = append(lines, shown)
		}
	}
	return lines
}

// wrap breaks lines that have more than columns characters, after a space if there is one in their second half.
func wrap(lines [][]rune, columns int) (wrapped [][]rune) {
	for _, line := range lines {
		for len(line) > columns {
			end := columns
			for i := columns / 2; i <= columns; i++ {
				if line[i] == ' ' {
					end = i + 1
				}
			}
			wrapped, line = append(wrapped, line[:end]), line[end:]
		}
		wrapped = append(wrapped, line)
	}
	return wrapped
}
