package purge

import "time"

// Cause says what has happened to the objects of a scope. The numbers are stored in the council's log.
type Cause uint8

// The causes.
const (
	Changed Cause = 0 // anything else, or unknown
	Created Cause = 1 // a new version was written
	Removed Cause = 2
	Quiet   Cause = 3 // the purge only protects the cache, and clients get no event
)

// Details say why a scope is purged. They become part of its event, and have no effect on the purge. The zero value
// says nothing.
type Details struct {
	Cause     Cause
	HasSize   bool
	Size      int64     // in bytes
	ETag      string    // without quotes
	Time      time.Time // of the change; zero for the time of the purge
	Sequencer string    // of S3's notification
	Version   string    // S3's version id
	// Origin is the origin ID of the scope's bucket at the source's node, if the object certainly belongs to it.
	Origin uint64
	// Resets goes with the cause Quiet. The object may belong to the bucket, so streams get a reset without its name.
	Resets bool
}

// The beginnings of the IDs that nodes give to orders. Unlike details, an ID always reaches the log.
const (
	WriteID        = "write-"
	NotificationID = "s3-"
	// PersonalID is for a soft purge which says that the objects have got headers that S3 shows only to some readers.
	PersonalID = "personal-"
	// RevalidationID is for a hard purge of objects that probably have not changed. It makes them Suspect instead of
	// Dead. To release 0.10.0 it is an ordinary hard purge.
	RevalidationID = "!revalidate-"
	// WithholdingID is for notifications of which some may be about the objects of another store.
	WithholdingID = NotificationID + "withholding-"
)

// MaxDetailBytes bounds each text of Details. The council leaves longer ones out.
const MaxDetailBytes = 256

// DetailsOf returns the details of the order's scope number i.
func (o *Order) DetailsOf(i int) Details {
	if i < len(o.Details) {
		return o.Details[i]
	}
	return Details{}
}

// Step is the advance of a node's state by one entry of the council's log. A snapshot is a step with only After.
type Step struct {
	Council [16]byte
	// After is the number that the node had applied before, by an entry or by a snapshot.
	After, Number uint64
	Time          time.Time // when the leader appended the entry
	Orders        []Order   // without those that repeat an id
}
