package setup

import (
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"
)

// The sizes of a node for which nobody has chosen any.
const (
	DefaultMemory = "512MiB"
	DefaultDisk   = "10GiB"
)

// ProposeMemory returns a quarter of the memory of this machine or container, whose files root has. The kernel's page
// cache uses the rest for large objects. The result is DefaultMemory except on Linux.
func ProposeMemory(root fs.FS) string {
	total, ok := readNumber(root, "proc/meminfo", "MemTotal: %d")
	if !ok {
		return DefaultMemory
	}
	total <<= 10
	for _, file := range []string{"sys/fs/cgroup/memory.max", "sys/fs/cgroup/memory/memory.limit_in_bytes"} {
		if limit, ok := readNumber(root, file, "%d"); ok {
			total = min(total, limit)
		}
	}
	return roundSize(max(total/4, 64<<20))
}

func readNumber(root fs.FS, file, format string) (n int64, ok bool) {
	text, err := fs.ReadFile(root, file)
	if err == nil {
		_, err = fmt.Sscanf(string(text), format, &n)
	}
	return n, err == nil
}

// ProposeDisk returns half of the free space of the file system that has, or will have, a directory. Other programs may
// use it too.
func ProposeDisk(dir string) string {
	var disk syscall.Statfs_t
	for syscall.Statfs(dir, &disk) != nil {
		if dir == filepath.Dir(dir) {
			return DefaultDisk
		}
		dir = filepath.Dir(dir)
	}
	return roundSize(max(int64(disk.Bavail*uint64(disk.Bsize))/2, 512<<20))
}

// roundSize writes a size in whole GiB, or in multiples of 64 MiB if it is small.
func roundSize(bytes int64) string {
	if bytes >= 2<<30 {
		return fmt.Sprintf("%dGiB", bytes>>30)
	}
	return fmt.Sprintf("%dMiB", bytes>>26<<6)
}
