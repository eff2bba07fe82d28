// Package duration reads and writes the durations that users give in the configuration, in flags and in requests.
package duration

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

// hoursOf has the units that time.ParseDuration lacks.
var hoursOf = map[string]time.Duration{"d": 24, "w": 7 * 24}

// A duration is a sign and one or more parts. A part is a number and its unit.
var (
	wholeDuration = regexp.MustCompile(`^[-+]?(?:[0-9.]+[^-+0-9.]+)+$`)
	durationPart  = regexp.MustCompile(`([0-9.]+)([^0-9.]+)`)
)

// Parse is time.ParseDuration with two more units: d is 24 hours and w is 7 days, as in "7d" or "1d12h".
func Parse(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	invalid := fmt.Errorf("want a duration with its unit, such as 30s, 5m, 24h or 7d, got %q", text)
	if !wholeDuration.MatchString(text) {
		return 0, invalid
	}
	var sum time.Duration
	for _, part := range durationPart.FindAllStringSubmatch(text, -1) {
		number, unit, factor := part[1], part[2], time.Duration(1)
		if hours, ok := hoursOf[unit]; ok {
			unit, factor = "h", hours
		}
		d, err := time.ParseDuration(number + unit)
		if err != nil || d > (math.MaxInt64-sum)/factor {
			return 0, invalid
		}
		sum += time.Duration(int64(d) * int64(factor))
	}
	if strings.HasPrefix(text, "-") {
		return -sum, nil
	}
	return sum, nil
}

// Format writes a duration as Duration.String does, but 1h instead of 1h0m0s.
func Format(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
