package config

import (
	"maps"
	"math"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"
)

// Images configures the images that a bucket derives from its objects. It is the zero value unless it is enabled.
type Images struct {
	Enabled bool
	Allow   string            // AllowPresets, AllowSigned or AllowAny
	Presets map[string]string // the query of each name, such as "h=200&w=200"
	Engine  string            // EngineGo or EngineVips
	Quality int               // for requests without one
	Formats []string          // of results: jpeg, png, webp and avif

	MaxWidth, MaxHeight int // of a result

	// The limits of a source.
	MaxBytes  int64
	MaxPixels int64 // of all frames together
	MaxSide   int
	MaxFrames int

	MaxVariants int                            // of each source
	NewVariants struct{ PerSecond, Burst int } // of each client
	Watermarks  []Watermark
}

// The parameters that clients may choose. Each value includes those before it.
const (
	AllowPresets = "presets"
	AllowSigned  = "signed"
	AllowAny     = "any"
)

// The engines that process images.
const (
	EngineGo   = "go"
	EngineVips = "vips"
)

// longestSide is the most that JPEG and GIF can store.
const longestSide = 65535

func (b *Bucket) imagesSection() value {
	m := &b.Images
	return switched(m, &m.Enabled, "Resize, convert and mark images on request, once for the cluster. "+
		"See [images](images.md)", keys{
		key("allow", choice(&m.Allow, AllowPresets, oneOf(AllowPresets, AllowSigned, AllowAny)...), "signed",
			"What clients may ask for. `presets`: only presets. `signed`: also parameters in "+
				"[signed URLs](images.md#sign-the-parameters). `any`: all parameters"),
		key("presets", presetMap(&m.Presets), `{thumb: {w: 200, h: 200}, hero: "w=1600&fmt=auto"}`,
			"Named sets of [parameters](images.md#parameters), each a map or a query. Clients write `?preset=thumb`"),
		key("engine", choice(&m.Engine, EngineGo, oneOf(EngineGo, EngineVips)...), "vips",
			"`go` is built in. `vips` needs the program [`rookery-vips`](images.md#engines)"),
		key("quality", integer(&m.Quality, 80, 100), "70", "The quality for requests without `q`"),
		key("formats", someOf(&m.Formats, "jpeg", "png", "webp", "avif"), "[jpeg, png, webp]",
			"The formats that `fmt` may name. WebP and AVIF are written only if they are listed"),
		key("max_width", integer(&m.MaxWidth, 4096, longestSide), "2000", "The greatest width of a result, in pixels"),
		key("max_height", integer(&m.MaxHeight, 4096, longestSide), "2000", "The greatest height of a result"),
		key("max_bytes", size(&m.MaxBytes, 50*mib, 1, gib), "20MiB", "The greatest size of a source"),
		key("max_pixels", units(&m.MaxPixels, 1, 50_000_000, 1, math.MaxInt32), "25000000",
			"The most pixels of a source, summed over its frames"),
		key("max_side", integer(&m.MaxSide, 16384, longestSide), "10000", "The greatest width and height of a source"),
		key("max_frames", integer(&m.MaxFrames, 300, 65536), "50", "The most frames of an animated source"),
		key("max_variants", integer(&m.MaxVariants, 100, mostPerSecond), "20",
			"With `allow: any`, the most variants of one source that clients choose freely"),
		nested("new_variants", part(keys{
			key("per_second", integer(&m.NewVariants.PerSecond, 10, mostPerSecond), "2",
				"How often one client may cause an image to be made with parameters of its choice, or with a "+
					"private watermark. Beyond it the client gets 429 with `Retry-After`"),
			key("burst", integer(&m.NewVariants.Burst, 100, mostPerSecond), "20", "Such images at once after a pause"),
		})),
		nested("watermarks", list(&m.Watermarks, b.watermarkKeys, b.checkWatermark)),
	}, b.checkImages)
}

// checkImages refuses settings that look like a protection and are none.
func (b *Bucket) checkImages(s *section) {
	m := &b.Images
	if !b.Auth.Enabled && (!m.Enabled || m.Allow == AllowPresets) {
		b.Auth.SignedURLs = SignedURLs{}
	}
	marks := len(m.Watermarks) > 0
	switch {
	case !m.Enabled && marks:
		s.fail("watermarks", "images are off, so clients would get them unmarked: say enabled: true, or remove the rules")
	case !m.Enabled:
	case marks && b.Auth.S3.Enabled:
		s.fail("watermarks", "with auth.s3 clients have credentials with which S3 gives them the originals: leave one out")
	case m.Allow == AllowSigned && len(b.Auth.SignedURLs.Keys)+len(b.Auth.SigV4) == 0 && !b.Auth.S3.Enabled:
		s.fail("allow", "nobody could sign: give auth.signed_urls.keys")
	case m.Allow == AllowPresets && s.isEmpty("presets") && !marks:
		s.doc.warn(s.at, "%s: clients can ask for nothing: give presets, or say allow: signed or any", s.name())
	}
}

var presetName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// presetMap is a section whose keys are names that the file chooses.
func presetMap(to *map[string]string) value {
	return value{
		field: to, kind: "map of names", initial: "none",
		schema: schema{"type": []string{"object", "null"}, "additionalProperties": schema{
			"type": []string{"string", "object"},
		}},
		read: func(s *section, key string) {
			s = s.section(key)
			for _, name := range s.order {
				if !presetName.MatchString(name) {
					s.doc.fail(s.keyAt(name), "%s: want a name of 1 to 64 letters, digits, dots, dashes or underscores",
						s.key(name))
				}
				if *to == nil {
					*to = map[string]string{}
				}
				(*to)[name] = readPreset(s, name).Encode()
			}
		},
		shown: func() any {
			if len(*to) == 0 {
				return nil
			}
			var all yaml.MapSlice
			for _, name := range slices.Sorted(maps.Keys(*to)) {
				all = append(all, yaml.MapItem{Key: name, Value: (*to)[name]})
			}
			return all
		},
	}
}

// readPreset reads a map of parameters or a query.
func readPreset(s *section, name string) url.Values {
	if !s.isSection(name) {
		all, _ := scalars(s, name, s.one(name), "a map of parameters or a query", fromText(parseQuery))
		if len(all) == 0 {
			return nil
		}
		return all[0]
	}
	own, query := s.section(name), url.Values{}
	for _, parameter := range own.order {
		query[parameter], _ = scalars(own, parameter, own.one(parameter), "a value",
			func(v scalar) (string, string) { return v.text, "" })
	}
	return query
}

func parseQuery(text string) (query url.Values, problem string) {
	query, err := url.ParseQuery(strings.TrimPrefix(text, "?"))
	if err != nil {
		return nil, "want a query such as w=200&h=200: " + err.Error()
	}
	return query, ""
}
