package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

const oldImages = `server: {port: 8080}
jwt: {enabled: true, algorithm: HS256, secret: 0123456789abcdef0123456789abcdef}
image_optimization: {enabled: true, max_width: 2000, default_quality: 70, allowed_formats: [JPG, jpeg, webp, gif]}
compression: {enabled: true, default_algorithm: gzip}
buckets:
  - name: my logos
    path_prefix: /logos
    s3: {bucket: brand}
    image_optimization: {enabled: false}
  - name: shop
    path_prefix: /shop
    s3: {bucket: goods}
    image_optimization: {max_width: 900}
    watermark:
      enabled: true
      rules:
        - pattern: "/shop/previews/*"
          watermarks: [{type: image, source: "s3://brand/a/logo.png", position: center, width: 80}]
        - pattern: "*.jpg"
          watermarks: [{type: text, text: "{{ date }} {{who}}!", position: tiled, rotation: -30}]
`

func TestOldImagesMeanWhatWasDocumented(t *testing.T) {
	c, warnings := parseOld(t, oldImages, environment())
	for _, want := range []string{
		"y:4:1: compression: has no effect, as in Yatagarasu",
		"y:9:5: buckets[0].image_optimization: now has an effect",
		"y:14:5: buckets[1].watermark: now marks every read",
		`y:19:20: buckets[1].watermark.rules[1].pattern: matched nothing`,
		"y:20:43: buckets[1].watermark.rules[1].watermarks[0].text: {{who}} is unknown",
	} {
		if strings.Count(warnings, want) != 1 {
			t.Errorf("want once: %s\ngot %s", want, warnings)
		}
	}
	m := c.Buckets[1].Images
	if c.Buckets[0].Images.Enabled || c.Buckets[1].Compress.Enabled ||
		m.Allow != AllowAny || m.MaxWidth != 900 || m.Quality != 70 || !slices.Equal(m.Formats, []string{"jpeg", "webp"}) {
		t.Errorf("%+v", c.Buckets)
	}
	if logo, text := m.Watermarks[0].Marks[0], m.Watermarks[1].Marks[0]; logo.Source != "s3://my-logos/a/logo.png" ||
		logo.Width != 80 || text.Text != "{{date}} !" || text.Rotation != -30 {
		t.Errorf("%+v, %+v", logo, text)
	}
	for name, want := range map[string]int{"previews/a.png": 0, "previews/a/b.png": -1, "a.jpg": 1, "a/b/c.jpg": 1, "a.png": -1} {
		if got := slices.IndexFunc(m.Watermarks, func(w Watermark) bool { return w.Matches(name) }); got != want {
			t.Errorf("%s: rule %d, want %d", name, got, want)
		}
	}
}

// Yatagarasu marked nothing without image_optimization, but the rules were written to apply.
func TestOldWatermarksApplyWithoutImageOptimization(t *testing.T) {
	c, _ := parseOld(t, strings.Replace(oldImages, "{enabled: true, max_width", "{enabled: false, max_width", 1), environment())
	if m := c.Buckets[1].Images; !m.Enabled || m.Allow != AllowPresets || len(m.Watermarks) != 2 {
		t.Errorf("%+v", m)
	}
}

func TestOldRequireSignature(t *testing.T) {
	const signed = "image_optimization: {enabled: true, require_signature: true, signature_key: " + longSecret + "x}\n"
	c, warnings := parseOld(t, simpleOld+signed, environment())
	b := c.Buckets[0]
	want := BucketAuth{Enabled: true, Public: true, SignedURLs: b.Auth.SignedURLs}
	if b.Images.Allow != AllowSigned || !reflect.DeepEqual(b.Auth, want) || b.Auth.SignedURLs.Keys[0].Secret != longSecret+"x" ||
		!strings.Contains(warnings, "y:7:37: image_optimization.require_signature: now has an effect") {
		t.Errorf("%+v\n%s", b, warnings)
	}
	_, _, err := parse("y", []byte(simpleOld+"    auth: {enabled: true}\n"+signed), environment(), thisHost)
	if err == nil || !strings.Contains(err.Error(), "a signed URL would open buckets[0] without a token") {
		t.Errorf("in a bucket with tokens: %v", err)
	}
}
