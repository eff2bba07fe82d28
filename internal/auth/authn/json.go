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
	var object map[string]any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil || object == nil {
		return nil, errors.New("not a JSON object")
	}
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("not one JSON value")
	}
	// The decoder keeps only the last member with each name.
	if membersOf(object) != membersIn(text) {
		return nil, errors.New("a name occurs twice")
	}
	return object, nil
}

// membersOf returns the number of members of all objects in a decoded value.
func membersOf(value any) (members int) {
	switch value := value.(type) {
	case map[string]any:
		for _, inner := range value {
			members += 1 + membersOf(inner)
		}
	case []any:
		for _, inner := range value {
			members += membersOf(inner)
		}
	}
	return members
}

// membersIn returns the number of members of all objects in well-formed JSON. Each member has one colon outside of
// strings, and nothing else has one.
func membersIn(text []byte) (members int) {
	isInString := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++ // an escaped quote does not end the string
		case c == '"':
			isInString = !isInString
		case c == ':' && !isInString:
			members++
		}
	}
	return members
}
