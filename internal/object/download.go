package object

import "net/netip"

// Download is a client's position in an object that it reads to the end.
type Download struct {
	Key       Key
	UserAgent string
	Client    netip.Addr
	Offset    int64 // of the first byte that the client lacks
}
