package spec

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"image/color"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"rookery/internal/derive/image/probe"
)

// DefaultQuality applies if neither the request nor the bucket names a quality.
const DefaultQuality = 80

// maxPixelValue bounds lengths and offsets in a query, so that products of two of them cannot overflow.
const maxPixelValue = 1_000_000

// Defaults are a bucket's settings. Zero values mean DefaultQuality, all formats and MaxSide.
type Defaults struct {
	Quality int
	// Formats are those that fmt may name. WebP and AVIF are never written unless they are listed.
	Formats             []probe.Format
	MaxWidth, MaxHeight int
}

func (d Defaults) allows(f probe.Format) bool {
	return len(d.Formats) == 0 || slices.Contains(d.Formats, f)
}

// Error says why a request cannot be served, in words for the client. Its status is 400.
type Error struct {
	Code    string // InvalidArgument or ImageTooLarge
	Message string // names the parameter or the limit
}

func (e *Error) Error() string { return e.Message }

func refuse(code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// The triggers make a request an image request. The modifiers count only beside one.
var (
	triggers = []string{
		"w", "h", "dpr", "fit", "g", "cw", "ch", "fmt", "f", "q", "r", "rot", "flip",
		"blur", "sharpen", "brightness", "contrast", "saturation", "grayscale",
	}
	modifiers = []string{"enlarge", "cx", "cy", "auto_rotate", "bg", "strip", "progressive"}
)

// IsParameter reports whether name is an image parameter.
func IsParameter(name string) bool {
	return slices.Contains(triggers, name) || slices.Contains(modifiers, name)
}

// Parse reads the image parameters of a query and ignores all others. Of a repeated parameter it takes the first.
// If the query is no image request, named is false and the Spec changes nothing. Errors are *Error.
func Parse(query url.Values, d Defaults) (s Spec, named bool, err error) {
	named = slices.ContainsFunc(triggers, query.Has)
	if !named {
		query = nil
	}
	r := reader{query: query}
	s = r.spec(d, 1000)
	if s.Format != "" && !d.allows(s.Format) {
		r.fail(r.either("fmt", "f"), "one of the formats that the bucket allows")
	}
	if r.err != nil {
		return Spec{}, true, r.err
	}
	s.normalize()
	return s, named, nil
}

// reader reads values from a query and keeps the first error.
type reader struct {
	query url.Values
	err   error
}

func (r *reader) spec(d Defaults, maxPercent float64) Spec {
	s := Spec{
		Fit:     choice(r, "fit", fits, Cover, "cover, contain, fill, inside, outside or pad"),
		Gravity: choice(r, "g", gravities, Center, "center, smart or a compass point such as north or southeast"),
		Enlarge: r.isOn("enlarge"),
		Crop:    Crop{r.pixels("cx"), r.pixels("cy"), r.pixels("cw"), r.pixels("ch")},

		IgnoreOrientation: r.isOff("auto_rotate"),

		Blur:       math.Round(r.number("blur", 0, 100)*10) / 10,
		Sharpen:    math.Round(r.number("sharpen", 0, 10)*10) / 10,
		Brightness: r.integer("brightness", -100, 100),
		Contrast:   r.integer("contrast", -100, 100),
		Saturation: r.integer("saturation", -100, 100),
		Grayscale:  r.isOn("grayscale"),
		Background: parseColor(r.query.Get("bg")),

		WebP: d.allows(probe.WebP), AVIF: d.allows(probe.AVIF),
		Quality:  cmp.Or(r.integer("q", 1, 100), d.Quality, DefaultQuality),
		Reencode: r.query.Has("q"),

		MaxWidth: min(cmp.Or(d.MaxWidth, MaxSide), MaxSide), MaxHeight: min(cmp.Or(d.MaxHeight, MaxSide), MaxSide),
	}
	format := r.either("fmt", "f")
	s.Format = choice(r, format, formats, "", "jpeg, png, webp, avif or auto")
	s.Auto = r.query.Has(format) && s.Format == ""

	dpr := max(1, math.Round(r.number("dpr", 1, 4)*100)/100)
	s.Width, s.Height = r.length("w", dpr, maxPercent), r.length("h", dpr, maxPercent)
	if !s.hasSize() && s.Enlarge && dpr > 1 {
		s.Width.Permille = round(1000 * dpr)
	}

	flip := choice(r, "flip", flips, flip{}, "h, v or hv")
	s.Rotate = (choice(r, r.either("r", "rot"), rotations, 0, "0, 90, 180 or 270") + flip.rotate) % 360
	s.Mirror = flip.mirror
	return s
}

type flip struct {
	rotate int
	mirror bool
}

var (
	flips     = map[string]flip{"h": {0, true}, "v": {180, true}, "hv": {180, false}, "vh": {180, false}}
	rotations = map[string]int{"0": 0, "90": 90, "180": 180, "270": 270}
	formats   = map[string]probe.Format{
		"jpeg": probe.JPEG, "jpg": probe.JPEG, "png": probe.PNG, "webp": probe.WebP, "avif": probe.AVIF, "auto": "",
	}
	fits = map[string]Fit{
		"cover": Cover, "contain": Contain, "fill": Fill, "inside": Inside, "outside": Outside, "pad": Pad,
	}
	gravities = map[string]Gravity{
		"center": Center, "c": Center, "ce": Center, "smart": Smart, "sm": Smart,
		"north": North, "n": North, "no": North, "south": South, "s": South, "so": South,
		"east": East, "e": East, "ea": East, "west": West, "w": West, "we": West,
		"northeast": NorthEast, "ne": NorthEast, "northwest": NorthWest, "nw": NorthWest,
		"southeast": SouthEast, "se": SouthEast, "southwest": SouthWest, "sw": SouthWest,
	}
)

func (r *reader) fail(name, want string) {
	if r.err == nil {
		r.err = refuse("InvalidArgument", "parameter %s must be %s", name, want)
	}
}

// either returns name if the query has it, and otherwise its alias.
func (r *reader) either(name, alias string) string {
	if r.query.Has(name) {
		return name
	}
	return alias
}

func (r *reader) isOn(name string) bool  { v := r.query.Get(name); return v == "1" || v == "true" }
func (r *reader) isOff(name string) bool { v := r.query.Get(name); return v == "0" || v == "false" }

func choice[T any](r *reader, name string, values map[string]T, absent T, want string) T {
	if !r.query.Has(name) {
		return absent
	}
	v, ok := values[strings.ToLower(r.query.Get(name))]
	if !ok {
		r.fail(name, want)
	}
	return v
}

func (r *reader) pixels(name string) int { return r.integer(name, 0, maxPixelValue) }

// integer returns 0 for an absent parameter.
func (r *reader) integer(name string, low, high int) int {
	if !r.query.Has(name) {
		return 0
	}
	n, err := strconv.Atoi(r.query.Get(name))
	if err != nil || n < low || n > high {
		r.fail(name, fmt.Sprintf("an integer from %d to %d", low, high))
	}
	return n
}

// number returns 0 for an absent parameter.
func (r *reader) number(name string, low, high float64) float64 {
	if !r.query.Has(name) {
		return 0
	}
	f, ok := parseNumber(r.query.Get(name), low, high)
	if !ok {
		r.fail(name, fmt.Sprintf("a number from %g to %g", low, high))
	}
	return f
}

func (r *reader) length(name string, dpr, maxPercent float64) Length {
	if !r.query.Has(name) {
		return Length{}
	}
	text := r.query.Get(name)
	if n, err := strconv.Atoi(text); err == nil && n >= 0 && n <= maxPixelValue {
		return Length{Pixels: min(round(float64(n)*dpr), maxPixelValue)}
	}
	if strings.HasSuffix(text, "p") || strings.HasSuffix(text, "%") {
		if percent, ok := parseNumber(text[:len(text)-1], 0, maxPercent); ok {
			return Length{Permille: max(round(percent*10*dpr), min(1, int(math.Ceil(percent))))}
		}
	}
	r.fail(name, "a number of pixels, or 0 to 1000 percent such as 50p")
	return Length{}
}

func parseNumber(text string, low, high float64) (float64, bool) {
	f, err := strconv.ParseFloat(text, 64)
	return math.Abs(f), err == nil && f >= low && f <= high // Abs turns -0 into 0; NaN fails the comparisons
}

// parseColor gives white for a value that is no colour, as Yatagarasu does.
func parseColor(text string) color.NRGBA {
	if strings.EqualFold(text, "transparent") {
		return color.NRGBA{}
	}
	b, err := hex.DecodeString(strings.TrimPrefix(text, "#"))
	if err != nil || len(b) != 3 && len(b) != 4 {
		return white
	}
	b = append(b, 255)
	return color.NRGBA{R: b[0], G: b[1], B: b[2], A: b[3]}
}

func round(f float64) int { return int(math.Round(f)) }
