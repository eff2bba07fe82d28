package config

import "github.com/goccy/go-yaml"

// keys declares the keys of a section. Everything else follows from the declaration: how a
// file is read, the defaults, what `rookery check` prints, which keys a reload may change,
// the JSON Schema and the tables of docs/reference/configuration.md.
type keys []keySpec

// keySpec declares one key. Use key or nested to make one.
type keySpec struct {
	name string
	value
	example string // as YAML
	doc     string // the meaning, in Markdown
}

// key declares a key. Functions such as text, integer and duration make its value.
func key(name string, v value, example, doc string) keySpec { return keySpec{name, v, example, doc} }

// nested declares a key that holds other keys: see part, optional and list.
func nested(name string, v value) keySpec { return keySpec{name: name, value: v} }

// value connects a key to a field of the configuration.
type value struct {
	field   any                          // a pointer to the field; nil if another key has the same field
	read    func(s *section, key string) // sets the field, or reports an error
	reset   func()                       // sets the default
	shown   func() any                   // returns what `rookery check` prints; nil prints nothing
	then    func(s *section)             // runs after read if the file has the key
	fill    func(text string) string     // sets a secret from a file's text, or returns what is wrong with it
	kind    string                       // the type and its bounds, for the manual
	initial string                       // the default, for the manual
	schema  schema
	other   schema  // what a section may be instead of its keys; nil for nothing
	keys    keys    // the keys of a section, or of each section in a list
	isList  bool    // a list of sections
	isMap   bool    // sections under names that the file chooses
	oldKeys keys    // the keys of the section that Yatagarasu has here
	outcome outcome // of a key of Yatagarasu

	required, reloadable bool
	partner              string // a key that the schema requires beside this one; "" for none
	// elsewhere is the section in which the manual describes the same key; "" if it describes this one.
	elsewhere string
}

// live marks a key, or all keys of a section, that a reload may change. Other keys need a
// restart.
func (v value) live() value {
	v.reloadable = true
	return v
}

// must makes a key required.
func (v value) must() value {
	v.required = true
	return v
}

// with makes the schema require another key of the section beside this one. Files are checked by the section's rules.
func (v value) with(partner string) value {
	v.partner = partner
	return v
}

// as replaces the type and the default in the manual. "" keeps the one that is there.
func (v value) as(kind, initial string) value {
	if kind != "" {
		v.kind = kind
	}
	if initial != "" {
		v.initial = initial
		delete(v.schema, "default")
	}
	return v
}

// after runs a function once the key is read, if the file has the key.
func (v value) after(then func(s *section)) value {
	v.then = then
	return v
}

// stated sets a flag if the file has the key, for a key that means more than its default even with the same value. The
// key is printed only then.
func (v value) stated(is *bool) value {
	then := v.then
	v.field = [...]any{v.field, is}
	return v.shownIf(func() bool { return *is }).after(func(s *section) {
		*is = true
		if then != nil {
			then(s)
		}
	})
}

// readLater leaves reading to a later rule, because the bounds depend on other sections.
func (v value) readLater() value {
	v.read = func(s *section, key string) { s.take(key) }
	return v
}

// input marks a second way to set fields that other keys declare. It is not printed.
func (v value) input() value {
	v.field, v.shown, v.reset = nil, nil, nil
	return v
}

// shownIf prints the key only under a condition.
func (v value) shownIf(condition func() bool) value {
	print := v.shown
	v.shown = func() any {
		if !condition() {
			return nil
		}
		return print()
	}
	return v
}

// orSection also accepts the section that Yatagarasu has in place of the scalar.
func (v value) orSection(old keys) value {
	scalar := v.read
	v.oldKeys = old
	v.read = func(s *section, key string) {
		if s.isSection(key) {
			s.section(key).read(old)
			return
		}
		scalar(s, key)
	}
	return v
}

// describedIn marks keys that the manual describes in another section only.
func (all keys) describedIn(section string) keys {
	for i := range all {
		all[i].elsewhere = section
	}
	return all
}

// isPart reports whether the value is a section whose keys have their own fields.
func (v *value) isPart() bool { return v.field == nil && v.keys != nil && !v.isList }

// read reads a section in the order of its declaration.
func (s *section) read(all keys) {
	for _, k := range all {
		k.read(s, k.name)
		if k.then != nil && s.has(k.name) && !s.off {
			k.then(s)
		}
		if k.required {
			s.missing(k.name)
		}
	}
}

// reset sets every key to its default.
func (all keys) reset() {
	for _, k := range all {
		if k.reset != nil {
			k.reset()
		}
	}
}

// shown returns a section as `rookery check` prints it.
func (all keys) shown() yaml.MapSlice {
	section := yaml.MapSlice{}
	for _, k := range all {
		if k.shown == nil {
			continue
		}
		if value := k.shown(); value != nil {
			section = append(section, yaml.MapItem{Key: k.name, Value: value})
		}
	}
	return section
}
