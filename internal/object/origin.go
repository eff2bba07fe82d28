package object

import (
	"errors"
	"io"
	"slices"
	"strings"
	"time"
)

// ErrNotModified is the origin's 304: the version in IfNoneMatch is still current. The error itself is a
// *NotModified.
var ErrNotModified = errors.New("not modified")

// NotModified is ErrNotModified with the validators of the 304. An entry may only be renewed if
// they match its own.
type NotModified struct {
	ETag         string    // "" if the 304 had none
	LastModified time.Time // zero if the 304 had none
	VersionID    string    // "" if the 304 had none
	// Header holds the caching fields of the 304, which replace those of the entry (RFC 9111 §3.2).
	Header    []Field
	Validated time.Time // as in Info
	Replica   bool      // as in Info
}

// Renew returns the info renewed by the 304, and whether the 304 confirms it: with an equal strong
// ETag, an equal Last-Modified, and no other version id. A 304 with none of them confirms the requested
// version. The caller sets the purge index.
func (e *NotModified) Renew(i *Info) (Info, bool) {
	sameDate := e.LastModified.Equal(i.LastModified) || e.ETag == "" && e.LastModified.IsZero()
	if !i.Strong() || e.ETag != "" && e.ETag != i.ETag || !sameDate || i.hasOtherID(e.VersionID) {
		return Info{}, false
	}
	renewed := *i
	renewed.Validated, renewed.Replica = e.Validated, e.Replica
	renewed.Header = make([]Field, 0, len(i.Header)+len(e.Header))
	for _, f := range i.Header {
		if f.Name != "Age" && f.Name != "Date" &&
			!slices.ContainsFunc(e.Header, func(new Field) bool { return new.Name == f.Name }) {
			renewed.Header = append(renewed.Header, f)
		}
	}
	renewed.Header = append(renewed.Header, e.Header...)
	if renewed.Get("Expires") == "" {
		renewed.Header = slices.DeleteFunc(renewed.Header, func(f Field) bool { return f.Name == "Date" })
	}
	slices.SortStableFunc(renewed.Header, func(a, b Field) int { return strings.Compare(a.Name, b.Name) })
	return renewed, true
}

func (e *NotModified) Error() string { return ErrNotModified.Error() }

// Is makes errors.Is(err, ErrNotModified) true.
func (e *NotModified) Is(target error) bool { return target == ErrNotModified }

// Fetch is one GET of the origin.
type Fetch struct {
	Key Key
	// From and To are the half-open byte interval. If To is 0 the whole object is fetched without a
	// Range header, and From is 0.
	From, To int64
	// Range replaces From and To, which are 0, for an object whose size is not known. The response has a
	// Partial info, and the bytes that the range selects.
	Range Range
	// IfMatch pins the version by its ETag as S3 wrote it, with the quotes; "" for none. It must be
	// set whenever the version is known.
	IfMatch string
	// IfNoneMatch requests a body only if the ETag has changed; "" for none. If it has not, the result is
	// ErrNotModified.
	IfNoneMatch string
	// OnRefusal is called if the store refuses IfMatch, and a further request must show whether the version is gone. It
	// may be nil, and is a pointer so that a Fetch stays comparable.
	OnRefusal *func()
}

// IsWhole reports whether the GET has no Range header.
func (f *Fetch) IsWhole() bool { return f.To == 0 && f.Range.Kind == Whole }

// Fetched is the origin's response to a Fetch. The caller closes Body.
type Fetched struct {
	// Info is the object's metadata; it may be nil if the Fetch has From and To. The caller sets its purge index.
	Info *Info
	// ETag is the response's ETag; "" if it had none.
	ETag string
	// Offset and Length locate Body in the object, and Size is the object's, all in bytes. They match the
	// request; otherwise Fetch fails with ErrBroken.
	Offset, Length, Size int64
	// Body returns exactly Length bytes and then io.EOF. If it ends early, except through its
	// context, the error wraps io.ErrUnexpectedEOF. The bytes before that are valid, and the rest
	// may be fetched with IfMatch. Never nil.
	Body io.ReadCloser
	// IsBuffered says that all of Body has arrived, so that reading it cannot wait for the origin.
	IsBuffered bool
	// Socket and Slot are for a reader that may pause, or close Body early. Either may be nil.
	Socket Socket
	Slot   Slot
}

// Socket is the connection that a body arrives on. Safe for concurrent use.
type Socket interface {
	// Unread returns about how many bytes have arrived and were not read yet. They are lost if the body is closed.
	Unread() int64
}

// Slot is a body's place among the requests to the origin. Only the goroutine that reads may use it.
type Slot interface {
	// Pause says that the body will not be read for a while, so it is no failure of the origin if it breaks. needed
	// is closed when another request waits for the place: the reader should then close the body. It calls resume in
	// any case.
	Pause() (needed <-chan struct{}, resume func())
}
