//go:build !linux

package s3client

import (
	"syscall"
	"time"
)

// limitAcks does nothing: only Linux has this limit.
func limitAcks(syscall.RawConn, time.Duration) error { return nil }
