package dialer

import "sync"

// openWrites counts the write requests on a connection that S3 has neither completed nor refused.
type openWrites struct {
	mu sync.Mutex
	// count can reach 2, because net/http may reuse a connection before the previous request has returned.
	count int
}

// BeginWrite sets the socket's linger time to zero (socket(7), SO_LINGER). Call it before sending the first byte of a
// request that changes something at S3.
//
// After an ordinary close the kernel goes on sending for minutes. An upload that the node has abandoned could therefore
// reach S3 when the network returns, and overwrite a newer object. With a linger time of zero, a close discards the
// unsent bytes and resets the connection. The option is set in advance, so that it also applies when the kernel closes
// the socket after the process has crashed.
func (c *Conn) BeginWrite() { c.countWrites(1) }

// FinishWrite records that S3 has completed or refused a write. When no write is left, it restores the default linger
// time. FinishWrite must not be called for a write with an unknown result.
func (c *Conn) FinishWrite() { c.countWrites(-1) }

func (c *Conn) countWrites(change int) {
	if c == nil {
		return
	}
	c.writes.mu.Lock()
	defer c.writes.mu.Unlock()
	seconds := -1 // the kernel's default
	if c.writes.count += change; c.writes.count > 0 {
		seconds = 0
	}
	_ = c.SetLinger(seconds) // fails only on a closed connection
}
