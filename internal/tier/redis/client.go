package redis

import (
	"errors"
	"os"
	"strings"
	"sync"

	redigo "github.com/gomodule/redigo/redis"
)

// client sends commands. After a failure it closes all its connections and looks for the servers again, which is how
// it follows restarts and failovers. Safe for concurrent use.
type client struct {
	finder

	mu      sync.Mutex
	current *session // nil before the first command and after a failure
}

// session is the connections between two failures. The first command finds the servers, and the others wait for it.
type session struct{ servers func() (servers, error) }

// do sends a command whose first argument is a key, and which may be repeated. Each step ends within the dialer's
// timeout, but there may be many.
func (c *client) do(command string, args ...any) (any, error) {
	reply, err := c.attempt(command, args)
	if isFailure(err) && !errors.Is(err, os.ErrDeadlineExceeded) && c.ctx.Err() == nil {
		return c.attempt(command, args) // the server may have closed an idle connection, or have a successor
	}
	return reply, err
}

func (c *client) attempt(command string, args []any) (reply any, err error) {
	s := c.session()
	found, err := s.servers()
	if err == nil {
		conn := found.Get()
		reply, err = conn.Do(command, args...)
		_ = conn.Close() // the pool drops a broken connection
	}
	if isFailure(err) {
		c.end(s)
	}
	return reply, err
}

func (c *client) session() *session {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil {
		c.current = &session{sync.OnceValues(c.find)}
	}
	return c.current
}

// end closes a session's connections, unless that was done before. Commands under way keep theirs until they end.
func (c *client) end(s *session) {
	c.mu.Lock()
	isCurrent := c.current == s
	if isCurrent {
		c.current = nil
	}
	c.mu.Unlock()
	if !isCurrent {
		return
	}
	if found, err := s.servers(); err == nil {
		_ = found.Close() // closing pools cannot fail
	}
}

// isFailure reports whether new connections may cure an error.
func isFailure(err error) bool {
	return err != nil && !hasCode(err, "OOM") && !hasCode(err, "WRONGTYPE")
}

// hasCode reports whether err is a reply of Redis with an error code, which is the reply's first word.
func hasCode(err error, code string) bool {
	reply, ok := errors.AsType[redigo.Error](err)
	return ok && strings.HasPrefix(string(reply), code+" ")
}
