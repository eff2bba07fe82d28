package config

import (
	"maps"
	"slices"

	"github.com/goccy/go-yaml"
)

// mapOf is a section whose keys are names that the file chooses. check reports an invalid name.
func mapOf[T any](
	to *map[string]T, check func(s *section, name string), read func(s *section, name string) T, show func(T) any,
) value {
	return value{
		field: to, initial: "none", schema: schema{"type": []string{"object", "null"}},
		read: func(s *section, key string) {
			s = s.section(key)
			for _, name := range s.order {
				check(s, name)
				if *to == nil {
					*to = map[string]T{}
				}
				(*to)[name] = read(s, name)
			}
		},
		shown: func() any {
			if len(*to) == 0 {
				return nil
			}
			var all yaml.MapSlice
			for _, name := range slices.Sorted(maps.Keys(*to)) {
				all = append(all, yaml.MapItem{Key: name, Value: show((*to)[name])})
			}
			return all
		},
	}
}
