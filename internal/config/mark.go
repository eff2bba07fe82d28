package config

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"rookery/internal/derive/image/mark"
)

// Mark is a text or an image that is drawn on other images. The fields of the other type are zero.
type Mark struct {
	mark.Mark        // its Text may have variables such as {{jwt.sub}}
	Type      string // MarkText or MarkImage
	Source    string // s3://bucket/key, see Object, or an https URL
}

// The types of marks.
const (
	MarkText  = "text"
	MarkImage = "image"
)

// Object returns the name of the configured bucket and the key of a Source with s3://.
func (m *Mark) Object() (bucket, key string, ok bool) {
	rest, ok := strings.CutPrefix(m.Source, "s3://")
	if !ok {
		return "", "", false
	}
	return strings.Cut(rest, "/")
}

var (
	textKeys  = []string{"text", "font_size", "color"}
	imageKeys = []string{"source", "width", "height"}
)

func (m *Mark) keys() keys {
	isText := func() bool { return m.Type == MarkText }
	share := func(to *float64, initial float64) value {
		return number(to, initial, "number above 0, at most 1", func(n float64) bool { return n > 0 && n <= 1 })
	}
	var positions []word[mark.Position]
	for _, p := range mark.Positions() {
		positions = append(positions, word[mark.Position]{string(p), p})
	}
	fontSize := number(&m.FontSize, mark.DefaultFontSize, "number from 1 to 1024",
		func(n float64) bool { return n >= 1 && n <= 1024 })
	return keys{
		key("type", choice(&m.Type, "", oneOf(MarkText, MarkImage)...).must(), "text", "What is drawn"),
		key("position", choice(&m.Position, "", positions...).must(), "bottom-right",
			"`tiled` is a grid; `diagonal-band` runs from top left to bottom right"),
		key("opacity", share(&m.Opacity, mark.DefaultOpacity), "0.8", "1 is opaque"),
		key("margin", units(&m.Margin, 1, mark.DefaultMargin, 0, longestSide), "24",
			"Pixels from the image's edges"),
		key("scale", share(&m.Scale, 0).as("", "none").shownIf(func() bool { return m.Scale > 0 }), "0.25",
			"Share of the image's width. Replaces `font_size`, `width` and `height`"),
		key("rotation", degrees(&m.Rotation), "-30", "Degrees, clockwise"),
		key("tile_spacing", units(&m.TileSpacing, 1, mark.DefaultTileSpacing, 0, longestSide), "40",
			"Pixels between repeated marks"),
		key("text", text(&m.Text, checked("text", markTextProblem), "").as("", "required for `text`"),
			`"© Example {{date}}"`, "One line, with [variables](../features/images.md#variables-in-a-watermark)"),
		key("font_size", fontSize.shownIf(func() bool { return isText() && m.Scale == 0 }), "48",
			"The text's height in pixels"),
		key("color", text(&m.Color, colour, mark.DefaultColor).shownIf(isText), `"#FC0"`, "The text's colour"),
		key("source", text(&m.Source, quoted("URL", markSourceProblem), "").as("", "required for `image`"),
			"https://example.com/logo.png",
			"An `https://` URL, or `s3://NAME/key` in a configured bucket"),
		key("width", integer(&m.Width, 0, 4096).as("", "the image's own"), "120",
			"Width in pixels. One side alone keeps the aspect ratio"),
		key("height", integer(&m.Height, 0, 4096).as("", "the image's own"), "40", "Height in pixels"),
	}
}

func (m *Mark) check(s *section) {
	own, others := textKeys, imageKeys
	switch m.Type {
	case "":
		return
	case MarkImage:
		own, others = imageKeys, textKeys
		m.FontSize, m.Color = 0, ""
	}
	s.missing(own[0])
	for _, key := range s.order {
		switch {
		case slices.Contains(others, key):
			s.fail(key, "does not belong to a mark of the type %s", m.Type)
		case s.has("scale") && (key == "font_size" || key == "width" || key == "height"):
			s.fail(key, "scale sets the size too: give one of them")
		}
	}
}

func degrees(to *float64) value {
	v := number(to, 0, "number from -360 to 360", func(n float64) bool { return n >= -360 && n <= 360 })
	return v.described(v.kind, orReference(schema{"type": "number", "minimum": -360, "maximum": 360}))
}

var colour = checked("`#RGB` or `#RRGGBB`, in quotes", func(text string) string {
	if _, err := mark.ParseColor(text); err != nil {
		return fmt.Sprintf("want #RGB or #RRGGBB, got %q", text)
	}
	return ""
})

var (
	markVariable  = regexp.MustCompile(`\{\{(ip|path|bucket|date|datetime|timestamp|(jwt|header)\.[^{}\s]+)\}\}`)
	claimVariable = regexp.MustCompile(`\{\{jwt\.[^{}\s]+\}\}`)
)

const longestMarkText = 256

func markTextProblem(text string) string {
	if len(text) > longestMarkText {
		return fmt.Sprintf("want at most %d bytes", longestMarkText)
	}
	if _, rest, found := strings.Cut(markVariable.ReplaceAllString(text, ""), "{{"); found {
		name, _, _ := strings.Cut(rest, "}}")
		return "{{" + name + "}} is unknown: want jwt.CLAIM, header.NAME, ip, path, bucket, date, datetime or timestamp"
	}
	return ""
}

func markSourceProblem(source string) string {
	if bucket, key, ok := (&Mark{Source: source}).Object(); ok && bucket != "" && key != "" {
		return ""
	}
	u, err := url.Parse(source)
	switch {
	case err != nil || u.Scheme != "https" || u.Hostname() == "":
		return "is neither s3://bucket/key nor an https:// URL"
	case u.User != nil:
		return "has credentials, which would be logged: put the image in a bucket"
	}
	return ""
}
