package nodes

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"rookery/internal/testkit/web"
)

func (n *Process) start() error {
	o := n.options
	if !o.Logs {
		n.log = filepath.Join(o.Dir, n.Name+".log")
	}
	args := []string{n.program, "serve", "--config", n.ConfigFile()}
	if namespace := o.host(n.index).Namespace; namespace != "" {
		args = append([]string{"nsenter", "--net=" + namespace}, args...) // nsenter execs the program without forking
	}
	return n.Exec(exec.Command(args[0], args[1:]...))
}

// Exec starts a command as the node's process, and does not wait until it is ready. The previous process, if any, must
// have ended. The output is appended to the node's log.
func (n *Process) Exec(cmd *exec.Cmd) error {
	child, err := Launch(cmd, n.log)
	if err != nil {
		return err
	}
	n.Child = child
	return nil
}

// awaitReady polls the node until it is ready.
func (n *Process) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for {
		if web.Try(ctx, oneShot.Do, http.MethodGet, "http://"+n.Admin+"/ready").Status == http.StatusOK {
			return nil
		}
		select {
		case <-again.C:
		case <-n.Ended:
			return fmt.Errorf("ended before it was ready: %w\n%s", n.result, endOf(n.log))
		case <-ctx.Done():
			return fmt.Errorf("not ready: %w", ctx.Err())
		}
	}
}

// Stop sends SIGTERM to every node, and kills those that do not end in time. Nodes that have ended already may
// be among them.
func Stop(nodes []*Process) error {
	var errs []error
	for _, n := range nodes {
		_ = n.Signal(syscall.SIGTERM) // fails if the process has ended already
	}
	late := time.NewTimer(endWithin)
	defer late.Stop()
	for _, n := range nodes {
		var err error
		select {
		case <-n.Ended:
			err = n.result
		case <-late.C:
			late.Reset(0) // the other nodes have had the same time
			err = errors.Join(errors.New("did not end in time"), n.Kill())
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", n.Name, err))
		}
	}
	return errors.Join(errs...)
}

// stopOrKill is Stop for a whole cluster. If a node was killed, it kills the others too, because they would take long
// to hand their work over to it. It still reports the nodes that have failed by themselves.
func stopOrKill(nodes []*Process) error {
	wasKilled := func(n *Process) bool { return n.killed.Load() }
	if slices.ContainsFunc(nodes, wasKilled) {
		for _, n := range nodes {
			_ = n.Kill() // fails if the process has ended already
		}
	}
	return Stop(slices.DeleteFunc(slices.Clone(nodes), wasKilled))
}

// Restart starts a node again that was stopped or killed, with the same data, and waits until it is ready.
func (n *Process) Restart(ctx context.Context) error {
	if err := n.start(); err != nil {
		return err
	}
	return n.awaitReady(ctx)
}

// LogFile returns the path of the node's log.
func (n *Process) LogFile() string { return n.log }
