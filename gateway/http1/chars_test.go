package http1

import (
	"bytes"
	"slices"
	"testing"
)

// The test tries all pairs of neighbouring bytes, because a carry from one could hide the other.
func TestAValueEndsAtItsFirstInvalidByte(t *testing.T) {
	invalid := func(c byte) bool { return c < ' ' && c != '\t' || c > '~' }
	for at := range 49 {
		text := append(bytes.Repeat([]byte("x"), 50), '\r')
		for pair := range 1 << 16 {
			text[at], text[at+1] = byte(pair), byte(pair>>8)
			if got, want := valueLength(string(text)), slices.IndexFunc(text, invalid); got != want {
				t.Fatalf("%q: %d, want %d", text, got, want)
			}
		}
	}
}
