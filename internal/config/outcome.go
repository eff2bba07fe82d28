package config

import (
	"fmt"
	"strings"
)

// outcome is what a key of Yatagarasu does in a file of Rookery.
type outcome int

const (
	current    outcome = iota // the key is Rookery's own
	movedKey                  // it works, and has another name in Rookery
	ignoredKey                // it gives a warning
	refusedKey                // it gives an error
)

// moved is the old name of a key. Both together are an error. newer is the full name, or begins
// with a dot if the key is in the same section. It is "" if the keys differ in more than their
// names.
func moved(newer string, v value) value {
	read := v.read
	v = v.input().as("", "none")
	v.outcome = movedKey
	v.read = func(s *section, key string) {
		if other, name := s.find(newer); s.has(key) && other.has(name) {
			s.doc.fail(s.keyAt(key), "%s: %s says the same (line %d): give one of them",
				s.key(key), other.key(name), other.keyAt(name).line)
		}
		read(s, key)
	}
	return v
}

// ignored accepts any value with a warning.
func ignored(why string) value {
	return value{outcome: ignoredKey, read: func(s *section, key string) { s.unused(key, why) }}
}

// alwaysOn is a switch that has no effect. Turning it off gives a warning.
func alwaysOn(why string) value {
	return value{outcome: ignoredKey, schema: schema{"type": "boolean"}, read: func(s *section, key string) {
		if !s.isOn(key, true) {
			s.doc.warn(s.where(key), "%s: has no effect: %s", s.key(key), why)
		}
	}}
}

// mustBeOn is a switch that gives an error if it is off.
func mustBeOn(why string) value {
	return value{outcome: refusedKey, schema: schema{"const": true}, read: func(s *section, key string) {
		if !s.isOn(key, true) {
			s.fail(key, "%s", why)
		}
	}}
}

// mustBeOff is a section that gives an error unless it has enabled: false. Its other keys are not
// checked.
func mustBeOff(why string) value {
	off := schema{
		"type": "object", "properties": schema{"enabled": schema{"const": false}}, "required": []string{"enabled"},
	}
	return value{outcome: refusedKey, schema: off, read: func(s *section, key string) {
		sub := s.section(key)
		if !sub.given || sub.off {
			return
		}
		switch {
		case !sub.has("enabled"):
			s.doc.fail(sub.at, "%s: %s: leave it out or say enabled: false", s.key(key), why)
		case sub.isOn("enabled", false):
			sub.fail("enabled", "%s", why)
		}
		sub.off = true
	}}
}

// instead gives an error that names the key to use, as moved does.
func instead(use string) value {
	return value{outcome: refusedKey, read: func(s *section, key string) {
		use := use
		if own, isOwn := strings.CutPrefix(use, "."); isOwn {
			use = s.key(own)
		}
		s.refuse(key, fmt.Sprintf("is not a key of Rookery: use %s", use))
	}}
}

// find returns the section of a key, and the key's name in it. path is as in moved.
func (s *section) find(path string) (*section, string) {
	path, isOwn := strings.CutPrefix(path, ".")
	if !isOwn {
		s = s.doc.sections[0]
	}
	names := strings.Split(path, ".")
	for _, name := range names[:len(names)-1] {
		s = s.section(name)
	}
	return s, names[len(names)-1]
}

// refuse gives an error if the file has the key.
func (s *section) refuse(key, why string) {
	if f, ok := s.take(key); ok {
		s.doc.fail(f.key, "%s: %s", s.key(key), why)
	}
}

// unused gives a warning if the file has the key.
func (s *section) unused(key, why string) {
	if f, ok := s.take(key); ok {
		s.doc.warn(f.key, "%s: has no effect: %s", s.key(key), why)
	}
}
