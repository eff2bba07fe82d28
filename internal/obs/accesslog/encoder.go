package accesslog

import (
	"log/slog"
	"math"
	"strconv"
	"time"
	"unicode"
	"unicode/utf8"
)

// encoder encodes one line exactly as slog's handlers do.
type encoder struct {
	json bool
	line []byte
	// keys are those of the previous line's attributes, which the next line usually repeats.
	keys [32]encodedKey
}

// encodedKey is a key with its encoding and its separators.
type encodedKey struct {
	key  string
	text []byte
}

func (e *encoder) begin() {
	e.line = e.line[:0]
	if e.json {
		e.line = append(e.line, '{')
	}
}

func (e *encoder) end() {
	if e.json {
		e.line = append(e.line, '}')
	}
	e.line = append(e.line, '\n')
}

// separate writes the separator before an attribute.
func (e *encoder) separate() {
	switch {
	case !e.json && len(e.line) > 0:
		e.line = append(e.line, ' ')
	case e.json && len(e.line) > 1:
		e.line = append(e.line, ',')
	}
}

func (e *encoder) key(key string) {
	e.separate()
	e.text(key)
	if e.json {
		e.line = append(e.line, ':')
	} else {
		e.line = append(e.line, '=')
	}
}

func (e *encoder) string(key, value string) {
	e.key(key)
	e.text(value)
}

// attr writes the attribute number i after other text. It returns false if it does not support the attribute's kind.
func (e *encoder) attr(i int, a *slog.Attr) bool {
	if former := &e.keys[i%len(e.keys)]; former.key == a.Key && former.text != nil {
		e.line = append(e.line, former.text...)
	} else {
		from := len(e.line)
		e.key(a.Key)
		former.key, former.text = a.Key, append(former.text[:0], e.line[from:]...)
	}
	switch a.Value.Kind() {
	case slog.KindString:
		e.text(a.Value.String())
	case slog.KindInt64:
		e.line = strconv.AppendInt(e.line, a.Value.Int64(), 10)
	case slog.KindFloat64:
		return e.float(a.Value.Float64())
	default:
		return false
	}
	return true
}

// float writes f, and returns false if it does not support the value. Most values are milliseconds with
// up to three decimals. Those need no search for the shortest decimal.
func (e *encoder) float(f float64) bool {
	if f > 0 && f < 1e6 {
		if n := int64(f*1000 + 0.5); n > 0 && float64(n)/1000 == f {
			e.line = strconv.AppendInt(e.line, n/1000, 10)
			e.fraction(n%1000, 100)
			return true
		}
	}
	if !e.json {
		e.line = strconv.AppendFloat(e.line, f, 'g', -1, 64)
		return true
	}
	size := math.Abs(f)
	if f != 0 && !(size >= 1e-6 && size < 1e21) { // NaN included
		return false
	}
	e.line = strconv.AppendFloat(e.line, f, 'f', -1, 64)
	return true
}

// fraction writes n/(10*unit) as decimals without trailing zeros.
func (e *encoder) fraction(n, unit int64) {
	if n == 0 {
		return
	}
	e.line = append(e.line, '.')
	for ; n > 0; unit /= 10 {
		e.line = append(e.line, byte('0'+n/unit))
		n %= unit
	}
}

// time writes t, which is in the second s, with milliseconds in text and full precision in JSON.
func (e *encoder) time(t time.Time, s *second) {
	if e.json {
		e.line = append(e.line, '"')
		e.line = append(e.line, s.begin...)
		e.fraction(int64(t.Nanosecond()), 1e8)
		e.line = append(e.line, s.zone...)
		e.line = append(e.line, '"')
		return
	}
	ms := t.Nanosecond() / 1e6
	e.line = append(e.line, s.begin...)
	e.line = append(e.line, '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10))
	e.line = append(e.line, s.zone...)
}

// The classes of bytes, by their effect on the encoding.
const (
	quotes  = 1 << iota // text is quoted
	escapes             // quoted text has a backslash before it
	looks               // the characters must be checked one by one
)

// classes maps each byte to its class; non-ASCII characters are checked one by one.
var classes = func() (of [256]uint8) {
	for b := range of {
		if b < ' ' || b >= utf8.RuneSelf || b == '"' {
			of[b] = looks
		}
	}
	of[' '], of['='], of['\\'], of[0x7f] = quotes, quotes, escapes, escapes
	return of
}()

// text writes a key or a value.
func (e *encoder) text(s string) {
	var class uint8
	for i := range len(s) {
		class |= classes[s[i]]
	}
	switch {
	case e.json && class&(looks|escapes) != 0:
		e.escaped(s)
	case !e.json && class&looks == 0 && class&quotes == 0 && s != "":
		e.line = append(e.line, s...)
	case !e.json && class&looks != 0 && !needsQuotes(s):
		e.line = append(e.line, s...)
	case !e.json && class&(looks|escapes) != 0:
		e.line = strconv.AppendQuote(e.line, s)
	default:
		e.line = append(e.line, '"')
		e.line = append(e.line, s...)
		e.line = append(e.line, '"')
	}
}

// needsQuotes checks the characters of a text one by one.
func needsQuotes(s string) bool {
	for _, r := range s {
		if r == utf8.RuneError || r == '"' || r == '=' || r < ' ' || unicode.IsSpace(r) ||
			r >= utf8.RuneSelf && !unicode.IsPrint(r) {
			return true
		}
	}
	return false
}

// escaped writes a JSON string with slog's escapes, which differ from those of encoding/json.
func (e *encoder) escaped(s string) {
	const hex = "0123456789abcdef"
	e.line = append(e.line, '"')
	for i := 0; i < len(s); {
		r, size := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == '"' || r == '\\':
			e.line = append(e.line, '\\', byte(r))
		case r == '\n':
			e.line = append(e.line, `\n`...)
		case r == '\r':
			e.line = append(e.line, `\r`...)
		case r == '\t':
			e.line = append(e.line, `\t`...)
		case r < ' ':
			e.line = append(e.line, '\\', 'u', '0', '0', hex[r>>4], hex[r&15])
		case r == utf8.RuneError && size == 1:
			e.line = utf8.AppendRune(e.line, r)
		case r == '\u2028' || r == '\u2029':
			e.line = append(e.line, `\u202`...)
			e.line = append(e.line, hex[r&15])
		default:
			e.line = append(e.line, s[i:i+size]...)
		}
		i += size
	}
	e.line = append(e.line, '"')
}
