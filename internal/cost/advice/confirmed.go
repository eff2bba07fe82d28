package advice

import "rookery/internal/object"

// theHour is the line that ends a bucket's confirmed reads.
const theHour = "buckets[].cache.freshness.default: 1h"

// lostUpdates is the risk that any chosen lifetime brings to S3 clients.
const lostUpdates = "S3 then no longer confirms each read of an S3 client. " +
	"A program that reads an old version and writes it back erases a change that was made straight at S3."

// chosenLifetime is the remedy for confirmed reads.
var chosenLifetime = remedy{
	setting: "cache.freshness.default", action: "To choose a lifetime, set " + theHour,
	givesUp: "Unless a purge or an event of S3 ends it, readers may get an old version of an object for an hour. " +
		lostUpdates,
}

// confirmsReads reports whether some of the bucket's names have no chosen lifetime.
func (s *Settings) confirmsReads() bool {
	return s.hasRule(func(f *object.Freshness) bool { return !f.HasChosenLifetime() })
}

// besideConfirmedReads completes a remedy for a bucket in which S3 confirms the reads of S3 clients. The counts do not
// say which clients have caused the requests.
func besideConfirmedReads(r remedy, cause object.Cause) remedy {
	if r.setting == "cache.profile" { // it chooses a lifetime, and names its own risks
		return r
	}
	switch cause {
	case object.CauseConfirmed, object.CauseWritten, object.CauseRepeatedList:
	case object.CauseExpired, object.CauseMaxAge, object.CauseNoCache, object.CauseNoLifetime:
		r.givesUp += " " + lostUpdates
	default:
		r.action += ". To save the requests of S3 clients, also choose a lifetime, such as " + theHour
		r.givesUp += " With that lifetime, readers may get an old version for an hour. " + lostUpdates
	}
	return r
}
