//go:build !linux

package worker

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func selfPath() (string, error) { return os.Executable() }

// processAttributes gives a worker its own process group. If the node dies, the worker ends when
// it next uses a pipe.
func processAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

func ownNice() (int, error) { return unix.Getpriority(unix.PRIO_PROCESS, 0) }

func offerToOOMKiller(int) error { return nil }

func forbidCoreDumps() { _ = unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}) }

// restrict cannot limit another process here.
func restrict(int, int64, time.Duration) error { return nil }

// residentMemory cannot measure another process here. Only the Go runtime's limit in the worker
// then keeps a job near its reservation.
func residentMemory(int) (bytes int64, ok bool) { return 0, false }
