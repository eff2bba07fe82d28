package identity

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"

	"rookery/bench/rounds"
)

// process is the measured node in a process of its own, which calls serveGateway.
type process struct {
	URL   string
	lines []string // that the program has printed after its address

	client  *http.Client
	command *exec.Cmd
}

// startProcess runs a program with args and -serve, and waits until it has printed its address and the given number
// of further lines. The caller stops it with stop.
func startProcess(
	ctx context.Context, program, dir string, args []string, lines int, client *http.Client,
) (*process, error) {
	args = append(slices.Clone(args), "-serve", dir)
	s := &process{client: client, command: exec.CommandContext(ctx, program, args...)}
	s.command.Stderr = os.Stderr
	out, err := s.command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := s.command.Start(); err != nil {
		return nil, err
	}
	for printed := bufio.NewScanner(out); ; {
		if s.URL != "" && len(s.lines) == lines {
			return s, nil
		}
		switch {
		case !printed.Scan():
			return nil, errors.Join(fmt.Errorf("%s does not serve: %w", program, printed.Err()), s.command.Wait())
		case s.URL == "":
			s.URL = "http://" + printed.Text()
		default:
			s.lines = append(s.lines, printed.Text())
		}
	}
}

// stop sends SIGTERM to the process and waits for its end.
func (s *process) stop() error {
	if err := s.command.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	return s.command.Wait()
}

// cpuTime returns a Way whose cost is the process's CPU time in seconds.
func (s *process) cpuTime(round func(ctx context.Context) error) rounds.Way {
	return func(ctx context.Context) (float64, error) {
		before, err := s.used(ctx)
		if err != nil {
			return 0, err
		}
		if err := round(ctx); err != nil {
			return 0, err
		}
		after, err := s.used(ctx)
		return after - before, err
	}
}

// used returns the server's CPU time so far, in seconds.
func (s *process) used(ctx context.Context) (float64, error) {
	response, err := s.send(ctx, usagePath, nil)
	if err != nil || response.StatusCode != http.StatusOK {
		return 0, errors.Join(fmt.Errorf("usage: %v", response), err)
	}
	var used int64
	if _, err := fmt.Sscan(strings.TrimSpace(string(response.Body)), &used); err != nil {
		return 0, fmt.Errorf("usage %q: %w", response.Body, err)
	}
	return float64(used) / 1e6, nil
}

// maxBody is the longest body that send reads.
const maxBody = 1 << 20

// reply is an answer with its whole body.
type reply struct {
	StatusCode int
	Header     http.Header
	Body       []byte
}

// send sends one GET and reads its response.
func (s *process) send(ctx context.Context, path string, header http.Header) (*reply, error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, s.URL+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	if header != nil {
		q.Header = header
	}
	q.Close = isControl(path) // net/http would keep the connection, and answer later hits instead of the Front
	response, err := s.client.Do(q)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxBody))
	return &reply{StatusCode: response.StatusCode, Header: response.Header, Body: body}, err
}

// hit reads an object and returns an error if it is not a hit from memory with this size.
func (s *process) hit(ctx context.Context, path string, header http.Header, size int64) error {
	response, err := s.send(ctx, path, header)
	if err != nil {
		return err
	}
	status := response.Header.Get("Cache-Status")
	hot := strings.Contains(status, "; hit") && strings.Contains(status, "detail=hot")
	if response.StatusCode != http.StatusOK || int64(len(response.Body)) != size || !hot {
		return fmt.Errorf("%s: %d, %d bytes, %q: not a hit from memory",
			path, response.StatusCode, len(response.Body), status)
	}
	return nil
}
