package config

import (
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"testing"

	"rookery/internal/derive/image/mark"
	"rookery/internal/derive/image/probe"
	"rookery/internal/derive/image/spec"
)

const imagesFile = `
node: {name: n}
jwt: {enabled: true, algorithm: HS256, secret: 0123456789abcdef0123456789abcdef, claims: [{claim: sub, operator: exists}]}
cache: {ttl: 1h}
buckets:
  - name: photos
    s3: {bucket: o}
    auth: {enabled: true, public: true}
    compress: {enabled: true, encodings: [gzip, br], min_size: 0, max_size: 1MiB}
    images:
      enabled: true
      allow: any
      presets: {thumb: {w: 200, h: 200, fit: pad, bg: 000000, grayscale: true}, hero: "?w=50p&fmt=auto"}
      engine: vips
      quality: 70
      jpeg_quality: 71
      webp_quality: 72
      avif_quality: 73
      keep_copyright: true
      formats: [webp, jpeg]
      max_width: 100
      max_height: 200
      max_bytes: 1MB
      max_pixels: 300
      max_side: 400
      max_frames: 5
      max_variants: 6
      new_variants: {per_second: 7, burst: 8}
      watermarks:
        - match: "previews/*"
          original_claims: [{claim: plan, operator: equals, value: paid}]
          marks:
            - {type: text, text: "{{jwt.sub}} {{date}}", position: tiled, color: "#f80", rotation: -30, tile_spacing: 0, font_size: 12}
            - {type: image, source: s3://photos/a/logo.png, position: center, opacity: 1, margin: 0, scale: 0.25}
        - {glob: "**", marks: [{type: image, source: "https://example.test/l.png", position: top-left, width: 80, height: 9}]}
`

func TestEveryKeyOfImagesArrives(t *testing.T) {
	c := mustParse(t, imagesFile, environment())
	b := c.Buckets[0]
	want := Images{
		Enabled: true, Allow: AllowAny, Engine: EngineVips, Quality: 70, Formats: []string{"webp", "jpeg"},
		Qualities: spec.Qualities{JPEG: 71, WebP: 72, AVIF: 73}, KeepCopyright: true,
		Presets:  map[string]string{"thumb": "bg=000000&fit=pad&grayscale=true&h=200&w=200", "hero": "fmt=auto&w=50p"},
		MaxWidth: 100, MaxHeight: 200, MaxBytes: 1e6, MaxPixels: 300, MaxSide: 400, MaxFrames: 5, MaxVariants: 6,
		NewVariants: struct{ PerSecond, Burst int }{7, 8}, Watermarks: b.Images.Watermarks,
	}
	if !reflect.DeepEqual(b.Images, want) || !slices.Equal(want.Defaults().Formats, []probe.Format{probe.WebP, probe.JPEG}) {
		t.Errorf("got  %+v\nwant %+v", b.Images, want)
	}
	marks := []Mark{
		{Type: MarkText, Mark: mark.Mark{
			Text: "{{jwt.sub}} {{date}}", Position: mark.Tiled, Color: "#f80", Rotation: -30, FontSize: 12, Opacity: 0.5, Margin: 10,
		}},
		{Type: MarkImage, Source: "s3://photos/a/logo.png", Mark: mark.Mark{Position: mark.Center, Opacity: 1, Scale: 0.25, TileSpacing: 100}},
		{Type: MarkImage, Source: "https://example.test/l.png", Mark: mark.Mark{
			Position: mark.TopLeft, Opacity: 0.5, Margin: 10, TileSpacing: 100, Width: 80, Height: 9,
		}},
	}
	rules := b.Images.Watermarks
	if got := slices.Concat(rules[0].Marks, rules[1].Marks); !slices.Equal(got, marks) || len(rules[0].OriginalClaims) != 1 {
		t.Errorf("got  %+v\nwant %+v", rules, marks)
	}
	if !reflect.DeepEqual(b.Compress, Compress{Enabled: true, Encodings: []string{"gzip", "br"}, MaxSize: mib}) || !b.Auth.Public {
		t.Errorf("%+v, %+v", b.Compress, b.Auth)
	}
}

func TestImagesThatAreRefused(t *testing.T) {
	rule := func(keys string) string { return "images: {enabled: true, watermarks: [{" + keys + "}]}" }
	const plain = "marks: [{type: text, text: x, position: center}]"
	marked := func(keys string) string { return rule(`match: "*", marks: [{position: center, ` + keys + "}]") }
	preset := func(text string) string { return "images: {enabled: true, formats: [jpeg], presets: {" + text + "}}" }
	for keys, want := range map[string]string{
		`images: {allow: any}`: "images.enabled: is missing",
		`images: {enabled: false, watermarks: [{match: "*", ` + plain + `}]}`: "watermarks: images are off",
		`images: {enabled: true, allow: signed}`:                              "allow: nobody could sign",
		`images: {enabled: true, allow: any, formats: []}`:                    "formats: want at least one",
		`compress: {enabled: true, encodings: [deflate]}`:                     `"deflate": want one of br, zstd, gzip`,
		`compress: {enabled: true, encodings: [br, br]}`:                      "has a word twice",
		`compress: {enabled: true, min_size: 1GiB}`:                           "min_size: is above max_size",
		`auth: {public: true}`:                                                "auth.enabled: is missing",
		`auth: {enabled: true, public: true, s3: {enabled: true}}`:            "public: with s3, only S3 decides",

		`auth: {enabled: true, sigv4: {keys: [{access_key: ABC, secret_key: 0123456789abcdef, actions: [original]}]}}`: "give read too",

		preset(`a: {width: 5}`):   `presets.a: "width" is not a parameter`,
		preset(`a: "w=wide"`):     "presets.a: parameter w must be",
		preset(`a: {fmt: avif}`):  "presets.a: parameter fmt must be",
		preset(`a: {enlarge: 1}`): "presets.a: changes nothing",
		preset(`a: [w]`):          "presets.a: want a map of parameters or a query",
		preset(`a/b: {w: 1}`):     "presets.a/b: want a name",

		rule(plain):                         "want one of match and glob",
		rule(`match: a, glob: a, ` + plain): "want one of match and glob",
		rule(`match: "/b/*.jpg", ` + plain): "want an object's key",
		rule(`match: a`):                    "marks: is missing",
		rule(`match: a, original_claims: [{claim: a, operator: exists}], ` + plain): "original_claims: the bucket accepts no tokens",

		marked(`type: text`):                                        "text: is missing",
		marked(`type: text, text: "{{user}}"`):                      "{{user}} is unknown",
		marked(`type: text, text: "{{jwt.sub}} "`):                  "text: is always empty",
		marked(`type: text, text: x, color: red`):                   `color: want #RGB or #RRGGBB, got "red"`,
		marked(`type: text, text: x, opacity: 0`):                   "opacity: want a number above 0",
		marked(`type: text, text: x, width: 5`):                     "width: does not belong to a mark of the type text",
		marked(`type: text, text: x, scale: 0.5, font_size: 9`):     "font_size: scale sets the size too",
		marked(`type: image, source: "http://example.test/a"`):      "is neither s3://bucket/key nor an https:// URL",
		marked(`type: image, source: "https://u:p@example.test/a"`): "has credentials",
		marked(`type: image, source: s3://b/`):                      "is neither",
		marked(`type: image, source: s3://other/a`):                 `source: no bucket of this file has the name "other"`,
	} {
		_, _, err := parse("f", []byte("buckets:\n  - {name: b, s3: {bucket: b}, "+keys+"}"), environment(), thisHost)
		if err == nil || !strings.HasPrefix(err.Error(), "f:2:") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot  %v\nwant %s", keys, err, want)
		}
	}
}

func TestWatermarksMatchNames(t *testing.T) {
	for pattern, names := range map[string]map[string]bool{
		`match: "p/*.jpg"`:   {"p/a.jpg": true, "p/a/b.jpg": true, "p/a\n.jpg": true, "p/a.jpgx": false, "xp/a.jpg": false, "p/axjpg": false},
		`glob: [a, "b*"]`:    {"a": true, "bc": true, "ab": false, "cb": false},
		`match: "a?"`:        {"a?": true, "ab": false},
		`glob: "p/*.jp?"`:    {"p/a.jpg": true, "p/\xff.jpg": true, "p/a/b.jpg": false, "p/a.jp/": false},
		`glob: "p/**/*.jpg"`: {"p/a.jpg": true, "p/a/b/c.jpg": true, "pa.jpg": false},
		`glob: "(a)+[b]/**"`: {"(a)+[b]/c/d": true, "ab/c": false},
	} {
		c := mustParse(t, "buckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}, images: {enabled: true, watermarks: [{"+pattern+
			", marks: [{type: text, text: x, position: center}]}]}}]"+ttlLine, environment())
		for name, want := range names {
			if got := c.Buckets[0].Images.Watermarks[0].Matches(name); got != want {
				t.Errorf("%s, %q: %v, want %v", pattern, name, got, want)
			}
		}
	}
}

// A second name for the same objects must not give everybody the originals.
func TestWatermarksAreAnAccessRule(t *testing.T) {
	const marked = `{name: b, s3: {bucket: photos},
  images: {enabled: true, watermarks: [{match: "*", marks: [{type: text, text: x, position: center}]}]}, auth: {enabled: false}}`
	file := func(first, second string) string {
		return tokensWithCondition + "buckets: [" + first + ", " + second + "]" + ttlLine
	}
	for other, want := range map[string]string{
		`{name: c, s3: {bucket: photos}, auth: {enabled: false}}`:              "without the other's watermarks",
		`{name: c, s3: {bucket: photos}, auth: {enabled: true, public: true}}`: "without the other's watermarks",
		`{name: c, s3: {bucket: photos}, auth: {enabled: true}}`:               "with different auth, images.watermarks",
	} {
		for _, text := range []string{file(marked, other), file(other, marked)} {
			_, warnings, err := parse("f", []byte(text), environment(), thisHost)
			if !strings.Contains(fmt.Sprint(err, warnings), want) || (err == nil) != strings.HasPrefix(want, "with different") {
				t.Errorf("%s: %v, %v, want %s", text, err, warnings, want)
			}
		}
	}
	if c := mustParse(t, file(marked, `{name: "*", auth: {enabled: true}}`), environment()); !c.Views().Hides("photos") {
		t.Error(`the bucket "*" shows the originals`)
	}
}

func TestAQualityThatIsSetAppliesToAVIF(t *testing.T) {
	for keys, want := range map[string]string{
		"": "dq=60", "quality: 80": "dq=80", "quality: 80, avif_quality: 40": "dq=40", "jpeg_quality: 70": "dq=60",
	} {
		text := "node: {name: n}\nbuckets: [{name: b, s3: {bucket: b}, auth: {enabled: false}, images: {enabled: true, " +
			"allow: any, " + keys + "}}]" + ttlLine
		c, _, err := Parse("", []byte(text), func(string) (string, bool) { return "", false })
		if err != nil {
			t.Fatal(err)
		}
		got, _, err := spec.Parse(url.Values{"fmt": {"avif"}}, c.Buckets[0].Images.Defaults())
		if err != nil || !strings.Contains(got.String(), want) {
			t.Errorf("%s: %s (%v), want %s", keys, got, err, want)
		}
	}
}
