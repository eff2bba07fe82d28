package listings

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"rookery/internal/object"
)

const (
	// classesHeader carries the storage classes of a listing's entries, run-length encoded. The value "998: 2:GLACIER"
	// means 998 entries with an empty class, followed by 2 entries with the class GLACIER.
	classesHeader = "Rookery-Classes"
	// maxClassesBytes limits the length of classesHeader, and is enough for a page of 1,000 objects. A longer header is
	// omitted.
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

// decodeClasses sets the storage classes of the entries from the header. It sets LacksClasses if the header does not
// cover all entries.
func decodeClasses(from http.Header, l *object.Listing) {
	rest := l.Entries
	for run := range strings.FieldsSeq(from.Get(classesHeader)) {
		number, escaped, _ := strings.Cut(run, ":")
		count, _ := strconv.Atoi(number) // on an error, count fails the range check below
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
