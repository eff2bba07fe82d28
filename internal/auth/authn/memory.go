package authn

import (
	"encoding/json"
	"math/bits"
)

// The sizes of Go's values on 64-bit machines.
const (
	interfaceBytes = 16
	stringBytes    = 16 // without the text
	sliceBytes     = 24 // without the elements
	mapBytes       = 96 // without the slots
	slotBytes      = 1 + stringBytes + interfaceBytes
	groupSlots     = 8 // a map that is not empty has at least one group
)

// MemoryOf returns the bytes of the heap that a value from ParseObject occupies, or somewhat more. The length of its
// JSON is no measure: an array of small objects needs 50 times as much.
func MemoryOf(value any) (bytes int) {
	switch value := value.(type) {
	case string:
		return stringBytes + allocated(len(value))
	case json.Number:
		return stringBytes + allocated(len(value))
	case []any:
		for _, element := range value {
			bytes += MemoryOf(element)
		}
		return bytes + sliceBytes + allocated(cap(value)*interfaceBytes)
	case map[string]any:
		for name, member := range value {
			bytes += allocated(len(name)) + MemoryOf(member)
		}
		return bytes + mapBytes + allocated(slotsOf(len(value))*slotBytes)
	}
	return 0 // null, true and false need no allocation
}

// slotsOf returns the capacity of a map. It doubles when seven eighths are in use.
func slotsOf(members int) int {
	switch {
	case members == 0:
		return 0
	case members <= groupSlots:
		return groupSlots
	}
	return 1 << bits.Len(uint(members*8/7))
}

// allocated returns what the allocator uses at most for that many bytes, since it rounds them up to a size class.
func allocated(bytes int) int { return (bytes + bytes/4 + 15) &^ 15 }
