//go:build !linux

package store

import (
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const seesPageCache = false

func sleepThread(time.Duration) {}

func deviceReadAhead(vfs.File) int64 { return 0 }

// inPageCache returns false, because the page cache can only be checked on Linux. So the store verifies the checksums
// on every read.
func inPageCache(uintptr, int64, int64) bool { return false }

// readFromPageCache returns false, because only Linux can read without waiting for the disk.
func readFromPageCache(uintptr, []byte, int64) bool { return false }

// readIfCached returns false, because only Linux can read without waiting for the disk.
func readIfCached(uintptr, []byte, int64) bool { return false }
