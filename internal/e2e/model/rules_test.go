package model

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// extent is how many bytes of an object have one owner.
const extent = 64 * mib

// cutException returns why a node was allowed to cut the body of an attempt, or "" if it was not. It may only if S3
// no longer has the version.
func (x *transfer) cutException(a attempt) string {
	v, _ := x.object.version(x.etag)
	switch cutAt := x.from + x.received; {
	case x.object.bucket.versioned || !v.replacedBefore(a.ended):
		return ""
	case !v.replacedBefore(a.began):
		return "overwritten during the read, without a version id"
	case strings.HasSuffix(a.byteRange, "-"):
		return "an open range of an overwritten object began at once"
	case len(x.object.faultsBetween(a.began.Add(-timeout), a.answered)) > 0:
		return "S3 failed in the check of an overwritten object"
	case a.cache == "MISS" && x.object.hasGetBetween(a.began.Add(-time.Second), v.replaced):
		return "overwritten during a GET that the read has joined, without a version id"
	case a.cache == "HIT" && x.received > mib && (cutAt/extent == x.from/extent || x.object.hasSent(x.etag, cutAt)):
		return "bytes of an overwritten object were evicted during the read"
	}
	return ""
}

// judge checks a read through the nodes against the same read straight at S3. It returns the exceptions that it has
// applied, and an error if a rule is broken.
func (x *transfer) judge(straight *transfer) (exceptions []string, err error) {
	v, _ := x.object.version(x.etag)
	for _, a := range x.attempts {
		if errors.Is(a.err, errCut) {
			exception := x.cutException(a)
			if exception == "" {
				return nil, errors.New("a node cut the body")
			}
			exceptions = append(exceptions, exception)
		}
	}
	switch err := x.err(); {
	case errors.Is(err, errWrong):
		return nil, err
	case x.object.bucket.strict && v.replacedBefore(x.attempts[0].began):
		return nil, errors.New("the version was replaced before the read began")
	case v.purgedBefore(x.attempts[0].began):
		return nil, errors.New("the version was purged before the read began")
	case err == nil || straight.err() != nil:
		return exceptions, nil
	case !errors.Is(err, errReplaced) || !v.replacedBefore(x.attempts[len(x.attempts)-1].ended):
		return nil, errors.New("failed only through the nodes")
	case exceptions != nil:
		return exceptions, nil
	case len(x.faults()) == 0:
		return nil, errors.New("timed out although S3 had no fault")
	}
	// The same fault would have ended the read at S3 too.
	return []string{"S3 hung or crawled in the body of an overwritten object"}, nil
}

// faults returns the object's faults during the read, and those just before it, whose fetches it may have joined.
func (x *transfer) faults() []fault {
	return x.object.faultsBetween(x.attempts[0].began.Add(-timeout), x.attempts[len(x.attempts)-1].ended)
}

// history describes a read for the report of a failure. Times count from its start.
func (x *transfer) history() string {
	since := func(t time.Time) time.Duration { return t.Sub(x.attempts[0].began).Round(time.Millisecond) }
	text := fmt.Sprintf("%s: %d bytes of version %q", x.read, x.received, x.version.Version)
	if v, _ := x.object.version(x.etag); !v.replaced.IsZero() {
		text += fmt.Sprintf(", which was replaced at %v", since(v.replaced))
	}
	for _, a := range x.attempts {
		text += fmt.Sprintf("\n  attempt from %v to %v, X-Cache %q: %v", since(a.began), since(a.ended), a.cache, a.err)
	}
	for _, f := range x.faults() {
		text += fmt.Sprintf("\n  S3 at %v: %s", since(f.at), f.name)
	}
	return text
}
