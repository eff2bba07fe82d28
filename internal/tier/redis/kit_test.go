package redis

import (
	"bytes"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	redigo "github.com/gomodule/redigo/redis"

	"rookery/internal/object"
)

// server answers GETRANGE and SET, and other commands as it is told. internal/e2e/redis has the real programs.
type server struct {
	address string

	mu       sync.Mutex
	values   map[string]string
	replies  map[string]string // by command, as they are sent; "" for none at all
	commands map[string]int
	conns    []net.Conn
	longest  int // of the values that were sent
}

func startServer(t *testing.T) *server {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &server{address: ln.Addr().String(), values: map[string]string{}, replies: map[string]string{}, commands: map[string]int{}}
	t.Cleanup(func() { ln.Close(); s.hangUp() })
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			s.with(func() { s.conns = append(s.conns, conn) })
			go s.serve(conn)
		}
	}()
	return s
}

func (s *server) with(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *server) serve(conn net.Conn) {
	for requests := redigo.NewConn(conn, 0, 0); ; {
		words, err := redigo.Strings(requests.Receive())
		if err != nil {
			return
		}
		_, _ = conn.Write([]byte(s.answer(words))) // the next read fails too
	}
}

func (s *server) answer(words []string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commands[words[0]]++
	if reply, ok := s.replies[words[0]]; ok {
		return reply
	}
	switch words[0] {
	case "SET":
		s.values[words[1]] = words[2]
		return "+OK\r\n"
	case "GETRANGE":
		value := s.values[words[1]]
		last, _ := strconv.Atoi(words[3])
		value = value[:min(len(value), last+1)]
		s.longest = max(s.longest, len(value))
		return bulk(value)
	}
	return "-ERR unknown command\r\n"
}

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

func array(elements ...string) string {
	return fmt.Sprintf("*%d\r\n%s", len(elements), strings.Join(elements, ""))
}

func (s *server) reply(command, reply string) { s.with(func() { s.replies[command] = reply }) }

func (s *server) recover(command string) { s.with(func() { delete(s.replies, command) }) }

func (s *server) count(command string) (n int) {
	s.with(func() { n = s.commands[command] })
	return n
}

func (s *server) value(name string) (value string) {
	s.with(func() { value = s.values[name] })
	return value
}

func (s *server) set(name, value string) { s.with(func() { s.values[name] = value }) }

func (s *server) hangUp() {
	s.with(func() {
		for _, conn := range s.conns {
			conn.Close()
		}
	})
}

// names makes a sentinel name a master.
func (s *server) names(master *server) {
	host, port, _ := net.SplitHostPort(master.address)
	s.reply("SENTINEL", array(bulk(host), bulk(port)))
}

// slots returns a reply to CLUSTER SLOTS with one shard. Its nodes have no host, as if they had met no other node.
func slots(nodes ...*server) string {
	shard := []string{":0\r\n", ":16383\r\n"}
	for _, n := range nodes {
		_, port, _ := net.SplitHostPort(n.address)
		shard = append(shard, array(bulk(""), ":"+port+"\r\n"))
	}
	return array(array(shard...))
}

// fixture is a tier with a clock that only the test moves.
type fixture struct {
	*Tier
	t       *testing.T
	elapsed atomic.Int64
}

const secret = "0123456789abcdef0123456789abcdef"

var (
	key, otherKey = object.Key{Bucket: "bucket", Name: "name", OriginID: 1}, object.Key{Bucket: "bucket", Name: "other", OriginID: 1}
	record        = []byte("the record of an object")
)

func open(t *testing.T, s Server, changes ...func(*Options)) *fixture {
	t.Helper()
	f := &fixture{t: t}
	o := Options{
		Server: s, Secret: secret, Prefix: "p:", TTL: time.Hour, MaxSize: 100, RecordOverhead: 10, Timeout: time.Minute,
		Metrics: metrics.NewSet(), Now: func() time.Time { return time.Unix(1, f.elapsed.Load()) },
	}
	for _, change := range changes {
		change(&o)
	}
	var err error
	if f.Tier, err = Open(o); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(f.Close)
	return f
}

func (f *fixture) put(key object.Key, record []byte) {
	f.t.Helper()
	if err := f.Put(f.t.Context(), key, record); err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) expect(key object.Key, want []byte) {
	f.t.Helper()
	if got, err := f.Get(f.t.Context(), key); err != nil || !bytes.Equal(got, want) {
		f.t.Fatalf("%s: got %q, %v; want %q", key, got, err, want)
	}
}

func (f *fixture) getError() error {
	_, err := f.Get(f.t.Context(), key)
	return err
}
