package authn

import (
	"bytes"
	"encoding/json"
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
	if err := checkNames(text); err != nil {
		return nil, err
	}
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil || object == nil {
		return nil, errors.New("not a JSON object")
	}
	return object, nil
}

// checkNames refuses JSON in which an object has the same name twice, and data after the first
// value.
func checkNames(text []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var in nesting
	for first := true; ; first = false {
		token, err := decoder.Token()
		over := !first && len(in) == 0
		if over && errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil || over {
			return errors.New("not one JSON value")
		}
		if !in.add(token) {
			return errors.New("a name occurs twice")
		}
	}
}

// nesting is the stack of open objects and arrays, the innermost last.
type nesting []level

type level struct {
	names map[string]bool // nil in an array
	named bool            // the last token was a name, so its value comes next
}

// add processes one token of well-formed JSON. It returns false if the token is a name that its
// object already has.
func (n *nesting) add(token json.Token) bool {
	if token == json.Delim('}') || token == json.Delim(']') {
		*n = (*n)[:len(*n)-1]
		return true
	}
	if len(*n) > 0 {
		in := &(*n)[len(*n)-1]
		if in.names != nil && !in.named {
			name := token.(string) // the token before a colon is always a string
			again := in.names[name]
			in.names[name], in.named = true, true
			return !again
		}
		in.named = false
	}
	switch token {
	case json.Delim('{'):
		*n = append(*n, level{names: map[string]bool{}})
	case json.Delim('['):
		*n = append(*n, level{})
	}
	return true
}
