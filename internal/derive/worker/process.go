package worker

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// niceness is added to the node's nice value. Where both want a core, a worker gets a tenth of it.
// At the lowest priority a busy node would let its jobs time out.
const niceness = 10

// process is a running worker. It belongs to one job, or to the pool's list of idle workers.
type process struct {
	program  string
	engine   Engine
	cmd      *exec.Cmd
	requests *os.File
	replies  *os.File
	printed  printout
	exited   chan struct{} // closed when the process has been reaped

	warmups  map[string]int64 // the memory of each Warmup that it has
	resident int64            // while it is idle: its share of the budget
	expiry   *time.Timer      // while it is idle
	hasEnded bool             // guarded by the pool's mutex
}

// Find returns the path of a Job's Program, or the reason why a Pool cannot start it.
func Find(program string) (string, error) {
	if program == Self {
		if !hasMain.Load() {
			return "", errors.New("this binary does not call worker.Main")
		}
		return selfPath()
	}
	if self, err := os.Executable(); err == nil && filepath.Base(program) == program {
		if path, err := exec.LookPath(filepath.Join(filepath.Dir(self), program)); err == nil {
			return path, nil
		}
	}
	path, err := exec.LookPath(program)
	if err != nil {
		return "", err
	}
	return filepath.Abs(path)
}

// startProcess starts a worker, and does not wait for its hello. A goroutine of reapers waits for
// its end, and then calls ended.
func startProcess(program string, args []string, reapers *sync.WaitGroup, ended func(*process)) (*process, error) {
	path, err := Find(program)
	if err != nil {
		return nil, err
	}
	stdin, requests, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer stdin.Close()
	replies, stdout, err := os.Pipe()
	if err != nil {
		requests.Close()
		return nil, err
	}
	defer stdout.Close()
	w := &process{
		program: program, requests: requests, replies: replies,
		exited: make(chan struct{}), warmups: map[string]int64{},
	}
	w.cmd = &exec.Cmd{
		Path: path, Args: append([]string{w.name()}, args...), Env: environment(), Dir: "/",
		Stdin: stdin, Stdout: stdout, Stderr: &w.printed, SysProcAttr: processAttributes(), WaitDelay: time.Second,
	}
	started := make(chan error)
	reapers.Go(func() {
		runtime.LockOSThread() // Linux kills the worker when this thread ends
		defer runtime.UnlockOSThread()
		err := w.cmd.Start()
		if started <- err; err == nil {
			_ = w.cmd.Wait() // ProcessState has the result
			ended(w)
			close(w.exited)
		}
	})
	if err := <-started; err != nil {
		w.closePipes()
		return nil, err
	}
	return w, nil
}

// name returns the program's name for the log and the list of processes.
func (w *process) name() string {
	if w.program == Self {
		return "rookery"
	}
	return w.program
}

// demote lowers the priority of all threads of the worker, and offers it to the OOM killer.
func (w *process) demote() error {
	pid := w.cmd.Process.Pid
	nice, err := ownNice()
	if err == nil {
		// On Linux each thread has its own priority, and only a process group names them all.
		err = unix.Setpriority(unix.PRIO_PGRP, pid, min(nice+niceness, 19))
	}
	if err != nil {
		err = fmt.Errorf("set the priority: %w", err)
	}
	return errors.Join(err, offerToOOMKiller(pid))
}

// kill ends the worker and interrupts all I/O on its pipes. It may be called more than once.
func (w *process) kill() {
	_ = w.cmd.Process.Kill() // it fails if the process has ended already
	w.closePipes()
}

func (w *process) closePipes() {
	w.requests.Close()
	w.replies.Close()
}

// has reports whether a worker has a Warmup. w may be nil.
func (w *process) has(warmup Warmup) bool {
	if w == nil {
		return false
	}
	_, ok := w.warmups[warmup.Name]
	return ok
}

// footprint returns the memory that a worker needs between jobs, once it has the given Warmup too.
// w is nil for a worker that has yet to start.
func (w *process) footprint(next Warmup) int64 {
	total := processBytes + next.Memory
	if w != nil {
		for name, memory := range w.warmups {
			if name != next.Name {
				total += memory
			}
		}
	}
	return total
}

// printout keeps the first bytes that a worker has printed since its job began. The reason for a
// crash is at the beginning.
type printout struct {
	mu   sync.Mutex
	text []byte
}

func (p *printout) Write(b []byte) (int, error) {
	const limit = 2 << 10
	p.mu.Lock()
	defer p.mu.Unlock()
	p.text = append(p.text, b[:min(len(b), limit-len(p.text))]...)
	return len(b), nil
}

// drain returns the text and forgets it.
func (p *printout) drain() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	text := string(p.text)
	p.text = p.text[:0]
	return text
}
