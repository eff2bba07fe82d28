package redis

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	redigo "github.com/gomodule/redigo/redis"

	"rookery/internal/testkit"
	"rookery/internal/testkit/ports"
)

// patience is how long a test waits for something that must happen.
const patience = 2 * time.Minute

// withEachProgram runs a test with each server program that make test-redis names.
func withEachProgram(t *testing.T, test func(t *testing.T, program string)) {
	t.Helper()
	programs := filepath.SplitList(os.Getenv("ROOKERY_REDIS_SERVERS"))
	if len(programs) == 0 {
		t.Skip("ROOKERY_REDIS_SERVERS is not set: make test-redis does that")
	}
	t.Parallel()
	for _, program := range programs {
		t.Run(filepath.Base(program), func(t *testing.T) {
			t.Parallel()
			test(t, program)
		})
	}
}

// patiently waits for other processes.
var patiently = testkit.Wait{Patience: patience, Every: 50 * time.Millisecond}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	testkit.Must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// server is a process of Redis or Valkey on loopback, with or without data.
type server struct {
	t       *testing.T
	port    int
	address string
	words   []string
	command *exec.Cmd
}

// startServer starts a server with more lines in its configuration. It ends with the test.
func startServer(t *testing.T, program string, lines ...string) *server {
	t.Helper()
	dir, port := t.TempDir(), ports.Port(t)
	text := fmt.Sprintf("bind 127.0.0.1\nport %d\ndir %s\nlogfile log\n%s\n", port, dir, strings.Join(lines, "\n"))
	s := &server{t: t, port: port, address: fmt.Sprint("127.0.0.1:", port)}
	s.words = []string{program, writeFile(t, filepath.Join(dir, "conf"), text), "--save", "", "--repl-diskless-sync-delay", "0"}
	if strings.Contains(text, "sentinel monitor") {
		s.words = append(s.words[:2], "--sentinel")
	}
	t.Cleanup(func() {
		s.kill()
		if text, _ := os.ReadFile(filepath.Join(dir, "log")); t.Failed() {
			t.Logf("%s:\n%s", s.address, text[max(0, len(text)-800):])
		}
	})
	s.start()
	return s
}

// start starts the process, with what SAVE has written last.
func (s *server) start() {
	s.t.Helper()
	s.command = exec.Command(s.words[0], s.words[1:]...)
	s.command.Stderr = s.t.Output()
	testkit.Must(s.t, s.command.Start())
	patiently.Until(s.t, "the server answers", func() bool { _, err := s.try("PING"); return err == nil })
}

func (s *server) kill() {
	if s.command.Process != nil {
		_ = s.command.Process.Kill() // it may have ended
		_ = s.command.Wait()
	}
}

func (s *server) signal(signal syscall.Signal) {
	s.t.Helper()
	testkit.Must(s.t, s.command.Process.Signal(signal))
}

func (s *server) try(command string, args ...any) (any, error) {
	conn, err := redigo.Dial("tcp", s.address, redigo.DialReadTimeout(patience))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.Do(command, args...)
}

func (s *server) do(command string, args ...any) any {
	s.t.Helper()
	reply, err := s.try(command, args...)
	if err != nil {
		s.t.Fatalf("%s: %v", command, err)
	}
	return reply
}

// says reports whether the reply to a command contains a text. It repeats the command, because a failover closes the
// clients' connections.
func (s *server) says(text, command string, args ...any) bool {
	s.t.Helper()
	var reply any
	patiently.Until(s.t, command+" succeeds", func() bool {
		var err error
		reply, err = s.try(command, args...)
		return err == nil
	})
	return strings.Contains(fmt.Sprintf("%s", reply), text)
}

// values returns all values by their names.
func (s *server) values() map[string]string {
	s.t.Helper()
	all := map[string]string{}
	names, _ := redigo.Strings(s.do("KEYS", "*"), nil)
	for _, name := range names {
		all[name], _ = redigo.String(s.do("GET", name), nil)
	}
	return all
}

// awaitRecords waits until some servers together have a number of records.
func awaitRecords(t *testing.T, want int, servers ...*server) {
	t.Helper()
	patiently.Until(t, fmt.Sprintf("Redis has %d records", want), func() bool {
		sum := 0
		for _, s := range servers {
			n, _ := redigo.Int(s.do("DBSIZE"), nil)
			sum += n
		}
		return sum == want
	})
}

// quick lets a cluster notice a failure soon, and promote a replica however long ago it has lost its master.
var quick = []string{"cluster-enabled yes", "cluster-node-timeout 2000", "cluster-replica-validity-factor 0", user}

// startCluster starts a Redis Cluster of three masters with a replica each.
func startCluster(t *testing.T, program string) (masters, replicas []*server) {
	t.Helper()
	bus := ports.Port(t)
	all := []*server{startServer(t, program, append(slices.Clone(quick), fmt.Sprint("cluster-port ", bus))...)}
	for range 5 {
		all = append(all, startServer(t, program, append(slices.Clone(quick), fmt.Sprint("cluster-port ", ports.Port(t)))...))
	}
	masters, replicas = all[:3], all[3:]
	for i, m := range masters {
		m.do("CLUSTER", "SET-CONFIG-EPOCH", i+1)
		m.do("CLUSTER", "ADDSLOTSRANGE", i*16384/3, (i+1)*16384/3-1)
	}
	for _, s := range all[1:] {
		s.do("CLUSTER", "MEET", "127.0.0.1", all[0].port, bus)
	}
	for i, r := range replicas {
		id := masters[i].do("CLUSTER", "MYID")
		patiently.Until(t, "a replica has met its master", func() bool { _, err := r.try("CLUSTER", "REPLICATE", id); return err == nil })
	}
	for _, s := range all {
		patiently.Until(t, "the cluster is complete", func() bool {
			return s.says("cluster_state:ok", "CLUSTER", "INFO") && !s.says("master_link_status:down", "INFO", "replication") &&
				strings.Count(fmt.Sprintf("%s", s.do("CLUSTER", "NODES")), "slave") == len(replicas)
		})
	}
	return masters, replicas
}
