package config

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

const (
	kib = 1 << 10
	mib = 1 << 20
	gib = 1 << 30
)

// sizeUnits are powers of 1024 (KiB) and of 1000 (KB).
var sizeUnits = map[string]int64{
	"": 1, "B": 1,
	"KiB": kib, "MiB": mib, "GiB": gib, "TiB": gib << 10,
	"KB": 1e3, "MB": 1e6, "GB": 1e9, "TB": 1e12,
}

var errSize = errors.New("want bytes or a size such as 64MiB or 50GB")

// ParseSize reads a whole number of bytes with or without a unit, such as 64MiB.
func ParseSize(text string) (int64, error) { return parseSize(text) }

// parseSize reads a whole number of bytes with or without a unit.
func parseSize(text string) (int64, error) {
	digits := strings.TrimRight(text, "BKMGTi")
	unit, ok := sizeUnits[text[len(digits):]]
	if !ok {
		if _, err := strconv.ParseUint(digits, 10, 63); err == nil && sizeUnits[text[len(digits):]+"B"] > 0 {
			return 0, fmt.Errorf("%w: write %sB, because units end with B here, unlike in Kubernetes", errSize, text)
		}
		return 0, errSize
	}
	n, err := strconv.ParseUint(digits, 10, 63)
	if errors.Is(err, strconv.ErrRange) || err == nil && int64(n) > math.MaxInt64/unit {
		return 0, errors.New("more bytes than can be counted")
	}
	if err != nil {
		return 0, errSize
	}
	return int64(n) * unit, nil
}

// formatSize writes a size with the unit that gives the shortest exact text, and without one
// if none is exact.
func formatSize(n int64) string {
	digits := strconv.FormatInt(n, 10)
	shortest := digits
	for _, unit := range []string{"TiB", "GiB", "MiB", "KiB", "TB", "GB", "MB", "KB"} {
		text := strconv.FormatInt(n/sizeUnits[unit], 10) + unit
		if n > 0 && n%sizeUnits[unit] == 0 && (shortest == digits || len(text) < len(shortest)) {
			shortest = text
		}
	}
	return shortest
}
