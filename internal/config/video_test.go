package config

import (
	"reflect"
	"strings"
	"testing"
)

func withVideo(section string) string {
	return "buckets:\n  - name: b\n    s3: {bucket: b, region: us-east-1}\n    video: " + section +
		"\n    auth: {enabled: false}\n    cache: {ttl: 1h}\n"
}

func TestVideo(t *testing.T) {
	c := mustParse(t, withVideo("{enabled: true, ahead: 0, ladder: [_360, -hd], renditions: [360, {height: 720, bitrate: 2.5M}]}"),
		environment())
	want := Video{
		Enabled: true, Renditions: []Rendition{{Height: 360}, {Height: 720, Bitrate: 2_500_000}},
		MaxIndexBytes: 32 << 20, Addresses: AddressesOfName, Ladder: []string{"_360", "-hd"},
	}
	if got := c.Buckets[0].Video; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestVideoRefusals(t *testing.T) {
	for section, want := range map[string]string{
		"{enabled: true, ladder: [/360]}":                                   "letters",
		"{enabled: true, ladder: [_360, _360]}":                             "twice",
		"{enabled: true, ladder: [a, b, c, d, e, f, g, h, i]}":              "at most 8",
		"{enabled: true, ladder: [_360], addresses: query}":                 "name of each file",
		"{renditions: [360]}":                                               "enabled",
		"{enabled: true, renditions: [361]}":                                "odd",
		"{enabled: true, renditions: [360, {height: 360}]}":                 "twice",
		"{enabled: true, renditions: [720p]}":                               "whole number",
		"{enabled: true, renditions: [4320]}":                               "out of range",
		"{enabled: true, renditions: [{bitrate: 1M}]}":                      "height",
		"{enabled: true, renditions: [{height: 360, rate: 1M}]}":            "rate",
		"{enabled: true, renditions: [{height: 360, bitrate: NaN}]}":        "bits per second",
		"{enabled: true, renditions: [{height: 360, bitrate: 3000}]}":       "bits per second",
		"{enabled: true, renditions: [16, 18, 20, 22, 24, 26, 28, 30, 32]}": "at most 8",
	} {
		if _, _, err := Parse("y", []byte(withVideo(section)), environment()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", section, err, want)
		}
	}
}

func TestPostersWithoutImagesHaveTheirDefaults(t *testing.T) {
	c := mustParse(t, withVideo("{enabled: true}")+"    images: {enabled: true, allow: any}\n", environment())
	want := c.Buckets[0].Images
	want.Enabled = false
	if got := mustParse(t, withVideo("{enabled: true}"), environment()).Buckets[0].PosterImages(); !reflect.DeepEqual(*got, want) {
		t.Errorf("got %+v, want %+v", *got, want)
	}
}
