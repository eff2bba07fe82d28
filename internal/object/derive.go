package object

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"
)

// MaxVariantBytes is the length of the longest Key.Variant.
const MaxVariantBytes = 4096

// Original is the version of a source from which a variant is made. It is valid until Derive returns.
type Original struct {
	Key  Key // without Variant
	Info *Info
	// Open reads a range of this version, or all of it for the zero Range. The caller closes the body. Open may be
	// called several times, also concurrently; a cacheable source costs one GET in all. Its errors are those of a
	// client's read, and ErrGone if the source has changed. A Deriver returns them wrapped, and must not remember them.
	Open func(ctx context.Context, r Range) (io.ReadCloser, error)
	// OnQueued tells the node that the job begins or ends to wait for a worker or for memory. If a job with readers
	// waits, the node cancels the jobs that make variants ahead. The caller must hold no lock that a job needs to end.
	// OnQueued may be nil.
	OnQueued func(waits bool)
}

// Derived is the content of a variant.
type Derived struct {
	Body []byte
	// ContentType replaces the source's unless it is "". ContentEncoding always does; "" is none.
	ContentType, ContentEncoding string
	// Unchanged says that clients get the source itself. The node remembers that, and ignores the fields above.
	Unchanged bool
	// Release is called once, when the node no longer needs Body. It may be nil.
	Release func()
}

// ErrCannotDerive says that a node does not support a variant's kind, engine or version. The key's next candidate is
// asked, and the client's node last.
var ErrCannotDerive = errors.New("this node cannot make the variant")

// DeriveError is the reason why a variant was not made. Clients get it as it is, from whichever node.
type DeriveError struct {
	Status        int    // HTTP status
	Code, Message string // as in an error document of S3
	RetryAfter    time.Duration
}

func (e *DeriveError) Error() string {
	return fmt.Sprintf("derive: %d %s: %s", e.Status, e.Code, e.Message)
}
