package object

// The names that these types had in release 0.2.0, whose public packages expose them. New code
// does not use them.
type (
	// Ask is ReadRequest.
	Ask = ReadRequest
	// Answer is Result.
	Answer = Result
	// Note is PurgeIndex.
	Note = PurgeIndex
	// Wish is CacheControl.
	Wish = CacheControl
)

// Window is the type of Fetched.Window.
type Window interface{ Limit(bytes, left int64) }
