package s3client

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// limitAcks makes the kernel end a connection with ETIMEDOUT when sent bytes stay unacknowledged for
// limit. 0 restores the kernel's default.
func limitAcks(c syscall.RawConn, limit time.Duration) error {
	var failed error
	err := c.Control(func(fd uintptr) {
		failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
	})
	if err != nil {
		return err
	}
	return failed
}
