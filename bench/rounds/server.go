package rounds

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
)

// Server is a measured program in a process of its own, which calls Serve.
type Server struct {
	URL   string
	Lines []string // that the program has printed after its address

	client  *http.Client
	command *exec.Cmd
}

// Start runs a program with args and -serve, and waits until it has printed its address and the given number
// of further lines. The caller stops it with Stop.
func Start(ctx context.Context, program, dir string, args []string, lines int, client *http.Client) (*Server, error) {
	s := &Server{client: client, command: exec.CommandContext(ctx, program, append(slices.Clone(args), "-serve", dir)...)}
	s.command.Stderr = os.Stderr
	out, err := s.command.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := s.command.Start(); err != nil {
		return nil, err
	}
	for printed := bufio.NewScanner(out); ; {
		if s.URL != "" && len(s.Lines) == lines {
			return s, nil
		}
		switch {
		case !printed.Scan():
			return nil, errors.Join(fmt.Errorf("%s does not serve: %w", program, printed.Err()), s.command.Wait())
		case s.URL == "":
			s.URL = "http://" + printed.Text()
		default:
			s.Lines = append(s.Lines, printed.Text())
		}
	}
}

// Stop sends SIGTERM to the process and waits for its end.
func (s *Server) Stop() error {
	if err := s.command.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	return s.command.Wait()
}

// Used returns the server's CPU time so far, in seconds.
func (s *Server) Used(ctx context.Context) (float64, error) {
	answer, err := s.Ask(ctx, http.MethodGet, usagePath, nil)
	if err != nil || answer.StatusCode != http.StatusOK {
		return 0, errors.Join(fmt.Errorf("usage: %v", answer), err)
	}
	var used int64
	if _, err := fmt.Sscan(strings.TrimSpace(string(answer.Body)), &used); err != nil {
		return 0, fmt.Errorf("usage %q: %w", answer.Body, err)
	}
	return float64(used) / 1e6, nil
}

// maxBody is the longest body that Ask reads.
const maxBody = 1 << 20

// Reply is an answer with its whole body.
type Reply struct {
	StatusCode int
	Header     http.Header
	Body       []byte
}

// Ask sends one request and reads its answer.
func (s *Server) Ask(ctx context.Context, method, path string, header http.Header) (*Reply, error) {
	q, err := http.NewRequestWithContext(ctx, method, s.URL+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	if header != nil {
		q.Header = header
	}
	q.Close = isControl(path) // net/http would keep the connection, and answer later hits instead of the Front
	answer, err := s.client.Do(q)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(io.LimitReader(answer.Body, maxBody))
	return &Reply{StatusCode: answer.StatusCode, Header: answer.Header, Body: body}, err
}

// Hit reads an object and returns an error if it is not a hit from memory with this size.
func (s *Server) Hit(ctx context.Context, path string, header http.Header, size int64) error {
	answer, err := s.Ask(ctx, http.MethodGet, path, header)
	if err != nil {
		return err
	}
	status := answer.Header.Get("Cache-Status")
	if answer.StatusCode != http.StatusOK || int64(len(answer.Body)) != size || !strings.Contains(status, "; hit") || !strings.Contains(status, "detail=hot") {
		return fmt.Errorf("%s: %d, %d bytes, %q: not a hit from memory", path, answer.StatusCode, len(answer.Body), status)
	}
	return nil
}
