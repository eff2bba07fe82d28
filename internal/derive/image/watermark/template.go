package watermark

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode"

	"rookery/internal/auth"
	"rookery/internal/serve"
)

// maxValueRunes limits each variable and not the whole text, so that a long value cannot push another one out.
const maxValueRunes = 100

// template is a text with variables such as {{jwt.sub}}. It is parsed once, so a value is never taken for a variable.
type template []piece

// piece is a literal text, or a variable.
type piece struct {
	literal   string
	value     func(x *serve.Exchange) string
	isPrivate bool
}

func parseTemplate(text string) (t template) {
	for {
		before, rest, _ := strings.Cut(text, "{{")
		name, after, isClosed := strings.Cut(rest, "}}")
		if !isClosed {
			return append(t, piece{literal: text})
		}
		t, text = append(t, piece{literal: before}, variable(name)), after
	}
}

// variable returns the piece for a name. An unknown name gives nothing.
func variable(name string) piece {
	private := func(value func(x *serve.Exchange) string) piece { return piece{value: value, isPrivate: true} }
	now := func(layout string) piece {
		return private(func(x *serve.Exchange) string { return x.Event.Started.UTC().Format(layout) })
	}
	if claim, ok := strings.CutPrefix(name, "jwt."); ok {
		return private(func(x *serve.Exchange) string {
			x.Access().VaryOnClaims()
			return claimText(x.Access().Identity(), claim)
		})
	}
	if field, ok := strings.CutPrefix(name, "header."); ok {
		field = http.CanonicalHeaderKey(field)
		return private(func(x *serve.Exchange) string {
			x.Vary(field)
			return x.Request.First(field)
		})
	}
	switch name {
	case "path":
		return piece{value: func(x *serve.Exchange) string { return x.Event.Path }}
	case "bucket":
		return piece{value: func(x *serve.Exchange) string { return x.Bucket.Bucket }}
	case "ip":
		return private(addressText)
	case "date":
		return now(time.DateOnly)
	case "datetime":
		return now(time.RFC3339)
	case "timestamp":
		return private(func(x *serve.Exchange) string { return strconv.FormatInt(x.Event.Started.Unix(), 10) })
	}
	return piece{}
}

func addressText(x *serve.Exchange) string {
	if address := x.ClientAddress(); address.IsValid() {
		return address.String()
	}
	return ""
}

// claimText returns a claim that is a text, a number or a boolean. Dots in the name lead into objects, unless a claim
// has the whole name.
func claimText(who *auth.Identity, name string) string {
	claim, ok := who.Claims[name]
	if !ok {
		claim = auth.FindClaim(who.Claims, strings.Split(name, "."))
	}
	switch claim := claim.(type) {
	case string:
		return claim
	case json.Number:
		return claim.String()
	case bool:
		return strconv.FormatBool(claim)
	}
	return ""
}

func (t template) isPrivate() bool {
	for _, p := range t {
		if p.isPrivate {
			return true
		}
	}
	return false
}

// fill returns the text for a request, without spaces at its ends.
func (t template) fill(x *serve.Exchange) string {
	if len(t) == 1 {
		return strings.TrimSpace(t[0].literal)
	}
	var b strings.Builder
	for _, p := range t {
		b.WriteString(p.literal)
		if p.value != nil {
			writeValue(&b, p.value(x))
		}
	}
	return strings.TrimSpace(b.String())
}

// writeValue writes the beginning of a value, with spaces for line ends and other invisible characters.
func writeValue(b *strings.Builder, value string) {
	count := 0
	for _, r := range value {
		if count++; count > maxValueRunes {
			b.WriteRune('…')
			return
		}
		if !unicode.IsPrint(r) {
			r = ' '
		}
		b.WriteRune(r)
	}
}
