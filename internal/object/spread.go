package object

import (
	"strconv"
	"strings"
)

// SpreadVariant returns the description "KIND:@NUMBER REST" of a variant that is made from some ranges of its source,
// such as a segment of a film. The number decides its owner together with the source's key, so that many nodes can work
// on one source; 0 is the source's owner. S3 is asked only for the source's info and the maker's ranges.
func SpreadVariant(kind string, number uint32, rest string) string {
	return kind + ":@" + strconv.FormatUint(uint64(number), 10) + " " + rest
}

// Spread returns the number and the rest of a description that SpreadVariant has written. ok is false for other keys.
func (k Key) Spread() (number uint32, rest string, ok bool) {
	_, rest, _ = strings.Cut(k.Variant, ":")
	if rest, ok = strings.CutPrefix(rest, "@"); !ok {
		return 0, "", false
	}
	digits, rest, ok := strings.Cut(rest, " ")
	n, err := strconv.ParseUint(digits, 10, 32)
	if !ok || err != nil || len(digits) > 1 && digits[0] == '0' {
		return 0, "", false
	}
	return uint32(n), rest, true
}
