package apps

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/meter"
)

// The faults that strike a write. The first three strike the node that has sent it.
const (
	cutOff   = "cut off" // from the other nodes, until the test ends
	stalled  = "stalled" // for two leases
	killed   = "killed"
	slowDown = "SlowDown" // S3 refuses the write, and its first repeat
)

var faults = []string{cutOff, stalled, killed, slowDown}

// blow describes a fault that has struck.
type blow struct {
	victim member
	// leaseLeft is the rest of the victim's lease when it had MinIO's response. It is only measured if the victim is cut
	// off.
	leaseLeft time.Duration
}

// strikeAt lets a fault strike the next PUT below a prefix. The function that it returns ends the test if there was
// none.
func (w *world) strikeAt(t *testing.T, fault, prefix string) (struck func() blow) {
	if fault == slowDown {
		return w.slowDownAt(t, prefix)
	}
	strike := w.faultOf(t, fault)
	var hasStruck atomic.Bool
	result := make(chan blow, 1)
	w.meter.Intercept(func(q meter.Request, _ http.ResponseWriter, pass func()) {
		if !q.Stores(prefix) || hasStruck.Swap(true) {
			pass()
			return
		}
		var b blow
		defer func() { result <- b }() // pass panics if it cannot send a response
		victim, err := w.senderOf(q)
		if err != nil {
			t.Error(err)
			return
		}
		b.victim = w.members[victim]
		strike(victim)
		pass()
		if fault == cutOff {
			b.leaseLeft = leaseOf(t, b.victim)
		}
	})
	return func() blow {
		if !hasStruck.Load() {
			t.Fatalf("nothing was written to %s, so no fault has struck", prefix)
		}
		return <-result
	}
}

// slowDownAt is strikeAt for S3's SlowDown.
func (w *world) slowDownAt(t *testing.T, prefix string) (struck func() blow) {
	const refusals = 2
	var puts atomic.Int64
	w.meter.Intercept(func(q meter.Request, response http.ResponseWriter, pass func()) {
		if !q.Stores(prefix) || puts.Add(1) > refusals {
			pass()
			return
		}
		response.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(response, "<Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message></Error>")
	})
	return func() blow {
		if got := puts.Load(); got <= refusals {
			t.Fatalf("S3 got %d writes to %s, want more than the %d that it refuses", got, prefix, refusals)
		}
		return blow{}
	}
}

// senderOf returns the index of the node that has sent a request. Its connection must still be open.
func (w *world) senderOf(q meter.Request) (int, error) {
	socket, err := testkit.Output(exec.Command("ss", "--tcp", "--numeric", "--processes", "src", q.Sender))
	if err != nil {
		return 0, err
	}
	i := slices.IndexFunc(w.members, func(m member) bool {
		return strings.Contains(socket, fmt.Sprintf("pid=%d,", m.Pid()))
	})
	if i < 0 {
		return 0, fmt.Errorf("no node has the socket %s:\n%s", q.Sender, socket)
	}
	return i, nil
}

func leaseOf(t *testing.T, m member) time.Duration {
	seconds, err := m.Metric(t.Context(), "rookery_council_lease_seconds")
	if err != nil {
		t.Error(err)
	}
	return time.Duration(seconds * float64(time.Second))
}

// faultOf returns a function that strikes a node. Only a stall ends before the test does.
func (w *world) faultOf(t *testing.T, fault string) func(victim int) {
	strike := func(victim int) error { return w.members[victim].Kill() }
	switch fault {
	case stalled:
		strike = func(victim int) error {
			node := w.members[victim]
			time.AfterFunc(10*time.Second, func() { node.Signal(syscall.SIGCONT) }) // two leases
			return node.Signal(syscall.SIGSTOP)
		}
	case cutOff:
		if os.Getuid() != 0 {
			t.Skip("nft needs root")
		}
		table := fmt.Sprint("rookery_apps_", w.members[0].Pid())
		t.Cleanup(func() { exec.Command("nft", "delete", "table", "ip", table).Run() })
		strike = func(victim int) error {
			nft := exec.Command("nft", "-f", "-")
			nft.Stdin = strings.NewReader(w.rulesToCutOff(table, victim))
			_, err := testkit.Output(nft)
			return err
		}
	}
	return func(victim int) {
		if err := strike(victim); err != nil {
			t.Errorf("the fault %q: %v", fault, err)
		}
	}
}

// rulesToCutOff drop the packets between a node and its peers, on loopback and at their ports alone.
func (w *world) rulesToCutOff(table string, victim int) string {
	var rules strings.Builder
	for i, m := range w.members {
		sender := fmt.Sprint("meta skgid ", firstGroup+victim)
		if i == victim {
			sender = ""
		}
		for _, address := range []string{m.gossip, m.peer} {
			_, port, _ := net.SplitHostPort(address)
			fmt.Fprintf(&rules, "oif lo %s meta l4proto {tcp, udp} th dport %s drop\n", sender, port)
		}
	}
	return fmt.Sprintf("table ip %s {\nchain out {\ntype filter hook output priority 0;\n%s}\n}\n", table, &rules)
}
