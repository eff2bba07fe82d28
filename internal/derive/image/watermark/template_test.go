package watermark

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"rookery/internal/auth"
	"rookery/internal/derive/image/mark"
	"rookery/internal/serve"
)

func exchangeWith(name string) *serve.Exchange {
	return &serve.Exchange{
		Request: serve.Request{Header: http.Header{"X-Name": {name}}},
		Bucket:  &serve.Bucket{Route: serve.Route{Bucket: "shop"}},
		Event:   serve.Event{Path: "/shop/a b.png", Started: time.Date(2026, 1, 31, 13, 0, 0, 0, time.FixedZone("", 3600))},
	}
}

func TestTemplates(t *testing.T) {
	for _, c := range []struct {
		template, name, want string
		isPrivate            bool
	}{
		{"© Shop {{", "", "© Shop {{", false},
		{"{{bucket}}: {{path}}{{unknown}}", "", "shop: /shop/a b.png", false},
		{"{{date}}", "", "2026-01-31", true},
		{"{{datetime}}", "", "2026-01-31T12:00:00Z", true},
		{"{{timestamp}}", "", "1769860800", true},
		{"for {{header.x-name}}", "{{bucket}}", "for {{bucket}}", true},
		{"{{header.X-NAME}}", "a\nb\u202ec\x00", "a b c", true},
		{"{{header.x-name}} {{bucket}}", strings.Repeat("ü", 999), strings.Repeat("ü", maxValueRunes) + "… shop", true},
	} {
		parsed := parseTemplate(c.template)
		if got := parsed.fill(exchangeWith(c.name)); got != c.want || parsed.isPrivate() != c.isPrivate {
			t.Errorf("%s: %q, private %v", c.template, got, parsed.isPrivate())
		}
	}
}

func TestClaimsAsText(t *testing.T) {
	who := &auth.Identity{Claims: map[string]any{
		"id": json.Number("7"), "paid": true, "org": map[string]any{"name": "Acme"}, "example.com/role": "editor",
	}}
	for name, want := range map[string]string{"id": "7", "paid": "true", "org.name": "Acme", "example.com/role": "editor", "org": ""} {
		if got := claimText(who, name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
}

// FuzzClientsTextStaysText checks that no value can add, remove or change a mark on its way to the maker.
func FuzzClientsTextStaysText(f *testing.F) {
	f.Add(`","opacity":0.01},{"source":"s3://a/b`)
	f.Add("\xff{{path}}\\")
	f.Fuzz(func(t *testing.T, name string) {
		m := Mark{Mark: mark.Mark{Position: mark.Center, Opacity: 1, Text: parseTemplate("a{{header.x-name}}").fill(exchangeWith(name))}}
		text, err := new(rule).encode([]Mark{m})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := Parse(text); err != nil || len(got) != 1 || got[0] != m || utf8.RuneCountInString(m.Text) > maxValueRunes+2 {
			t.Errorf("%+v became %+v, %v", m, got, err)
		}
	})
}
