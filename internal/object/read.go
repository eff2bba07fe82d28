package object

import (
	"io"
	"sync/atomic"
	"time"
)

// ReadRequest is a read request: from the gateway to its node, or from a node to the owner of an extent. It
// is immutable once passed on.
type ReadRequest struct {
	Key      Key
	HeadOnly bool  // only the info is needed; Range is ignored
	Range    Range // with a Pin always FromTo, and within the pinned size
	// AcceptsPartial says that the reader needs no checksums of the whole object, so the result's info may be
	// Partial. Other readers get a partial info only if S3 fails, or if their cache directives allow no request to it.
	AcceptsPartial bool
	Purpose        Purpose
	// Pin names the version to read. Without it the receiving node is the key's owner and decides info and
	// freshness.
	Pin *Pin
	// Suspect is a version that the sender found to be gone from S3. The key's owner confirms its
	// info with S3 before it answers with that version. Zero for none.
	Suspect Version
	// OnlyIfHave asks only for stored bytes, without a request to S3 (hand-off).
	OnlyIfHave bool
	// IsOnlySource says that S3 cannot replace the receiving node, so that is asked even if it is slow. It is not sent.
	IsOnlySource bool
	// MaxSize asks for an object of at most this size, if the receiving node knows its info. Otherwise the error
	// is ErrNotHeld, and the sender asks the owner in its own zone. 0: no limit.
	MaxSize int64
	// PassedOver tells the receiving node that other nodes have recently served its keys because it
	// did not answer, so they may have stored its objects.
	PassedOver bool
	// Offer, Spare, Ahead and Confirm encode the operations other than a read for the peer protocol. Use the types of
	// package peerop instead of these flags.
	Offer, Spare, Ahead, Confirm bool
	// NoReadAhead says that the range is no sign of what the reader will need next.
	NoReadAhead bool
	// Consumed is how many bytes the reader has had before this range. The more, the more is fetched ahead of it.
	// It is at least 1 if the client's response has begun.
	Consumed int64
	// Asker is the requesting node according to its certificate; "" if a client sent the request.
	Asker string
	// Floor is the purge mark that invalidated an earlier result. The receiving node must have applied that
	// purge. Zero for none.
	Floor PurgeIndex
	// Wish holds the cache directives of the client's request; nil if it has none or the bucket
	// ignores them.
	Wish *CacheControl
	// Transient is for a variant that only this client may get. This node makes it, and neither stores nor shares it.
	Transient bool
	// Relayed says that the reader passes the body on as spans, and keeps nothing. Another node may then send it
	// without checksums, if both nodes are configured so.
	Relayed bool
	// Prewarm says that the read is for readers that come later. Its bytes are stored even on a slow disk.
	Prewarm bool
	Tree    TreeRequest
	// RequestID is only for logs.
	RequestID string
	// Lent is memory for the result of a client of this process; nil if the node must allocate one.
	Lent *Result
}

// Purpose says what a read is for, in the cases where that limits the age of the result.
type Purpose uint8

// The purposes. The numbers are part of the peer protocol.
const (
	ToRead       Purpose = 0
	ToReadPinned Purpose = 1 // a range whose client names the version, with If-Match or If-Range
	ToOpen       Purpose = 2 // a client's HEAD, after which it may read ranges; see OnHead
	// ToRecheck is for the info of an object that seems to have changed. S3 confirms it, at most once a second.
	ToRecheck Purpose = 3
)

// OnlyStored reports whether S3 must not be asked.
func (r *ReadRequest) OnlyStored() bool { return r.OnlyIfHave || r.Wish != nil && r.Wish.OnlyIfCached }

// Accepts reports whether an info has all that the reader needs.
func (r *ReadRequest) Accepts(info *Info) bool { return r.AcceptsPartial || !info.Partial }

// Source is where a result's first bytes came from, from the view of the node that serves the client.
type Source uint8

// The sources. The numbers are part of the peer protocol.
const (
	SourceNone   Source = 0 // no bytes and nothing stored: an error, or an info from a HEAD of S3
	SourceHot    Source = 1
	SourceDisk   Source = 2
	SourcePeer   Source = 3
	SourceOrigin Source = 4
	SourceRedis  Source = 5 // the tier outside the cluster; older nodes get SourceDisk instead
)

var sourceNames = [...]string{"none", "hot", "disk", "peer", "origin", "redis"}

func (s Source) String() string {
	if int(s) < len(sourceNames) {
		return sourceNames[s]
	}
	return "unknown"
}

// Outcome is how the cache was used for a result (RFC 9211's hit and fwd).
type Outcome uint8

// The outcomes. The numbers are part of the peer protocol.
const (
	Miss        Outcome = 0 // for all bytes or some of them
	Hit         Outcome = 1
	Stale       Outcome = 2 // served stale: S3 failed, or is being asked in the background
	Revalidated Outcome = 3 // S3 confirmed a stale entry before it was served
	Bypass      Outcome = 4 // not cacheable (no-store, private)
)

var outcomeNames = [...]string{"MISS", "HIT", "STALE", "REVALIDATED", "BYPASS"}

func (o Outcome) String() string {
	if int(o) < len(outcomeNames) {
		return outcomeNames[o]
	}
	return "UNKNOWN"
}

// Result is the result of a read. The caller must close Body.
type Result struct {
	// Info is the object's info. If the request has a Pin, only the pin's fields are set.
	Info Info
	// Body streams the bytes [Offset, Offset+Length) of the object; nil exactly when Length is 0.
	// It ends with io.EOF after Length bytes and with another error otherwise, and never returns
	// bytes of another version. Its first bytes were available before the Result was returned. Only
	// one goroutine at a time may read it.
	//
	// A node may answer another node with fewer bytes than the Range, namely those of the extents
	// that it owns, from the range's first byte on, or only the stored ones among them. The caller then
	// requests the rest. A gateway always gets all of them.
	Body   io.ReadCloser
	Offset int64
	Length int64
	// Referral replaces the bytes from Offset on, if the request's Tree allows it. Length is then 0.
	Referral Referral

	Source    Source
	Outcome   Outcome
	Collapsed bool // shared a request to S3 that another reader had started
	Stored    bool // a miss whose bytes are stored
	// Changed says of a Miss that an entry was stored, and S3 now has another version.
	Changed bool
	// Requested says that a fresh entry was stored, and the client's cache directives did not allow it.
	Requested bool
	// Made says that this read of a variant started a job. Outcome is then Miss or Bypass, and Collapsed is false.
	Made bool
	// Unchanged says that a read of a variant got the source, because the variant would not differ from it.
	Unchanged bool
	// ForwardStatus is the status of S3's response to the request for this read: 304 or 200 for a
	// revalidation, or the 5xx for which a stale entry was served. 0 if no request was made, or if
	// the Outcome implies it.
	ForwardStatus int
	// OwnerSource is where the owner had the bytes, for SourcePeer.
	OwnerSource Source
	// Owner is the name of the node that gave the bytes, for SourcePeer.
	Owner string
	// TTL is how much longer the entry is fresh; negative when stale.
	TTL time.Duration
	// At is when the result was made; zero if the node has not read the clock for it.
	At time.Time
	// Prepared belongs to the object in memory that is served; nil if there is none.
	Prepared *Prepared

	inMemory bytesBody // Body points to it after SetBytes
}

// ShownSource returns the source that clients and operators see. All nodes share Redis, so it is the source also if
// another node has read from it.
func (r *Result) ShownSource() Source {
	if r.Source == SourcePeer && r.OwnerSource == SourceRedis {
		return SourceRedis
	}
	return r.Source
}

// InMemory reports whether the body is in memory, so that reading it cannot fail or wait.
func (r *Result) InMemory() bool { return r.Body == &r.inMemory }

// CloseBody closes the result's body, if it has one.
func (r *Result) CloseBody() {
	if r.Body != nil {
		r.Body.Close()
	}
}

// Prepared caches the header lines that a gateway sends with each response for an object, for as long
// as the object is in memory. Safe for concurrent use.
type Prepared struct {
	Whole     atomic.Pointer[[]byte] // for a 200
	Unchanged atomic.Pointer[[]byte] // for a 304
	// The same for responses that shared caches must not store.
	PrivateWhole, PrivateUnchanged atomic.Pointer[[]byte]
}
