// Package ports chooses ports of loopback for the programs that tests and benchmarks
// start. A program that can listen on port 0 and tell its address needs none of them.
package ports

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"rookery/internal/testkit"
)

// The ports lie below those that Linux gives to outgoing connections, from 32768 on. From
// that range a connection of any process could take a port before its program listens.
const (
	first = 10_000
	count = 20_000
)

// A process takes its ports from blocks of its own, so that two packages that are tested at
// once never get the same port. It claims a block by listening on the block's first port.
const blockSize = 100

var (
	mu     sync.Mutex
	claims = map[int]net.Listener{} // by first port; open until the process ends
	next   int                      // a multiple of blockSize if no port of the last block is left
)

// Take returns a port that no program listens on, with TCP or UDP. Each port is given out
// once, so the caller need not use it at once.
func Take() (int, error) {
	mu.Lock()
	defer mu.Unlock()
	for range 1000 {
		if next%blockSize == 0 && !claimBlock() {
			continue
		}
		port := next
		next++
		if IsFree(port) {
			return port, nil
		}
	}
	return 0, errors.New("loopback has no free port")
}

// claimBlock tries to claim a random block, and reports whether that worked.
func claimBlock() bool {
	start := first + rand.IntN(count/blockSize)*blockSize
	if claims[start] != nil || !claim(start) {
		return false
	}
	next = start + 1
	return true
}

// Reserve keeps other processes from taking a port that a program derives from another one, and reports whether that
// worked.
func Reserve(port int) bool {
	mu.Lock()
	defer mu.Unlock()
	start := port - port%blockSize
	return claims[start] != nil || claim(start)
}

// claim listens on the first port of a block, and reports whether that worked. The caller holds mu.
func claim(start int) bool {
	l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", start))
	if err == nil {
		claims[start] = l
	}
	return err == nil
}

// TakeAddress is Take with the address of loopback.
func TakeAddress() (string, error) {
	port, err := Take()
	return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)), err
}

// Address is TakeAddress for a test, which it ends if no port is free.
func Address(t testing.TB) string {
	t.Helper()
	address, err := TakeAddress()
	testkit.Must(t, err)
	return address
}

// Listen returns a listener for a server that the test closes early. No other server gets its port afterwards, so
// connections to its address are refused. The caller closes the listener.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", Address(t))
	testkit.Must(t, err)
	return l
}

// Accepts reports whether a server accepts TCP connections at an address.
func Accepts(address string) bool {
	conn, err := net.Dial("tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// Port is Take for a test, which it ends if no port is free.
func Port(t testing.TB) int {
	t.Helper()
	port, err := Take()
	testkit.Must(t, err)
	return port
}

// finishFirstFork makes package os test its support for pidfds now. It does so once, in a
// child process that it starts without syscall.ForkLock.
var finishFirstFork = sync.OnceFunc(func() {
	if self, err := os.FindProcess(os.Getpid()); err == nil {
		_ = self.Release() // after an error, one handle stays open
	}
})

// IsFree reports whether no program listens on a port, with TCP or UDP.
func IsFree(port int) bool {
	// A child process holds a copy of each open socket until its exec, and would keep the
	// port in use after the probe. Other systems take this lock in net.Listen themselves.
	if runtime.GOOS == "linux" {
		finishFirstFork()
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	address := fmt.Sprintf("127.0.0.1:%d", port)
	l, err := net.Listen("tcp", address)
	if err != nil {
		return false
	}
	l.Close()
	p, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	return p.Close() == nil
}
