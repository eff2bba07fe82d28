package tail

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Filter selects the requests that meet all of its conditions. The zero value selects all. Nodes exchange its JSON.
type Filter struct {
	// Buckets has the names that clients use. nil selects all requests, and an empty list none.
	Buckets    []string      `json:"buckets"`
	Prefix     string        `json:"prefix"`
	Client     string        `json:"client"`
	Statuses   [][2]int      `json:"statuses"` // the first and the last of each range
	Misses     bool          `json:"misses"`
	SlowerThan time.Duration `json:"slower_than"`
}

func (f *Filter) selects(l *Line) bool {
	hasStatus := func(r [2]int) bool { return r[0] <= l.Status && l.Status <= r[1] }
	switch {
	case f.Buckets != nil && !slices.Contains(f.Buckets, l.Bucket),
		f.Client != "" && f.Client != l.Client,
		f.Statuses != nil && !slices.ContainsFunc(f.Statuses, hasStatus),
		f.Misses && !l.NeededS3:
		return false
	}
	return strings.HasPrefix(l.Key, f.Prefix) && l.Duration >= 1000*f.SlowerThan.Seconds()
}

var statusList = regexp.MustCompile(`^([1-5](\d\d|xx)(,|$)){0,20}$`)

// ParseStatuses parses statuses and classes such as "403,5xx" for Filter.Statuses.
func ParseStatuses(text string) (ranges [][2]int, err error) {
	if text = strings.ToLower(text); !statusList.MatchString(text) {
		return nil, fmt.Errorf("status: want up to 20 statuses or classes, such as 403,5xx, not %q", text)
	}
	for one := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
		first, _ := strconv.Atoi(strings.ReplaceAll(one, "x", "0")) // the pattern has checked it
		last, _ := strconv.Atoi(strings.ReplaceAll(one, "x", "9"))
		ranges = append(ranges, [2]int{first, last})
	}
	return ranges, nil
}
