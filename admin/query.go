package admin

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"rookery/internal/object"
)

// query has the parameters of a request. err is the first error in them, so a handler checks
// it once, after it has read all parameters.
type query struct {
	values url.Values
	err    error
}

// parseQuery reports malformed parameters. url.URL.Query would drop them, and a truncated key
// would be another key.
func parseQuery(raw string) *query {
	values, err := url.ParseQuery(raw)
	if err != nil {
		err = fmt.Errorf("malformed query: %w", err)
	}
	return &query{values: values, err: err}
}

func (q *query) fail(err error) {
	if q.err == nil {
		q.err = err
	}
}

func (q *query) one(name string) string {
	if len(q.values[name]) > 1 {
		q.fail(fmt.Errorf("%s is given more than once", name))
	}
	return q.values.Get(name)
}

// flag reads true or false; false if the parameter is not given.
func (q *query) flag(name string) bool {
	value := q.one(name)
	if value != "" && value != "true" && value != "false" {
		q.fail(fmt.Errorf("%s must be true or false, not %q", name, value))
	}
	return value == "true"
}

// key reads key=bucket:name, and versionId= if it is given.
func (q *query) key(s *Settings) object.Key {
	k, err := ParseKey(q.one("key"))
	if err != nil {
		q.fail(err)
	} else if !s.has(k.Bucket) {
		q.fail(fmt.Errorf("no bucket %q is configured on this node", k.Bucket))
	}
	k.Version = q.one("versionId")
	return k
}

// offset reads offset=, the position in the object in bytes; 0 if it is not given.
func (q *query) offset() int64 {
	s := q.one("offset")
	if s == "" && !q.values.Has("offset") {
		return 0
	}
	n, err := strconv.ParseInt(s, 10, 64)
	if err != nil || n < 0 {
		q.fail(fmt.Errorf("offset must be a number of bytes from 0 on, not %q", s))
	}
	return n
}

// limit reads limit=, a number of results from 1 to most; initial if it is not given.
func (q *query) limit(initial, most int) int {
	if !q.values.Has("limit") {
		return initial
	}
	n, err := strconv.Atoi(q.one("limit"))
	if err != nil || n < 1 || n > most {
		q.fail(fmt.Errorf("limit must be a number from 1 to %d, not %q", most, q.one("limit")))
	}
	return n
}

// ParseKey parses an object's key of the form bucket:name. The first colon is the separator;
// the name may have others, and is not decoded.
func ParseKey(s string) (object.Key, error) {
	bucket, name, ok := strings.Cut(s, ":")
	switch {
	case s == "":
		return object.Key{}, errors.New("no key given; it is written bucket:name")
	case !ok:
		return object.Key{}, fmt.Errorf("key %q has no bucket; it is written bucket:name", s)
	case bucket == "":
		return object.Key{}, fmt.Errorf("key %q has an empty bucket; it is written bucket:name", s)
	case name == "":
		return object.Key{}, fmt.Errorf("key %q has an empty name; it is written bucket:name", s)
	case len(name) > object.MaxNameBytes:
		return object.Key{}, fmt.Errorf("the key's name has %d bytes; S3 allows %d", len(name), object.MaxNameBytes)
	case !utf8.ValidString(s):
		return object.Key{}, errors.New("the key is not valid UTF-8")
	}
	return object.Key{Bucket: bucket, Name: name}, nil
}
