package authn

import (
	"bytes"
	"encoding/json"
	"testing"
	"unicode/utf8"
)

// hasRepeatedName reads one value of well-formed JSON token by token.
func hasRepeatedName(d *json.Decoder) (isRepeated bool) {
	open, _ := d.Token()
	if open != json.Delim('{') && open != json.Delim('[') {
		return false
	}
	names := map[json.Token]bool{}
	for d.More() {
		if open == json.Delim('{') {
			name, _ := d.Token()
			isRepeated = isRepeated || names[name]
			names[name] = true
		}
		isRepeated = hasRepeatedName(d) || isRepeated
	}
	_, _ = d.Token()
	return isRepeated
}

// FuzzParseObject checks that exactly the well-formed objects without a repeated name are accepted.
func FuzzParseObject(f *testing.F) {
	for _, seed := range []string{
		`{}`, ` {"a":1} `, `null`, `[]`, `{"a":1}{}`, `{"a":1}}`, `{"a":1},`, `{"a":1} x`, `{"a":1`, "{\"a\":\"\xff\"}",
		`{"a":1,"a":1}`, `{"a":1,"\u0061":2}`, `{"a":1,"A":2}`, `{"\ud800":1,"\ud801":2}`, `{"a":1e999}`, `{"a":"\ud83d"}`,
		`{"a":{"b":1},"a":{"c":1}}`, `{"a":{"b":1},"a":null}`, `{"a":[{"b":1,"b":2}]}`, `{"a":[{"b":1},{"b":2}]}`,
		`{"a:":":"}`, `{"a":"\":","b":1}`, `{"a":"\\","a":1}`, `{"a":"\"","a":"\""}`, `{"a":"\\","b":":"}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		d := json.NewDecoder(bytes.NewReader(text))
		d.UseNumber()
		want := utf8.Valid(text) && json.Valid(text) && bytes.TrimSpace(text)[0] == '{' && !hasRepeatedName(d)
		if _, err := ParseObject(text); (err == nil) != want {
			t.Errorf("%q: got the error %v, want it accepted: %t", text, err, want)
		}
	})
}
