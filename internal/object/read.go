package object

import (
	"io"
	"sync/atomic"
	"time"
)

// ReadRequest describes a read. Package serve sends it to its node, and a node sends it to an extent's owner. It
// must not be changed once it has been passed on.
type ReadRequest struct {
	Key      Key
	HeadOnly bool  // only the info is needed; Range is ignored
	Range    Range // with a Pin always FromTo, and within the pinned size
	// AcceptsPartial says that the reader needs no checksums of the whole object, so the result's info may be Partial.
	// Other readers get a partial info only if S3 fails, or if their cache directives allow no request to S3.
	AcceptsPartial bool
	Purpose        Purpose
	// Pin names the version to read. If Pin is nil, the receiving node acts as the key's owner: it looks up the current
	// info and checks its freshness.
	Pin *Pin
	// Suspect is a version that the sender has found to be gone from S3, or zero. The key's owner revalidates its info
	// with S3 before it responds with this version.
	Suspect Version
	// OnlyIfHave asks only for stored bytes, without a request to S3 (hand-off).
	OnlyIfHave bool
	// IsOnlySource says that S3 cannot replace the receiving node, so the request is sent even if that node is slow.
	// The field itself is not transmitted.
	IsOnlySource bool
	// MaxSize restricts the read to an object of at most this size, whose info the receiving node has stored. For any
	// other object the error is ErrNotHeld, and the sender asks the owner in its own zone. 0 means no limit.
	MaxSize int64
	// PassedOver tells the receiving node that it was recently skipped because it did not respond. Other nodes served
	// its keys meanwhile, and may have stored its objects.
	PassedOver bool
	// NoReadAhead says that the range must not be used to predict which bytes the reader will need next.
	NoReadAhead bool
	// Consumed is how many bytes the reader has received before this range. The node reads further ahead as Consumed
	// grows. Consumed is at least 1 if the response to the client has begun.
	Consumed int64
	// Asker is the requesting node according to its certificate; "" if a client sent the request.
	Asker string
	// PurgeMark is the mark that invalidated an earlier result, or zero. The receiving node must apply that purge
	// before it responds.
	PurgeMark PurgeIndex
	// CacheControl has the directives of the client's request. It is nil if the request has none, or if the bucket
	// ignores them.
	CacheControl *CacheControl
	// Transient marks a variant that only this client may get. The client's node makes the variant, and neither stores
	// nor shares it.
	Transient bool
	// Relayed says that the reader forwards the body as spans, and keeps none of it. Another node may then send the
	// body without checksums, if the configuration of both nodes allows that.
	Relayed bool
	// Prewarm says that the read fills the cache for later readers. Its bytes are stored even if the disk is slow.
	Prewarm bool
	Tree    TreeRequest
	// Priority is that of the read's requests to S3; nil stands for a client's. It is not sent to other nodes.
	Priority *Priority
	// HasMissedHere says that the client's node has looked for a plain hit, and so need not look again if it owns the
	// key. It is not sent to other nodes.
	HasMissedHere bool
	// OnQueued becomes Attempt.OnQueued of a HEAD that only this read waits for. It may be nil, and is not sent to
	// other nodes. It is a pointer so that a ReadRequest stays comparable.
	OnQueued *func(waits bool)
	// RequestID is only for logs.
	RequestID string
	// Lent is memory that a caller in this process provides for the result. If it is nil, the node allocates the
	// result.
	Lent *Result
}

// Purpose says why a client reads. Some purposes limit how old the result may be.
type Purpose uint8

// The purposes. The numbers are part of the peer protocol.
const (
	ToRead       Purpose = 0
	ToReadPinned Purpose = 1 // a read of a range for which the client names the version, with If-Match or If-Range
	// ToOpen is a read that ranges may follow which must be of the same version: a client's HEAD (see OnHead), or a
	// range that names no version (see Freshness.ChecksRanges).
	ToOpen Purpose = 2
	// ToRecheck requests the info of an object that seems to have changed. The owner revalidates the info with S3, at
	// most once a second.
	ToRecheck Purpose = 3
	// ToRevalidate is the owner's own read for ToRecheck. It is never sent to another node.
	ToRevalidate Purpose = 4
	// ToMakeAhead asks the client's node to have a variant made before a reader needs it. The result is empty, and the
	// node does not wait for the variant. It is never sent to another node.
	ToMakeAhead Purpose = 5
)

// OnlyStored reports whether the read must be served without a request to S3.
func (r *ReadRequest) OnlyStored() bool {
	return r.OnlyIfHave || r.CacheControl != nil && r.CacheControl.OnlyIfCached
}

// MayLeaveEarly reports whether the read is a client's GET without a range. Such a client may want only the beginning.
func (r *ReadRequest) MayLeaveEarly() bool { return r.Range.Kind == Whole && !r.Prewarm }

// Accepts reports whether an info has all that the reader needs.
func (r *ReadRequest) Accepts(info *Info) bool { return r.AcceptsPartial || !info.Partial }

// Source says where a result's first bytes came from, as seen by the node that serves the client.
type Source uint8

// The sources. The numbers are part of the peer protocol.
const (
	SourceNone   Source = 0 // no bytes and nothing stored: an error, or an info from a HEAD of S3
	SourceHot    Source = 1
	SourceDisk   Source = 2
	SourcePeer   Source = 3
	SourceOrigin Source = 4
	SourceRedis  Source = 5 // the tier outside the cluster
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
	// Body streams the bytes [Offset, Offset+Length) of the object. It is nil if and only if Length is 0. It returns
	// io.EOF after Length bytes, and another error if it ends early. It never returns bytes of another version. Its
	// first bytes were available before the Result was returned. Only one goroutine at a time may read it.
	//
	// A response to another node may have fewer bytes than the Range. It begins at the range's first byte, and covers
	// only the extents that the responding node owns, or only the stored bytes of these extents. The caller then
	// requests the rest. Package serve always gets the whole Range.
	Body   io.ReadCloser
	Offset int64
	Length int64
	// Referral names another node from which to read the bytes from Offset on. It is set only if the request's Tree
	// allows referrals. Length is then 0.
	Referral Referral

	Source    Source
	Outcome   Outcome
	Collapsed bool // shared a request to S3 that another reader had started
	Stored    bool // a miss whose bytes are stored
	// Changed is set on a Miss if the cache had an entry, but S3 now has another version.
	Changed bool
	// Requested says that the cache had a fresh entry, but the client's cache directives did not allow its use.
	Requested bool
	// Made says that this read of a variant started a job. Outcome is then Miss or Bypass, and Collapsed is false.
	Made bool
	// Unchanged says that a read of a variant got the source, because the variant would not differ from it.
	Unchanged bool
	// ForwardStatus is the status of S3's response to the request for this read: 304 or 200 for a
	// revalidation, or the 5xx for which a stale entry was served. 0 if no request was made, or if
	// the Outcome implies it.
	ForwardStatus int
	// OwnerSource says where the owner got the bytes. It is set if Source is SourcePeer.
	OwnerSource Source
	// Owner is the name of the node that sent the bytes. It is set if Source is SourcePeer.
	Owner string
	// TTL is how much longer the entry is fresh; negative when stale.
	TTL time.Duration
	// At is when the result was made; zero if the node has not read the clock for it.
	At time.Time
	// Prepared holds the cached header lines of the in-memory object that is served. It is nil if there is no such
	// object.
	Prepared *Prepared

	inMemory bytesBody // Body points to it after SetBytes
}

// ShownSource returns the source that clients and operators see. All nodes share Redis, so the source is Redis even if
// another node has read the bytes from Redis.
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

// Prepared caches the header lines that a node sends with each response for an object, for as long
// as the object is in memory. Safe for concurrent use.
type Prepared struct {
	Whole     atomic.Pointer[[]byte] // for a 200
	Unchanged atomic.Pointer[[]byte] // for a 304
	// PrivateWhole and PrivateUnchanged hold the lines of a 200 and a 304 that shared caches must not store.
	PrivateWhole, PrivateUnchanged atomic.Pointer[[]byte]
	// WithChecksums and PrivateWithChecksums hold the lines of a 200 for a client that has asked for checksums.
	WithChecksums, PrivateWithChecksums atomic.Pointer[[]byte]
}
