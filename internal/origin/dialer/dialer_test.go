package dialer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rookery/internal/lib/netguard"
	"rookery/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// host is a name with loopback addresses, and a Dialer whose clock stands still and whose delay never ends.
type host struct {
	*Dialer
	t     *testing.T
	port  string
	clock time.Time

	mu       sync.Mutex
	silent   []string // attempts for these addresses last until they are cancelled
	attempts []string
}

// newHost listens at the IPs in listening. The name resolves to those in resolved. Both are separated by spaces.
func newHost(t *testing.T, resolved, listening string) *host {
	t.Helper()
	h := &host{t: t, port: "0", clock: time.Unix(1e9, 0)}
	for ip := range strings.FieldsSeq(listening) {
		ln, err := net.Listen("tcp", net.JoinHostPort(ip, h.port))
		if err != nil {
			t.Skipf("this machine cannot listen at %s: %v", ip, err)
		}
		t.Cleanup(func() { ln.Close() })
		_, h.port, _ = net.SplitHostPort(ln.Addr().String())
	}
	lookup := func(context.Context, string) (found []net.IPAddr, _ error) {
		for ip := range strings.FieldsSeq(resolved) {
			found = append(found, net.IPAddr{IP: net.ParseIP(ip)})
		}
		return found, nil
	}
	single := &net.Dialer{Timeout: testkit.Patience, ControlContext: h.control}
	h.Dialer = New(single, lookup, func() time.Time { return h.clock })
	h.delay, h.random = time.Hour, rand.New(rand.NewPCG(1, 2))
	return h
}

func (h *host) control(ctx context.Context, _, address string, _ syscall.RawConn) error {
	ip, _, _ := net.SplitHostPort(address)
	h.mu.Lock()
	h.attempts = append(h.attempts, ip)
	h.mu.Unlock()
	if slices.Contains(h.silent, ip) {
		<-ctx.Done()
	}
	return ctx.Err()
}

func (h *host) dial() *Conn {
	h.t.Helper()
	conn, err := h.DialContext(h.t.Context(), "tcp", "s3.test:"+h.port)
	testkit.Must(h.t, err)
	h.t.Cleanup(func() { conn.Close() })
	return ConnOf(conn)
}

// dialTo returns a connection to one IP.
func (h *host) dialTo(ip string) *Conn {
	h.t.Helper()
	for range 40 {
		if c := h.dial(); ipOf(c) == ip {
			return c
		}
	}
	h.t.Fatalf("got no connection to %s, want one of 40", ip)
	return nil
}

func ipOf(c *Conn) string { return c.RemoteAddr().(*net.TCPAddr).IP.String() }

// expectAttempts opens 30 connections, and compares the IPs that were tried.
func (h *host) expectAttempts(when, want string) {
	h.t.Helper()
	h.attempts = nil
	for range 30 {
		h.dial()
	}
	slices.Sort(h.attempts)
	if got := strings.Join(slices.Compact(h.attempts), " "); got != want {
		h.t.Errorf("%s: tried %s, want %s", when, got, want)
	}
}

func (h *host) fail(ips string) {
	for ip := range strings.FieldsSeq(ips) {
		h.failures.add(net.JoinHostPort(ip, h.port), h.clock)
	}
}

const three = "127.0.0.1 127.0.0.2 127.0.0.3"

func TestConnectionsGoToAllAddressesThatHaveNotFailed(t *testing.T) {
	h := newHost(t, three, three)
	h.expectAttempts("at first", three)
	h.fail("127.0.0.1")
	h.expectAttempts("after one has failed", "127.0.0.2 127.0.0.3")
	h.fail("127.0.0.3 127.0.0.2")
	h.expectAttempts("after all have failed", "127.0.0.1 127.0.0.3")
	h.clock = h.clock.Add(30 * time.Second)
	h.expectAttempts("later", three)
}

func TestAnAddressThatRefusesIsSkippedAtOnceAndAvoided(t *testing.T) {
	for _, dead := range []string{"127.0.0.2", "::1"} {
		h := newHost(t, dead+" 127.0.0.1", "127.0.0.1")
		for range 10 {
			h.dial()
		}
		h.expectAttempts("with nothing at "+dead, "127.0.0.1")
		h.fail("127.0.0.1")
		h.dial() // an avoided address is still tried
	}
}

func TestASilentAddressIsOvertakenAndAvoided(t *testing.T) {
	h := newHost(t, "127.0.0.2 127.0.0.1", "127.0.0.1")
	h.silent, h.delay = []string{"127.0.0.2"}, time.Millisecond
	for range 10 {
		h.dial()
	}
	h.delay = time.Hour
	h.expectAttempts("with a silent address", "127.0.0.1")
}

// The second attempt is in the other IP family, whatever has failed, so a broken family costs one delay at most.
func TestTheFamiliesAlternate(t *testing.T) {
	for _, c := range []struct{ failed, want string }{
		{"", "64646"},
		{"6a", "64646"},
		{"4a 4b", "64646"},
		{"6a 6b 6c", "46466"},
		{"6a 6b 6c 4a 4b", "64646"},
	} {
		h := newHost(t, "", "")
		for address := range strings.FieldsSeq(c.failed) {
			h.failures.add(address, h.clock)
		}
		got := ""
		for _, address := range h.order([]string{"6a", "6b", "6c"}, []string{"4a", "4b"}) {
			got += address[:1]
		}
		if got != c.want {
			t.Errorf("after failures of %q: got the families %s, want %s", c.failed, got, c.want)
		}
	}
}

// netguard refuses the unspecified address. The error is that of the resolver's first address, in any order of attempts.
func TestEachAddressIsGuarded(t *testing.T) {
	for _, c := range []struct{ resolved, want string }{
		{"0.0.0.0 127.0.0.1", "<nil>"},
		{"0.0.0.0", "refuse to connect to 0.0.0.0: it is the unspecified address"},
		{"0.0.0.0 127.0.0.2", "refuse to connect to 0.0.0.0: it is the unspecified address"},
		{"127.0.0.2 0.0.0.0", "connection refused"},
	} {
		h := newHost(t, c.resolved, "127.0.0.1")
		h.single = netguard.Dialer(false, testkit.Patience)
		for range 10 {
			conn, err := h.DialContext(t.Context(), "tcp", "s3.test:"+h.port)
			if err == nil {
				conn.Close()
			}
			if !strings.HasSuffix(fmt.Sprint(err), c.want) {
				t.Errorf("%s: got %v, want %s", c.resolved, err, c.want)
			}
		}
	}
}

func TestLiteralsAndLocalhost(t *testing.T) {
	for _, c := range []struct{ name, ip string }{{"127.0.0.1", "127.0.0.1"}, {"localhost", "127.0.0.1"}, {"::1", "::1"}} {
		t.Run(c.name, func(t *testing.T) {
			h := newHost(t, "", c.ip)
			h.lookup = net.DefaultResolver.LookupIPAddr
			conn, err := h.DialContext(t.Context(), "tcp", net.JoinHostPort(c.name, h.port))
			testkit.Must(t, err)
			defer conn.Close()
			if got := ipOf(ConnOf(conn)); got != c.ip {
				t.Errorf("got a connection to %s, want %s", got, c.ip)
			}
		})
	}
}

func TestErrorsKeepTheirTypes(t *testing.T) {
	h := newHost(t, "127.0.0.1 127.0.0.2", "")
	h.single = &net.Dialer{Timeout: testkit.Patience, Control: func(string, string, syscall.RawConn) error {
		return syscall.ETIMEDOUT
	}}
	if _, err := h.DialContext(t.Context(), "tcp", "s3.test:1"); !errors.Is(err, syscall.ETIMEDOUT) {
		t.Errorf("got %v, want ETIMEDOUT", err)
	}
	unknown := &net.DNSError{Err: "no such host", Name: "s3.test", IsNotFound: true}
	h.lookup = func(context.Context, string) ([]net.IPAddr, error) { return nil, unknown }
	const want = "dial tcp: lookup s3.test: no such host"
	if _, err := h.DialContext(t.Context(), "tcp", "s3.test:1"); !errors.Is(err, unknown) || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestTheTimeoutEndsAllAttempts(t *testing.T) {
	h := newHost(t, three, "")
	h.silent, h.single.Timeout = strings.Fields(three), time.Millisecond
	_, err := h.DialContext(t.Context(), "tcp", "s3.test:1")
	if failed, ok := errors.AsType[net.Error](err); !ok || !failed.Timeout() {
		t.Errorf("got %v, want a timeout", err)
	}
}

func TestACancelledDialIsNoFailure(t *testing.T) {
	h := newHost(t, three, three)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := h.DialContext(ctx, "tcp", "s3.test:"+h.port)
	if failed := h.failures.recent(h.clock); !errors.Is(err, context.Canceled) || len(failed) > 0 {
		t.Errorf("got %v and the failures %v, want a cancellation and none", err, failed)
	}
}
