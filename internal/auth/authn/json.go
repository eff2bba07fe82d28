package authn

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
	"unicode/utf8"
)

// ParseObject parses one JSON object in UTF-8, with numbers as json.Number and no data after
// it. It refuses an object with a repeated name, because parsers differ in which value they use
// (RFC 8259 §4).
func ParseObject(text []byte) (map[string]any, error) {
	if !utf8.Valid(text) {
		return nil, errors.New("not UTF-8")
	}
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil || object == nil {
		return nil, errors.New("not a JSON object")
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("not one JSON value")
	}
	// The decoder keeps only the last member with each name. Half a surrogate pair is allowed, because an issuer
	// may cut a user's name in the middle of a character.
	if !jsontext.Value(text).IsValid(jsontext.AllowInvalidUTF8(true)) {
		return nil, errors.New("a name occurs twice")
	}
	return object, nil
}
