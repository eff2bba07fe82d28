package main

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/s3test"
)

// uselessPipe returns a pipe that is closed, or else full and never read.
func uselessPipe(t *testing.T, isClosed bool) *os.File {
	t.Helper()
	r, w, err := os.Pipe()
	testkit.Must(t, err)
	t.Cleanup(func() { r.Close(); w.Close() })
	if isClosed {
		testkit.Must(t, r.Close())
		return w
	}
	fill(t, w)
	return w
}

// fill writes until a pipe or a socket is full.
func fill(t *testing.T, to syscall.Conn) {
	t.Helper()
	raw, err := to.SyscallConn()
	testkit.Must(t, err)
	testkit.Must(t, raw.Control(func(fd uintptr) {
		for err == nil {
			_, err = syscall.Write(int(fd), make([]byte, 4096))
		}
	}))
	if !errors.Is(err, syscall.EAGAIN) {
		t.Fatal(err)
	}
}

// fullSocket returns the path of a datagram socket that takes no more from any sender.
func fullSocket(t *testing.T) string {
	t.Helper()
	address := &net.UnixAddr{Name: filepath.Join(t.TempDir(), "s"), Net: "unixgram"}
	l, err := net.ListenUnixgram("unixgram", address)
	testkit.Must(t, err)
	t.Cleanup(func() { l.Close() })
	for range 100 { // each sender has a buffer of its own, besides the length of the queue
		c, err := net.DialUnix("unixgram", nil, address)
		testkit.Must(t, err)
		t.Cleanup(func() { c.Close() })
		fill(t, c)
	}
	return address.Name
}

// beginWithOutput is begin with a file as stdout and stderr.
func beginWithOutput(t *testing.T, out *os.File, env []string, args ...string) *child {
	t.Helper()
	cmd := rookeryCommand(args...)
	cmd.Env = append(cmd.Env, env...)
	cmd.Stdout, cmd.Stderr = out, out
	return &child{Child: nodes.Background(t, cmd), t: t, stderr: new(text)}
}

const withSideChannels = `
node: {name: rook-0, data_dir: %q}
server: {address: 127.0.0.1, port: %d, drain: 0s, body_drain: 1s}
admin: {port: %d, token: t}
audit_log: {enabled: true, outputs: [stderr]}
cache: {ttl: 1h}
observability: {tracing: {enabled: true, endpoint: "http://%s", sampling_ratio: 1}}
buckets:
  - {name: a, s3: {bucket: b, endpoint: %q, anonymous: true}, auth: {enabled: false}, audit: reads, video: {enabled: true}}
`

// The log, the audit log, traces, systemd's socket and ffmpeg are all broken.
func TestSideChannelsNeitherEndNorHoldUpANode(t *testing.T) {
	for name, isClosed := range map[string]bool{"closed": true, "stalled": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s3, dir, ports := s3test.Start(t), t.TempDir(), freePorts(t, 2)
			s3.Put(pattern.Object{Bucket: "b", Key: "k", Version: "1", Size: 10}, s3test.Meta{})
			collector, err := net.Listen("tcp", "127.0.0.1:0") // it accepts nothing
			testkit.Must(t, err)
			defer collector.Close()
			testkit.Must(t, os.WriteFile(dir+"/ffmpeg", []byte("#!/bin/sh\nexec sleep 600\n"), 0o700))
			env := []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "NOTIFY_SOCKET=" + fullSocket(t)}
			s := &served{url: fmt.Sprintf("http://127.0.0.1:%d", ports[0])}
			s.text = fmt.Sprintf(withSideChannels, dir+"/data", ports[0], ports[1], collector.Addr(), s3.URL)
			s.file = writeConfig(t, s.text)
			s.child = beginWithOutput(t, uselessPipe(t, isClosed), env, "serve", "--config", s.file)
			testkit.Until(t, "a read", func() bool { status, _ := s.get(t, "/a/k"); return status == 200 })
			testkit.Until(t, "ready", func() bool { status, _ := s.get(t, "/ready"); return status == 200 })
			s.rewrite(t, "name: a,", "name: c,")
			s.signal(syscall.SIGHUP)
			testkit.Until(t, "the reload", func() bool { status, _ := s.get(t, "/c/k"); return status == 200 })
			http.DefaultClient.CloseIdleConnections()
			s.signal(syscall.SIGTERM)
			s.exits(exitDone)
		})
	}
}

func TestAFailedStartExitsAlthoughStderrHasStalled(t *testing.T) {
	beginWithOutput(t, uselessPipe(t, false), nil, "serve", "--config", t.TempDir()+"/absent.yaml").exits(exitFailed)
}

func TestOtherCommandsEndInAClosedPipe(t *testing.T) {
	for _, args := range []string{"version", "--version", "serve --help", "config schema"} {
		c := beginWithOutput(t, uselessPipe(t, true), nil, strings.Fields(args)...)
		c.exits(-1)
		if got := c.Cmd.ProcessState.Sys().(syscall.WaitStatus).Signal(); got != syscall.SIGPIPE {
			t.Errorf("%s: %v", args, got)
		}
	}
}

// A reload hangs in a file that the configuration names. The node ends anyway, and starts again with its disk.
func TestANodeEndsAlthoughAStepOfItsShutdownHangs(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "b", Key: "k", Version: "1", Size: 10}, s3test.Meta{})
	s := serving(t, fmt.Sprintf(oneBucket, false, s3.URL))
	s.rewrite(t, "drain: 0s", "drain: 0s, body_drain: 0s")
	s.signal(syscall.SIGHUP)
	testkit.Until(t, "the reload", func() bool { return strings.Contains(s.stderr.String(), "configuration in use") })
	_, want := s.get(t, "/a/k")

	pipe := filepath.Join(t.TempDir(), "ca.pem")
	testkit.Must(t, syscall.Mkfifo(pipe, 0o600))
	s.rewrite(t, "anonymous: true", "anonymous: true, ca_file: "+pipe)
	s.signal(syscall.SIGHUP)
	testkit.Until(t, "the node reads the pipe", func() bool {
		w, err := os.OpenFile(pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0)
		if err == nil {
			t.Cleanup(func() { w.Close() })
		}
		return err == nil
	})
	s.signal(syscall.SIGTERM)
	s.exits(exitFailed)
	log := s.stderr.String()
	if !strings.Contains(log, "close reloads: it has not ended") || !strings.Contains(log, "store: it was left open") {
		t.Errorf("the log is %s", log)
	}

	s.rewrite(t, ", ca_file: "+pipe, "")
	s.child = begin(t, "serve", "--config", s.file)
	testkit.Until(t, "the object", func() bool { _, got := s.get(t, "/a/k"); return got == want })
}
