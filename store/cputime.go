package store

import (
	"fmt"
	"os"
	"runtime"
	"time"
)

// timeOffDisk calls write, and estimates how much of its duration was spent running on a processor or waiting for one.
// The measurement costs about 30 µs.
func timeOffDisk(write func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := threadTime()
	write()
	inKernel, ended := threadTime()-before, time.Now()
	// After a long system call, the goroutine also waits in Go's run queue, which threadTime does not include. Yield to
	// measure one such wait, and count it twice: once for the wait after the system call, and once for the wait after
	// the yield.
	runtime.Gosched()
	return inKernel + 2*time.Since(ended)
}

// threadTime returns how long the calling thread has run or has waited to run. It is 0 except on Linux.
func threadTime() time.Duration {
	var ran, waited time.Duration
	if text, err := os.ReadFile("/proc/thread-self/schedstat"); err == nil {
		_, _ = fmt.Sscan(string(text), &ran, &waited) // a number that is missing stays 0
	}
	return ran + waited
}
