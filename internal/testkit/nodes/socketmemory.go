package nodes

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// SocketMemory is the kernel's memory for TCP sockets, in bytes. It is that of the whole machine, so it includes the
// sockets of clients, of S3 and of other programs.
type SocketMemory struct{ Before, Peak int64 }

func (m SocketMemory) String() string {
	return fmt.Sprintf("%d MiB before, %d MiB at the most", m.Before>>20, m.Peak>>20)
}

// WatchSocketMemory samples the memory of sockets while run runs. It returns run's error, or that of a sample.
func WatchSocketMemory(run func() error) (SocketMemory, error) {
	before, err := socketBytes()
	if err != nil {
		return SocketMemory{}, err
	}
	m := SocketMemory{Before: before, Peak: before}
	ctx, stop := context.WithCancel(context.Background())
	var sampler sync.WaitGroup
	sampler.Go(func() {
		for err == nil && Pause(ctx, 20*time.Millisecond) == nil {
			var now int64
			now, err = socketBytes()
			m.Peak = max(m.Peak, now)
		}
	})
	failed := run()
	stop()
	sampler.Wait()
	return m, cmp.Or(failed, err)
}

// socketBytes reads the line "TCP: inuse 5 orphan 0 tw 0 alloc 7 mem 3", whose last number counts pages.
func socketBytes() (int64, error) {
	const path = "/proc/net/sockstat"
	text, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(text)) {
		if _, value, found := strings.Cut(line, " mem "); found && strings.HasPrefix(line, "TCP:") {
			pages, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			return pages * int64(os.Getpagesize()), err
		}
	}
	return 0, fmt.Errorf("%s has no memory of TCP", path)
}
