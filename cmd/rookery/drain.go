package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"rookery/admin"
)

type drainCmd struct {
	nodeFlags
	Wait time.Duration `help:"How long to wait until the node has stopped; ${default} if not given. With 0, do not wait." default:"1m" placeholder:"TIME"`
}

// Help returns the last part of the --help text.
func (drainCmd) Help() string {
	return "As after SIGTERM, the node leaves the ring and reports that it is not ready. " +
		"It serves for another server.drain, so that\n" +
		"load balancers notice, finishes the requests in progress, and exits with 0.\n\n" +
		"Example:\n\n\trookery drain --admin http://rook-2:9080\n"
}

// Validate refuses a negative wait, as a usage error.
func (c *drainCmd) Validate() error {
	if c.Wait < 0 {
		return errors.New("--wait must not be negative")
	}
	return nil
}

// Run drains the node and waits until its admin listener no longer answers.
func (c *drainCmd) Run(ctx context.Context, p *process) error {
	node := c.client()
	defer node.close()
	expired := time.After(c.Wait)
	var answer admin.Draining
	if err := node.post(ctx, "/admin/drain", nil, &answer, http.StatusAccepted); err != nil {
		return err
	}
	if err := c.print(p.stdout, "draining", answer); err != nil || c.Wait == 0 {
		return err
	}
	for {
		var ready admin.Ready
		err := node.get(ctx, "/ready", &ready, http.StatusServiceUnavailable)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if late, ok := errors.AsType[net.Error](err); errors.Is(err, errNoAnswer) && !(ok && late.Timeout()) {
			return c.print(p.stdout, "ended", nil)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-expired:
			return fmt.Errorf("%s has not ended after %v and is still draining", node.base, c.Wait)
		case <-time.After(pollInterval):
		}
	}
}

// print prints word, or with --json the answer if there is one.
func (c *drainCmd) print(w io.Writer, word string, answer any) error {
	if !c.JSON {
		_, err := fmt.Fprintln(w, word)
		return err
	}
	if answer == nil {
		return nil
	}
	return printJSON(w, answer)
}
