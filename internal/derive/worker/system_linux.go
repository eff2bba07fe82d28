package worker

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// selfPath returns a path of the running binary. It stays valid when an upgrade replaces the file.
func selfPath() (string, error) { return "/proc/self/exe", nil }

// processAttributes gives a worker its own process group, and has the kernel kill it when the
// thread that started it ends.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}

// ownNice returns the nice value of the node. The system call returns 20 minus that value.
func ownNice() (int, error) {
	priority, err := unix.Getpriority(unix.PRIO_PROCESS, 0)
	return 20 - priority, err
}

// offerToOOMKiller makes a process the kernel's first choice when memory runs out.
func offerToOOMKiller(pid int) error {
	return os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("1000"), 0)
}

// forbidCoreDumps keeps the objects that a worker has read off the disk. It is best effort, and
// uses two means because a sandbox may refuse one.
func forbidCoreDumps() {
	if unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}) != nil {
		_ = unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0)
	}
}

// restrict lowers the limits of a running process for good.
func restrict(pid int, addressSpace int64, cpu time.Duration) error {
	for resource, limit := range map[int]uint64{
		unix.RLIMIT_AS: uint64(addressSpace), unix.RLIMIT_CPU: uint64(cpu/time.Second) + 1,
		unix.RLIMIT_FSIZE: 0, unix.RLIMIT_NOFILE: 32, unix.RLIMIT_CORE: 0,
	} {
		var inherited unix.Rlimit
		err := unix.Prlimit(pid, resource, nil, &inherited)
		if limit = min(limit, inherited.Max); err == nil {
			err = unix.Prlimit(pid, resource, &unix.Rlimit{Cur: limit, Max: limit}, nil)
		}
		if err != nil && !errors.Is(err, unix.ESRCH) { // it may have ended already
			return err
		}
	}
	return nil
}

// residentMemory returns the resident bytes of a process that no file backs. The pages of the
// binary do not count: the node shares them, and the kernel can drop them.
func residentMemory(pid int) (bytes int64, ok bool) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0, false
	}
	var size, resident, shared int64
	if _, err := fmt.Sscan(string(text), &size, &resident, &shared); err != nil {
		return 0, false
	}
	return (resident - shared) * int64(os.Getpagesize()) / instrumentation, true
}
