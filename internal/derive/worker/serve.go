package worker

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"rookery/internal/object"
)

// command is the only argument with which a Pool starts a program.
const command = "worker"

// hasMain records that this binary calls Main. A Pool starts the binary only then: a test binary
// without that call would run its tests again, in each worker.
var hasMain atomic.Bool

// Main makes a program usable as a worker. Call it first in main, or in TestMain. If a Pool has
// started the process, Main serves jobs and exits. Otherwise it returns at once.
//
// start is called only in a worker. It prepares the engine and returns its handlers by kind.
func Main(start func() (Engine, map[string]Handler, error)) {
	hasMain.Store(true)
	if len(os.Args) != 2 || os.Args[1] != command {
		return
	}
	if err := serveProcess(start); err != nil {
		fmt.Fprintln(os.Stderr, "worker:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

func serveProcess(start func() (Engine, map[string]Handler, error)) error {
	runtime.GOMAXPROCS(1)
	// A service manager signals all processes at once, but the node still needs its workers while it drains.
	signal.Ignore(syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP)
	forbidCoreDumps()
	// Libraries may print to the standard output, so the protocol moves to another descriptor.
	out, err := unix.Dup(unix.Stdout)
	if err == nil {
		err = unix.Dup2(unix.Stderr, unix.Stdout)
	}
	if err != nil {
		return fmt.Errorf("redirect the standard output: %w", err)
	}
	engine, handlers, err := start()
	if err != nil {
		return err
	}
	return Serve(os.Stdin, os.NewFile(uintptr(out), "replies"), engine, handlers)
}

// Serve sends the hello, and then does one job after another until in ends. It sets the memory
// limit of the Go runtime, so it needs a process of its own.
func Serve(in io.Reader, out io.Writer, engine Engine, handlers map[string]Handler) error {
	if err := writeHello(out, engine); err != nil {
		return fmt.Errorf("send the hello: %w", err)
	}
	for {
		q, err := readRequest(in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read a job: %w", err)
		}
		if err := serveJob(in, out, &q, handlers[q.kind]); err != nil && !errors.Is(err, errAbandoned) {
			return fmt.Errorf("job of kind %q: %w", q.kind, err)
		}
		runtime.GC() // the next job's reservation has no room for this job's garbage
	}
}

func serveJob(in io.Reader, out io.Writer, q *request, handle Handler) error {
	debug.SetMemoryLimit(q.memory - q.memory/8) // the rest is for memory that the runtime does not manage
	inputs, err := readInputs(in, q.sizes)
	if err != nil {
		return err
	}
	p := reply{refusal: errUnknownKind}
	if handle != nil {
		p.output, p.refusal = handle(q.params, inputs)
	}
	if _, ok := errors.AsType[*object.DeriveError](p.refusal); !ok && p.refusal != nil &&
		!errors.Is(p.refusal, object.ErrCannotDerive) {
		p.refusal = Refuse(http.StatusInternalServerError, CodeFailed, "%v", p.refusal)
	}
	if runtimeMemory() > q.keep {
		debug.FreeOSMemory() // before the reply, after which the node measures the process
	}
	return p.write(out)
}

// runtimeMemory returns the bytes that the Go runtime has mapped and not returned to the system.
func runtimeMemory() int64 {
	s := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64() - s[1].Value.Uint64())
}
