package store

import (
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"
)

const (
	// lockWait is how long Open waits for another process to close the store. A node that is
	// killed may still run for a while after the next one was started with the same directory.
	lockWait  = 30 * time.Second
	lockEvery = 100 * time.Millisecond
)

// errLocked means that another process still has the store open.
var errLocked = errors.New("is in use by another process")

// lockDir locks the store's directory. It waits while another process holds the lock.
func (s *Store) lockDir() (io.Closer, error) {
	path := s.fs.PathJoin(s.opt.Dir, "LOCK")
	for waited := time.Duration(0); ; waited += lockEvery {
		lock, err := s.fs.Lock(path)
		if err == nil {
			return lock, nil
		}
		if !errors.Is(err, syscall.EAGAIN) {
			return nil, fmt.Errorf("store: lock %s: %w", s.opt.Dir, err)
		}
		held := fmt.Errorf("store: %s %w", s.opt.Dir, errLocked)
		if waited >= lockWait {
			return nil, held
		}
		if waited == 0 {
			s.log.Warn("waiting for another process to close the data directory",
				"dir", s.opt.Dir, "at_most", lockWait.String())
		}
		select {
		case <-s.opt.after(lockEvery):
		case <-s.opt.Stop:
			return nil, held
		}
	}
}
