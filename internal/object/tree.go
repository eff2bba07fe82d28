package object

// TreeRole says what a request has to do with the tree in which nodes pass the same bytes on to each other.
type TreeRole uint8

// The roles. The numbers are part of the peer protocol.
const (
	NoTree TreeRole = iota
	// TreeAsk allows the owner to answer with a Referral in place of the bytes.
	TreeAsk
	// TreeInsist is TreeAsk from a node whose parents have failed. A Referral may name only the owner.
	TreeInsist
	// TreeRoot is the read of the bytes from an owner that has named itself in a Referral. It has a Pin.
	TreeRoot
	// TreeChild is the read of the bytes from any other node that a Referral has named. It has a Pin. That node asks
	// neither S3 nor an owner for it. The error is ErrNotHeld if the node has dropped the bytes or never had them, and
	// ErrBusy if it cannot pass them on any longer.
	TreeChild
	// TreeReport tells the owner how far the sender has come with the bytes of a Referral. It has a Pin and HeadOnly,
	// and its Range is the bytes that have yet to arrive. The outcome Miss tells the sender to leave its parent.
	TreeReport
)

// Asks reports whether the result may be a Referral.
func (r TreeRole) Asks() bool { return r == TreeAsk || r == TreeInsist }

// TreeRequest is the part of a request that concerns trees. The fields between Role and IsStarved are for
// roles that ask.
type TreeRequest struct {
	Role TreeRole
	Zone string // of the sender
	// Keeps says that the sender stores all that it reads, and wants a Referral even if it is the only reader.
	Keeps bool
	// IsLoaded says that the sender should get children only if no other node has room for them.
	IsLoaded bool
	// Left is the node of the sender's last Referral, if that has failed. LeftLacked says that it failed with
	// ErrNotHeld.
	Left       string
	LeftLacked bool
	// IsStarved says in a TreeReport that the sender has lately waited mostly for its parent, and not for its readers.
	IsStarved bool
}

// Referral tells a node where to read the bytes of a result. That node may be named to others in turn, so it keeps
// the bytes for a moment. The zero value is no referral.
type Referral struct {
	// Node is the parent. It may be the owner, or the asking node itself if that is receiving the bytes already.
	Node string
	// End is the offset at which the parent's bytes end.
	End int64
}
