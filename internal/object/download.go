package object

// Download is a client's position in an object that it reads to the end.
type Download struct {
	Key       Key
	UserAgent string
	// Forwarded is the client's address according to a proxy, whether that is trusted or not; "" without a proxy.
	Forwarded string
	// The client lacks the bytes [From, To). To is math.MaxInt64 for an open range.
	From, To int64
}
