package config

import (
	"slices"

	"rookery/internal/object"
)

// The least and the largest cache.memory_max_object.
const (
	leastMemoryObject   = 256 << 10
	largestMemoryObject = 10 * mib
)

var tierNames = []string{"memory", "disk", "redis"}

// tiers is a list of tiers in any order. Only a list that removes a tier is printed.
func tiers(to *object.Tiers, hasRedis func() bool) value {
	var names []string
	lacks := []*bool{&to.NoMemory, &to.NoDisk, &to.NoRedis}
	v := someOf(&names, tierNames...).as("", "`[memory, disk]`, and `redis` with `cache.redis`")
	v.field, v.reset = to, nil
	v.shown = func() any {
		if *to == (object.Tiers{}) {
			return nil
		}
		return slices.DeleteFunc(slices.Clone(tierNames), func(name string) bool {
			return *lacks[slices.Index(tierNames, name)]
		})
	}
	return v.after(func(s *section) {
		for i, name := range tierNames {
			*lacks[i] = !slices.Contains(names, name)
		}
		if !to.NoRedis && !hasRedis() {
			s.fail("tiers", "there is no Redis: give cache.redis.url, or leave redis out")
		}
	})
}
