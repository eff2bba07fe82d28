package object

import "time"

// Listing is what one page of a list says about its objects. Every node compares it with its cache.
type Listing struct {
	// Bucket and OriginID are those of the objects' keys.
	Bucket   string
	OriginID uint64
	// Prefix is that of the request, for the savings ledger. It is not sent to other nodes.
	Prefix string
	// Sent is when the list was requested from S3 at the earliest, by the clock of the node that compares.
	Sent time.Time
	// Replica is as in Info. Such a list renews nothing.
	Replica bool
	// IsOwn says that a node has requested the list for itself. Such a list
	// renews nothing: it also has the objects that S3 denies, and no client has asked for it.
	IsOwn   bool
	Entries []ListEntry
	// Scope says which objects do not exist unless they are among Entries. It is nil if the list has further pages, or
	// if the bucket has no use for it.
	Scope *ListScope
	// Page is zero for a list that a client has signed for S3.
	Page PageID
	// LacksClasses says that the entries' Class is unknown, because the classes were too long to send.
	LacksClasses bool
}

// ListScope is the names that begin with Prefix, and have no Delimiter after it. Delimiter may be "".
type ListScope struct{ Prefix, Delimiter string }

// Key returns the key of an entry's object.
func (l *Listing) Key(e *ListEntry) Key {
	return Key{Bucket: l.Bucket, OriginID: l.OriginID, Name: e.Name}
}

// ListEntry is one object in a list.
type ListEntry struct {
	Name         string    // as in a Key
	ETag         string    // with or without its quotes; "" if the list has none
	Size         int64     // bytes; negative if the list has none
	LastModified time.Time // zero if the list has none
	Class        string    // the storage class, as ClassOf returns it
}

// ClassOf returns "" for the standard storage class, which S3 names in lists but not in headers. Others stay.
func ClassOf(name string) string {
	if name == "STANDARD" {
		return ""
	}
	return name
}

// Class returns the object's storage class, as ClassOf does.
func (i *Info) Class() string { return ClassOf(i.Get("X-Amz-Storage-Class")) }

// IsRenewableAt reports whether a list from that time can confirm all headers, if its entry is equal. A list shows no
// tags, locks, restores or replication. Expires and Age count from the time of their own response.
func (i *Info) IsRenewableAt(at time.Time) bool {
	for _, f := range i.Header {
		switch f.Name {
		case "X-Amz-Tagging-Count", "X-Amz-Replication-Status", "X-Amz-Restore", "Expires", "Age",
			"X-Amz-Object-Lock-Mode", "X-Amz-Object-Lock-Retain-Until-Date", "X-Amz-Object-Lock-Legal-Hold":
			return false
		case "X-Amz-Expiration": // the lifetime ends at that date
			if date, ok := i.Expiration(); !ok || !at.Before(date) {
				return false
			}
		}
	}
	return true
}

// CompressedPageBytes estimates from above the memory that a page with these names needs in the cache of lists. It
// assumes that each name is random after the part that it shares with its neighbour.
func CompressedPageBytes[Name string | []byte](count int, nameAt func(i int) Name) int64 {
	const perPage, perName = 1024, 36
	var previous Name
	size := perPage
	for i := range count {
		name, shared := nameAt(i), 0
		for shared < min(len(name), len(previous)) && name[shared] == previous[shared] {
			shared++
		}
		size, previous = size+perName+(len(name)-shared)*3/4, name
	}
	return int64(size)
}
