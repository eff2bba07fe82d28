package http1

import "net/textproto"

// Values returns all values of a field, in the order in which they arrived. The name's case does not
// matter. Host is not included. The slice is valid until the next Parse.
func (h *Head) Values(name string) []string {
	if h.lengths&lengthBit(name) == 0 { // most fields that the gateway looks for are absent
		return nil
	}
	for i := range h.names {
		if !equalFold(h.names[i], name) {
			continue
		}
		values := h.values[i : i+1 : i+1]
		for next := i + 1; next < len(h.names); next++ {
			if equalFold(h.names[next], name) {
				values = append(values, h.values[next])
			}
		}
		return values
	}
	return nil
}

// lengthBit returns a bit that depends only on the length of a name.
func lengthBit(name string) uint64 { return 1 << (len(name) % 64) }

// RawNames returns the names of all fields as they were sent. The slice is valid until the next Parse.
func (h *Head) RawNames() []string { return h.names }

// Names returns the names of all fields in canonical form, repeated ones several times.
func (h *Head) Names() []string {
	names := make([]string, len(h.names))
	for i := range names {
		names[i] = textproto.CanonicalMIMEHeaderKey(h.names[i])
	}
	return names
}
