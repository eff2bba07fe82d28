package gateway

import (
	"crypto/tls"
	"net"
	"time"
)

// handOver gives the connection to net/http, together with the bytes that were read from it.
func (c *frontConn) handOver() {
	if c.tcp != nil {
		_ = c.tcp.SetDeadline(time.Time{}) // net/http sets its own
	}
	var read []byte
	if x := c.exchange; x != nil {
		read = append(read, x.in[:x.held]...)
		x.held, x.scanned = 0, 0
		c.putBack()
	}
	c.front.hand(c.front.replay(c.Conn, read))
}

// replay returns the connection for net/http. Reads from it return the bytes in read first.
func (f *Front) replay(conn net.Conn, read []byte) net.Conn {
	if secure, ok := conn.(*tls.Conn); ok {
		if len(read) == 0 {
			return secure
		}
		return &replayedTLS{secure, read}
	}
	tcp, ok := conn.(tcpConn)
	if !ok {
		return conn
	}
	if len(read) > 0 {
		tcp = &replayedConn{tcp, read}
	}
	return &bundleConn{tcpConn: tcp, buffers: &f.bundles}
}

// replayedConn returns the bytes in read before those of the connection.
type replayedConn struct {
	tcpConn
	read []byte
}

func (c *replayedConn) Read(p []byte) (int, error) {
	if len(c.read) == 0 {
		return c.tcpConn.Read(p)
	}
	return take(p, &c.read), nil
}

// replayedTLS is a replayedConn over TLS. It embeds *tls.Conn so that net/http finds its
// ConnectionState.
type replayedTLS struct {
	*tls.Conn
	read []byte
}

func (c *replayedTLS) Read(p []byte) (int, error) {
	if len(c.read) == 0 {
		return c.Conn.Read(p)
	}
	return take(p, &c.read), nil
}

// take moves bytes from the start of read to p. It lets go of their memory with the last one, because the connection
// may last for days.
func take(p []byte, read *[]byte) int {
	n := copy(p, *read)
	if *read = (*read)[n:]; len(*read) == 0 {
		*read = nil
	}
	return n
}
