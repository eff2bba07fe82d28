package config

import (
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"rookery/internal/derive/image/spec"
)

var presetName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

// presetMap is a section whose keys are names that the file chooses.
func presetMap(to *map[string]string) value {
	check := func(s *section, name string) {
		if !presetName.MatchString(name) {
			s.doc.fail(s.keyAt(name), "%s: want a name of 1 to 64 letters, digits, dots, dashes or underscores",
				s.key(name))
		}
	}
	read := func(s *section, name string) string { return readPreset(s, name).Encode() }
	v := mapOf(to, check, read, func(query string) any { return query })
	v.kind, v.schema["additionalProperties"] = "map of names", schema{"type": []string{"string", "object"}}
	return v
}

// readPreset reads a map of parameters or a query.
func readPreset(s *section, name string) url.Values {
	if !s.isSection(name) {
		all, _ := scalars(s, name, s.one(name), "a map of parameters or a query", fromText(parseQuery))
		if len(all) == 0 {
			return nil
		}
		return all[0]
	}
	own, query := s.section(name), url.Values{}
	for _, parameter := range own.order {
		query[parameter], _ = scalars(own, parameter, own.one(parameter), "a value",
			func(v scalar) (string, string) { return v.text, "" })
	}
	return query
}

func parseQuery(text string) (query url.Values, problem string) {
	query, err := url.ParseQuery(strings.TrimPrefix(text, "?"))
	if err != nil {
		return nil, "want a query such as w=200&h=200: " + err.Error()
	}
	return query, ""
}

// checkPresets parses each preset as a request. Unlike a request, it must not have other parameters.
func (m *Images) checkPresets(images *section) {
	s := images.section("presets")
	for name, text := range m.Presets {
		query, _ := url.ParseQuery(text) // Encode has written it
		_, named, err := spec.Parse(query, m.Defaults())
		unknown := slices.DeleteFunc(slices.Sorted(maps.Keys(query)), spec.IsParameter)
		switch {
		case len(unknown) > 0:
			s.fail(name, "%q is not a parameter of images", unknown[0])
		case err != nil:
			s.fail(name, "%v", err)
		case !named:
			s.fail(name, "changes nothing: give a parameter such as w, h or fmt")
		}
	}
}
