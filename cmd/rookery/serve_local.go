package main

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

const (
	maxPort = 65535
	// firstPort is the port for clients if it is free. The admin listener's is adminOffset higher.
	firstPort   = 8080
	adminOffset = 1000
	// triedPorts is how many ports from firstPort on are tried.
	triedPorts = 100

	leastDiskBytes = 512 << 20
	mostDiskBytes  = 10 << 30
)

// openDir creates and locks the node's directory in the user's cache folder, writes a new admin token
// into it, and chooses the size of the cache. The caller closes the lock.
func (l *localNode) openDir(getenv func(string) (string, bool)) (io.Closer, error) {
	folder, _ := getenv("XDG_CACHE_HOME") // os.UserCacheDir ignores it on macOS
	if !filepath.IsAbs(folder) {
		var err error
		if folder, err = os.UserCacheDir(); err != nil {
			return nil, fmt.Errorf("find a directory for the cache: %w", err)
		}
	}
	id := sha256.Sum256([]byte(strings.TrimRight(l.endpoint, "/") + "\x00" + l.bucket.String()))
	l.dir = filepath.Join(folder, "rookery", fmt.Sprintf("%s-%x", l.bucket.shownName(), id[:6]))
	if err := cmp.Or(os.MkdirAll(l.dir, 0o700), os.Chmod(l.dir, 0o700)); err != nil {
		return nil, fmt.Errorf("create the directory for the cache (XDG_CACHE_HOME chooses another): %w", err)
	}
	lock, err := l.lockDir()
	if err != nil {
		return nil, err
	}
	l.token = rand.Text()
	if err = os.WriteFile(l.tokenFile(), []byte(l.token+"\n"), 0o600); err == nil {
		l.diskBytes, err = diskShare(l.dir, l.mostDiskBytes())
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

func (l *localNode) mostDiskBytes() int64 {
	if l.bucket.isHub {
		return mostHubDiskBytes
	}
	return mostDiskBytes
}

func (l *localNode) tokenFile() string { return filepath.Join(l.dir, "admin-token") }

// lockDir fails at once if another process serves from the directory. The store has a lock too, but it
// waits for that process, whose token would be replaced by then.
func (l *localNode) lockDir() (*os.File, error) {
	lock, err := os.OpenFile(filepath.Join(l.dir, "pid"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	switch {
	case errors.Is(err, syscall.EWOULDBLOCK):
		pid, _ := io.ReadAll(io.LimitReader(lock, 20)) // only for the message
		err = fmt.Errorf("process %s already serves %s from %s: "+
			"use it, stop it, or give this one another cache directory with XDG_CACHE_HOME", pid, l.bucket, l.dir)
	case err != nil:
		err = fmt.Errorf("lock %s: %w", l.dir, err)
	default:
		if err = lock.Truncate(0); err == nil {
			_, err = fmt.Fprint(lock, os.Getpid())
		}
	}
	if err != nil {
		return nil, errors.Join(err, lock.Close())
	}
	return lock, nil
}

// diskShare returns the size of a cache in dir. Files that are in dir count as free space, so that a
// full cache does not shrink at each start.
func diskShare(dir string, most int64) (int64, error) {
	var disk syscall.Statfs_t
	if err := syscall.Statfs(dir, &disk); err != nil {
		return 0, fmt.Errorf("find the free space of %s: %w", dir, err)
	}
	free := int64(disk.Bavail * uint64(disk.Bsize))
	err := filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil {
			free += info.Size()
		}
		return err
	})
	return shareOf(free, most), err
}

// shareOf returns a quarter of the free space in steps of leastDiskBytes, within the bounds.
func shareOf(free, most int64) int64 {
	return min(max(free/4/leastDiskBytes, 1)*leastDiskBytes, most)
}

// choosePorts returns free ports of loopback for clients and for the admin listener. requested is nil if
// the user has no preference.
func choosePorts(requested *int) (clients, admin int, err error) {
	first, last := firstPort, firstPort+triedPorts-1
	if requested != nil {
		first, last = *requested, *requested
	}
	held, clients, err := listenLoopback(first)
	for port := first + 1; err != nil && port <= last; port++ {
		held, clients, err = listenLoopback(port)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("%w: choose another port with --port", err)
	}
	defer held.Close()
	other, admin, err := listenLoopback(clients + adminOffset)
	if err != nil {
		if other, admin, err = listenLoopback(0); err != nil {
			return 0, 0, err
		}
	}
	return clients, admin, other.Close()
}

// listenLoopback listens on a port, or on any if it is 0, and returns its number.
func listenLoopback(port int) (net.Listener, int, error) {
	l, err := net.Listen("tcp", "127.0.0.1:"+strconv.Itoa(port))
	if err != nil {
		return nil, 0, err
	}
	return l, l.Addr().(*net.TCPAddr).Port, nil
}
