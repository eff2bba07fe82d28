package config

import (
	"fmt"
	"math"

	"rookery/internal/derive/image/probe"
	"rookery/internal/derive/image/spec"
)

// Images configures the images that a bucket derives from its objects. It is the zero value unless it is enabled.
type Images struct {
	Enabled bool
	Allow   string            // AllowPresets, AllowSigned or AllowAny
	Presets map[string]string // the query of each name, such as "h=200&w=200"
	Engine  string            // EngineGo or EngineVips
	Formats []string          // of results: jpeg, png, webp and avif

	// The qualities for requests without one. Quality is for the formats whose own is 0.
	Quality   int
	Qualities spec.Qualities

	KeepCopyright       bool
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

// Defaults returns the settings with which the bucket's queries and presets are parsed.
func (m *Images) Defaults() spec.Defaults {
	d := spec.Defaults{
		Quality: m.Quality, Qualities: m.Qualities, KeepCopyright: m.KeepCopyright,
		MaxWidth: m.MaxWidth, MaxHeight: m.MaxHeight,
	}
	for _, name := range m.Formats {
		d.Formats = append(d.Formats, probe.Format(name))
	}
	return d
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
	return switched(m, &m.Enabled, "Resize, convert and watermark [images](../features/images.md)", keys{
		key("allow", choice(&m.Allow, AllowPresets, oneOf(AllowPresets, AllowSigned, AllowAny)...), "signed",
			"Whether clients may use only presets, also [signed "+
				"parameters](../features/images.md#sign-the-parameters), or any"),
		key("presets", presetMap(&m.Presets), `{thumb: {w: 200, h: 200}, hero: "w=1600&fmt=auto"}`,
			"Named sets of [parameters](../features/images.md#parameters), for `?preset=thumb`"),
		key("engine", choice(&m.Engine, EngineGo, oneOf(EngineGo, EngineVips)...), "vips",
			"`go` is built in. `vips` needs the program [`rookery-vips`](../features/images.md#engines)"),
		key("quality", integer(&m.Quality, spec.DefaultJPEGQuality, 100), "70",
			"Quality for requests without `q`"),
		qualityKey("jpeg_quality", &m.Qualities.JPEG, spec.DefaultJPEGQuality, "JPEG"),
		qualityKey("webp_quality", &m.Qualities.WebP, spec.DefaultWebPQuality, "WebP"),
		qualityKey("avif_quality", &m.Qualities.AVIF, spec.DefaultAVIFQuality, "AVIF"),
		key("keep_copyright", boolean(&m.KeepCopyright, false), "true",
			"Keep the [creator, copyright and credit](../features/images.md#formats)"),
		key("formats", someOf(&m.Formats, "jpeg", "png", "webp", "avif"), "[jpeg, png, webp]",
			"Allowed values of `fmt`. Unlisted WebP or AVIF is never written"),
		key("max_width", integer(&m.MaxWidth, 4096, spec.MaxSide), "2000", "Widest result, in pixels"),
		key("max_height", integer(&m.MaxHeight, 4096, spec.MaxSide), "2000", "Tallest result"),
		key("max_bytes", size(&m.MaxBytes, 50*mib, 1, gib), "20MiB", "Largest source"),
		key("max_pixels", units(&m.MaxPixels, 1, 50_000_000, 1, math.MaxInt32), "25000000",
			"Most pixels in all of a source's frames"),
		key("max_side", integer(&m.MaxSide, 16384, longestSide), "10000", "Longest side of a source"),
		key("max_frames", integer(&m.MaxFrames, 300, 65536), "50", "Most frames of a source"),
		key("max_variants", integer(&m.MaxVariants, 100, mostPerSecond), "20",
			"Freely chosen variants per source, with `allow: any`"),
		nested("new_variants", part(keys{
			key("per_second", integer(&m.NewVariants.PerSecond, 10, mostPerSecond), "2",
				"New images per client with freely chosen parameters or a private watermark. Further ones get 429"),
			key("burst", integer(&m.NewVariants.Burst, 100, mostPerSecond), "20", "Such images at once after a pause"),
		})),
		nested("watermarks", list(&m.Watermarks, b.watermarkKeys, b.checkWatermark)),
	}, m.defaultAVIFQuality, b.checkImages, m.checkPresets)
}

// defaultAVIFQuality keeps the default of quality from applying to AVIF.
func (m *Images) defaultAVIFQuality(s *section) {
	if !s.has("quality") && m.Qualities.AVIF == 0 {
		m.Qualities.AVIF = spec.DefaultAVIFQuality
	}
}

func qualityKey(name string, to *int, initial int, format string) keySpec {
	return key(name, integer(to, 0, 100).as("", fmt.Sprintf("`quality`, or else %d", initial)), "70",
		"Overrides `quality` for "+format)
}

// checkImages refuses settings that look like a protection and are none.
func (b *Bucket) checkImages(s *section) {
	m := &b.Images
	marks := len(m.Watermarks) > 0
	switch {
	case !m.Enabled && marks:
		s.fail("watermarks",
			"images are off, so clients would get them unmarked: say enabled: true, or remove the rules")
	case !m.Enabled:
	case marks && b.Auth.S3.Enabled:
		s.doc.warn(s.keyAt("watermarks"), "%s: with auth.s3, the objects that they match get 403, "+
			"and clients can still read them at S3", s.key("watermarks"))
	case m.Allow == AllowSigned && len(b.Auth.SignedURLs.Keys)+len(b.Auth.SigV4) == 0 && !b.Auth.S3.Enabled:
		s.fail("allow", "nobody could sign: give auth.signed_urls.keys and auth.enabled: true. "+
			"With auth.public: true, other reads still need no credentials")
	case m.Allow == AllowPresets && s.isEmpty("presets") && !marks:
		s.doc.warn(s.at, "%s: clients can ask for nothing: give presets, or say allow: signed or any", s.name())
	}
}
