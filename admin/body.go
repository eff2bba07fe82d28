package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"unicode/utf8"

	"rookery/internal/lib/savedtext"
)

// maxBodyBytes is the longest request body: a thousand keys of the greatest length, with
// every byte escaped, still fit.
const maxBodyBytes = 8 << 20

// fields are the members of a JSON object. They are parsed more strictly than by
// encoding/json, which accepts a field in another case, a repeated field and null. Such a
// mistake could turn the purge of an object into one of its bucket.
type fields map[string]json.RawMessage

// readFields reads a request's body, which must be one JSON object.
func readFields(w http.ResponseWriter, r *http.Request) (fields, error) {
	body, err := readBody(w, r)
	switch {
	case err != nil:
		return nil, err
	case halfPair(body):
		return nil, errors.New("half of a surrogate pair (\\ud800 to \\udfff) in a string: it encodes no character")
	}
	return parseFields(body)
}

// halfPair reports whether the JSON has one half of a surrogate pair without the other.
// Python writes names so that are not UTF-8. encoding/json would replace the half with
// U+FFFD, and the purge would cover another key.
func halfPair(body []byte) bool {
	high := false // the last escape was a first half
	for rest := body; ; {
		before, after, found := bytes.Cut(rest, []byte{'\\'})
		if high && (len(before) > 0 || !found) {
			return true
		}
		if !found || len(after) == 0 {
			return false
		}
		unit, isUnit := codeUnit(after)
		switch low := isUnit && unit>>10 == 0xdc00>>10; {
		case high != low:
			return true
		case !isUnit:
			rest = after[1:]
			continue
		}
		high = unit>>10 == 0xd800>>10
		rest = after[5:]
	}
}

// codeUnit parses a JSON escape of the form uXXXX, without its backslash.
func codeUnit(escape []byte) (unit uint64, ok bool) {
	if len(escape) < 5 || escape[0] != 'u' {
		return 0, false
	}
	unit, err := strconv.ParseUint(string(escape[1:5]), 16, 16)
	return unit, err == nil
}

// readBody reads the whole body, at most maxBodyBytes. It refuses a body that is not
// UTF-8: encoding/json would replace the invalid bytes with U+FFFD, which is another key.
func readBody(w http.ResponseWriter, r *http.Request) ([]byte, error) {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	body = savedtext.UTF8(body)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read the body: %w", err)
	case !utf8.Valid(body):
		return nil, errors.New("the body is not UTF-8")
	}
	return body, nil
}

func parseFields(body []byte) (fields, error) {
	return parseObject(json.NewDecoder(bytes.NewReader(body)), nil)
}

// parseObject parses a JSON object, after which nothing may follow. If stream has a function for a field, it
// decodes the value.
func parseObject(dec *json.Decoder, stream map[string]func(*json.Decoder) error) (fields, error) {
	if start, err := dec.Token(); err != nil || start != json.Delim('{') {
		return nil, errors.New("the body must be a JSON object")
	}
	f := make(fields)
	for dec.More() {
		token, err := dec.Token()
		if err != nil {
			return nil, malformed(err)
		}
		name := token.(string) // the token before a value in an object is always a string
		if _, twice := f[name]; twice {
			return nil, fmt.Errorf("%q is given twice", name)
		}
		var value json.RawMessage
		if decode := stream[name]; decode != nil {
			err = decode(dec)
		} else if err = dec.Decode(&value); err != nil {
			err = malformed(err)
		}
		if err != nil {
			return nil, err
		}
		f[name] = value
	}
	if _, err := dec.Token(); err != nil { // the closing brace
		return nil, malformed(err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("something follows the JSON object")
	}
	return f, nil
}

func malformed(err error) error { return fmt.Errorf("malformed JSON: %w", err) }

// read decodes a field into to, if it is there, and removes it.
func (f fields) read(name string, to any) error {
	value, ok := f[name]
	if !ok {
		return nil
	}
	delete(f, name)
	if string(value) == "null" {
		return fmt.Errorf("%q is null: leave it out or give it a value", name)
	}
	if err := json.Unmarshal(value, to); err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	return nil
}

// unknown returns an error if any field has not been read.
func (f fields) unknown() error {
	for name := range f {
		return fmt.Errorf("unknown field %q", name)
	}
	return nil
}

// noBody returns an error if the request has a body, which would be ignored.
func noBody(r *http.Request) error {
	n, err := io.ReadFull(r.Body, make([]byte, 1))
	switch {
	case n > 0:
		return errors.New("this path takes no body")
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("read the body: %w", err)
	}
	return nil
}

func noQuery(r *http.Request) error {
	if r.URL.RawQuery != "" {
		return errors.New("this path takes no query")
	}
	return nil
}

// badRequest answers a request that cannot be parsed.
func badRequest(w http.ResponseWriter, err error) {
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		writeError(w, http.StatusRequestEntityTooLarge, codeTooLarge, err.Error())
		return
	}
	writeError(w, http.StatusBadRequest, codeBadRequest, err.Error())
}
