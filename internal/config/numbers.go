package config

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	durations "rookery/internal/lib/duration"
)

// integer is a whole number from 1 to highest. The default 0 means none. For other bounds use
// units with the unit 1.
func integer(to *int, initial, highest int) value { return units(to, 1, initial, 1, highest) }

// units is a duration or a size that the file gives as a whole number of units, such as
// milliseconds. A default below lowest means none.
func units[T ~int | ~int64](to *T, unit T, initial, lowest, highest int) value {
	parse := func(v scalar) (T, string) {
		n, problem := v.integer(lowest, highest)
		return T(n) * unit, problem
	}
	kind := fmt.Sprintf("number %d–%d", lowest, highest)
	if highest >= mostUnits {
		kind = fmt.Sprintf("number from %d", lowest)
	}
	return scalarOf(to, T(initial)*unit, "a whole number", parse,
		from(T(lowest)*unit, func(is T) int { return int(is / unit) })).
		described(kind, orReference(schema{"type": "integer", "minimum": lowest, "maximum": highest}))
}

// mostUnits is the bound of numbers that need none: as MiB it still fits into an int64.
const mostUnits = 1 << 30

// from prints values, but not those below lowest, which mean none.
func from[T cmp.Ordered, Text any](lowest T, print func(T) Text) func(T) any {
	return func(is T) any {
		if is < lowest {
			return nil
		}
		return print(is)
	}
}

func (v scalar) integer(lowest, highest int) (n int, problem string) {
	text, isNumber := v.number()
	n, err := strconv.Atoi(text)
	switch {
	case !isNumber || err != nil:
		return 0, fmt.Sprintf("want a whole number, got %q", v.source)
	case n < lowest || n > highest:
		return 0, fmt.Sprintf("%s is out of range: want %d to %d", v.source, lowest, highest)
	}
	return n, ""
}

// duration is a duration within bounds. A default below lowest means none.
func duration(to *time.Duration, initial, lowest, highest time.Duration) value {
	return durationOf(to, initial, lowest, highest,
		func(v scalar) (time.Duration, string) { return v.duration(lowest, highest) })
}

// seconds is a duration that may also be a whole number of seconds.
func seconds(to *time.Duration, initial, lowest, highest time.Duration) value {
	v := durationOf(to, initial, lowest, highest, func(v scalar) (time.Duration, string) {
		if !v.isInteger() {
			return v.duration(lowest, highest)
		}
		n, problem := v.integer(int((lowest+time.Second-1)/time.Second), int(highest/time.Second))
		return time.Duration(n) * time.Second, problem
	})
	v.schema["type"] = []string{"string", "integer"}
	return v.as(v.kind+", or whole seconds", "")
}

func durationOf(
	to *time.Duration, initial, lowest, highest time.Duration, parse func(scalar) (time.Duration, string),
) value {
	return scalarOf(to, initial, "a duration such as 30s", parse, from(lowest, durations.Format)).
		described("duration "+durations.Format(lowest)+"–"+durations.Format(highest),
			schema{"type": "string", "pattern": durationPattern + "|" + referencePattern})
}

func (v scalar) duration(lowest, highest time.Duration) (d time.Duration, problem string) {
	d, err := durations.Parse(strings.TrimSpace(v.text))
	switch {
	case err != nil:
		return 0, fmt.Sprintf("want a duration with its unit, such as 30s, 5m, 24h or 7d, got %q", v.source)
	case d < lowest || d > highest:
		return 0, fmt.Sprintf("%s is out of range: want %s to %s",
			v.source, durations.Format(lowest), durations.Format(highest))
	}
	return d, ""
}

// size is a number of bytes within bounds. A default below lowest means none.
func size(to *int64, initial, lowest, highest int64) value {
	parse := func(v scalar) (int64, string) {
		n, err := parseSize(strings.TrimSpace(v.text))
		switch {
		case err != nil:
			return 0, fmt.Sprintf("%q: %s", v.source, err)
		case n < lowest:
			return 0, fmt.Sprintf("%s is too small: want at least %s", v.source, formatSize(lowest))
		case n > highest:
			return 0, fmt.Sprintf("%s is too large: want at most %s", v.source, formatSize(highest))
		}
		return n, ""
	}
	kind := "size " + formatSize(lowest) + "–" + formatSize(highest)
	if highest == math.MaxInt64 {
		kind = "size from " + formatSize(lowest)
	}
	return scalarOf(to, initial, "a size such as 64MiB", parse, from(lowest, formatSize)).
		described(kind, schema{
			"type": []string{"string", "integer"}, "pattern": sizePattern + "|" + referencePattern, "minimum": 0,
		})
}

// number is a number that may have a fraction. kind describes the numbers that fits accepts.
func number(to *float64, initial float64, kind string, fits func(float64) bool) value {
	parse := func(v scalar) (float64, string) {
		text, isNumber := v.number()
		n, err := strconv.ParseFloat(text, 64)
		if !isNumber || err != nil || !fits(n) {
			return 0, fmt.Sprintf("want a %s, got %q", kind, v.source)
		}
		return n, ""
	}
	return scalarOf(to, initial, "a number", parse, func(is float64) any { return is }).
		described(kind, orReference(schema{"type": "number", "minimum": 0}))
}

// notNegative is a number from 0.
func notNegative(to *float64, initial float64) value {
	fits := func(n float64) bool { return n >= 0 && !math.IsInf(n, 0) }
	return number(to, initial, "number that is not negative", fits).as("number from 0", "")
}

// share is a number above 0 and below 1.
func share(to *float64, initial float64) value {
	return number(to, initial, "number above 0 and below 1", func(n float64) bool { return n > 0 && n < 1 })
}

// ratio is a number from 0 to 1.
func ratio(to *float64, initial float64) value {
	return number(to, initial, "number from 0 to 1", func(n float64) bool { return n >= 0 && n <= 1 })
}
