package http1

import "encoding/binary"

// The classes of characters, as bits.
const (
	inToken  = 1 << iota // in a field's name (RFC 9110 §5.6.2)
	inValue              // in a field's value: printable ASCII, space and tab
	inTarget             // in a path or a query
	inHost               // in a host with an optional port
	hexDigit
)

const (
	letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	digits  = "0123456789"
)

var classes = func() (table [256]uint8) {
	mark := func(class uint8, characters string) {
		for i := range len(characters) {
			table[characters[i]] |= class
		}
	}
	mark(inToken, letters+digits+"!#$%&'*+-.^_`|~")
	mark(inTarget, letters+digits+"-._~!$&'()*+,;=:@/?%")
	mark(inHost, letters+digits+"-._:[]")
	mark(hexDigit, digits+"abcdefABCDEF")
	for c := ' '; c <= '~'; c++ {
		table[c] |= inValue
	}
	table['\t'] |= inValue
	return table
}()

// valueLength returns how many bytes at the front of text may be in a field's value. It checks many at a time,
// because tokens, signatures and cookies have hundreds.
func valueLength(text string) (n int) {
	for ; n+32 <= len(text); n += 32 {
		part := text[n : n+32]
		if unprintable(part[:8])|unprintable(part[8:16])|unprintable(part[16:24])|unprintable(part[24:]) != 0 {
			break
		}
	}
	for n+8 <= len(text) && unprintable(text[n:n+8]) == 0 {
		n += 8
	}
	for n < len(text) && classes[text[n]]&inValue != 0 {
		n++
	}
	return n
}

// unprintable returns 0 if all eight bytes are printable ASCII or spaces.
func unprintable(eight string) uint64 {
	const each = 0x0101010101010101
	word := binary.LittleEndian.Uint64([]byte(eight))
	// A byte below ' ' gets its highest bit from the subtraction, and DEL from the addition.
	return (word | (word - ' '*each) | (word + each)) & (0x80 * each)
}

// equalFold compares ASCII strings, ignoring case.
func equalFold(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	if a == b {
		return true
	}
	for i := range len(a) {
		if x, y := a[i], b[i]; x != y && (x|0x20 != y|0x20 || x|0x20 < 'a' || x|0x20 > 'z') {
			return false
		}
	}
	return true
}
