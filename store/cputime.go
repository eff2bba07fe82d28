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
	// After a long system call, the goroutine also waits in Go's run queue, which threadTime does not include. To
	// estimate that wait, yield the processor and measure how long the goroutine waits to run again. Count the result
	// twice, because the goroutine has now waited twice: after the system call, and after the yield.
	runtime.Gosched()
	return inKernel + 2*time.Since(ended)
}

// threadTime returns how long the calling thread has run or has waited to run. It is 0 except on Linux.
func threadTime() time.Duration {
	var ran, waited time.Duration
	if text, err := os.ReadFile("/proc/thread-self/schedstat"); err == nil {
		_, _ = fmt.Sscan(string(text), &ran, &waited) // if a number is missing, its variable stays 0
	}
	return ran + waited
}
