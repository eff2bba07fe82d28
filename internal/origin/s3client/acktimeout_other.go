//go:build !linux

package s3client

import (
	"syscall"
	"time"
)

// limitAcks does nothing on this system. Only Linux can limit how long sent bytes may stay unacknowledged.
func limitAcks(syscall.RawConn, time.Duration) error { return nil }
