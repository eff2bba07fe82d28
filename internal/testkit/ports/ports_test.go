package ports

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"rookery/internal/testkit"
)

func TestAPortIsTakenOnce(t *testing.T) {
	seen := map[int]bool{}
	for range 500 {
		port, err := Take()
		testkit.Must(t, err)
		if seen[port] {
			t.Fatalf("%d is given twice", port)
		}
		seen[port] = true
	}
}

func TestAPortIsFreeWhileChildProcessesStart(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	var starting sync.WaitGroup
	defer starting.Wait()
	defer stop()
	starting.Go(func() {
		for ctx.Err() == nil {
			_ = exec.CommandContext(ctx, "true").Run() // only the fork matters
		}
	})
	for range 1000 {
		address, err := TakeAddress()
		testkit.Must(t, err)
		l, err := net.Listen("tcp", address)
		testkit.Must(t, err)
		l.Close()
	}
}

func TestPortsAreNotThoseOfOutgoingConnections(t *testing.T) {
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		t.Skip("this system does not tell its range: ", err)
	}
	var low, high int
	if _, err := fmt.Fscan(strings.NewReader(string(text)), &low, &high); err != nil {
		t.Fatal(err)
	}
	if first+count > low && first <= high {
		t.Errorf("ports %d to %d overlap with %d to %d", first, first+count-1, low, high)
	}
}

func TestIsFree(t *testing.T) {
	for name, listen := range map[string]func(address string) (interface{ Close() error }, error){
		"tcp": func(address string) (interface{ Close() error }, error) { return net.Listen("tcp", address) },
		"udp": func(address string) (interface{ Close() error }, error) { return net.ListenPacket("udp", address) },
	} {
		port, err := Take()
		testkit.Must(t, err)
		l, err := listen(fmt.Sprintf("127.0.0.1:%d", port))
		testkit.Must(t, err)
		if IsFree(port) {
			t.Errorf("%s: a port in use is free", name)
		}
		if l.Close(); !IsFree(port) {
			t.Errorf("%s: a closed port is not free", name)
		}
	}
}
