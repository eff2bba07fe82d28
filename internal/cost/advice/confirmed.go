package advice

import "rookery/internal/object"

// theHour is the line that ends a bucket's confirmed reads.
const theHour = "buckets[].cache.freshness.default: 1h"

// lostUpdates is the risk that any lifetime brings to programs that write.
const lostUpdates = "A lifetime can lose updates: " +
	"a program that reads an old version and writes it back erases a change that was made straight at S3."

// chosenLifetime is the remedy for confirmed reads.
var chosenLifetime = remedy{
	setting: "cache.freshness.default", action: "To choose a lifetime, set " + theHour,
	givesUp: "Unless a purge or an event of S3 ends it, readers may get an old version of an object for an hour.",
}

// confirmsReads reports whether some of the bucket's names have no chosen lifetime.
func (s *Settings) confirmsReads() bool {
	return s.hasRule(func(f *object.Freshness) bool { return !f.HasChosenLifetime() })
}

// besideConfirmedReads completes a remedy for a bucket in which S3 confirms the reads of S3 clients. The counts do not
// say which clients have caused the requests.
func besideConfirmedReads(r remedy, cause object.Cause, hasChanges bool) remedy {
	choosesLifetime := r.setting == "cache.profile" || r.isLifetime && cause != object.CauseHead
	switch {
	case choosesLifetime, cause == object.CauseWritten, cause == object.CauseRepeatedList:
	case hasChanges && !r.isLifetime:
		r.action += ". The requests of S3 clients are saved only with a profile, " +
			"or with a lifetime for the names that are never overwritten"
	default:
		r.action += ". To save the requests of S3 clients, also choose a lifetime, such as " + theHour
		if r.givesUp += " With that lifetime, readers may get an old version for an hour."; !r.isLifetime {
			r.givesUp += " " + lostUpdates
		}
	}
	return r
}
