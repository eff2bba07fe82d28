package listings

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"rookery/internal/object"
)

const (
	// classesHeader carries the storage classes of a listing's entries, as runs such as "998: 2:GLACIER". It is outside
	// the body, so nodes of 0.5.0 get the messages and digests that they know.
	classesHeader = "Rookery-Classes"
	// maxClassesBytes is more than a page of 1,000 objects needs. A longer header is left out.
	maxClassesBytes = 32 << 10
)

func encodeClasses(to http.Header, entries []object.ListEntry) {
	var runs []string
	for len(entries) > 0 {
		count := 1
		for count < len(entries) && entries[count].Class == entries[0].Class {
			count++
		}
		runs, entries = append(runs, strconv.Itoa(count)+":"+url.QueryEscape(entries[0].Class)), entries[count:]
	}
	if text := strings.Join(runs, " "); len(text) <= maxClassesBytes {
		to.Set(classesHeader, text)
	}
}

// decodeClasses sets the classes of the entries, or LacksClasses if the header does not have all of them.
func decodeClasses(from http.Header, l *object.Listing) {
	rest := l.Entries
	for run := range strings.FieldsSeq(from.Get(classesHeader)) {
		number, escaped, _ := strings.Cut(run, ":")
		count, _ := strconv.Atoi(number) // after an error it is out of range
		class, err := url.QueryUnescape(escaped)
		if err != nil || count < 1 || count > len(rest) {
			break
		}
		for i := range count {
			rest[i].Class = class
		}
		rest = rest[count:]
	}
	l.LacksClasses = len(rest) > 0
}
