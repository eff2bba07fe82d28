package peer

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestRefusals(t *testing.T) {
	o := testObject(100)
	for _, c := range []struct {
		why    reason
		server func(*ServerOptions)
		client func(*ClientOptions)
	}{
		{refusedFingerprint, func(s *ServerOptions) { s.Fingerprint = "ring-2" }, func(c *ClientOptions) { c.Fingerprint = "ring-1" }},
		{refusedStranger, func(s *ServerOptions) { s.Member = func(node string) bool { return node == "rook-7" } }, nil},
		{refusedName, nil, func(c *ClientOptions) { c.Self = "rook-7"; c.Identity = identity(t, "asker") }},
		// The address now belongs to another node. TLS detects it ...
		{refusedName, func(s *ServerOptions) { s.Self = "newcomer" }, nil},
		// ... and so does the hello, if the new node still has the old certificate.
		{refusedWrongNode, func(s *ServerOptions) { s.Self = "newcomer"; s.Identity = identity(t, "owner") }, nil},
		{refusedCertificate, nil, func(c *ClientOptions) {
			stranger, err := DeriveIdentity([][]byte{[]byte("another gossip key entirely")}, "", "asker", time.Now)
			if err != nil {
				t.Fatal(err)
			}
			c.Identity = stranger
		}},
	} {
		t.Run(c.why.String(), func(t *testing.T) {
			set := metrics.NewSet()
			so, co := ServerOptions{Handler: holder(o)}, ClientOptions{Metrics: set}
			if c.server != nil {
				c.server(&so)
			}
			if c.client != nil {
				c.client(&co)
			}
			s := startServer(t, so)
			_, err := startClient(t, s.Addr().String(), co).Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
			checkRefused(t, err, c.why)
			if n := count(set, fmt.Sprintf(`rookery_peer_refused_total{role="client",reason=%q}`, c.why)); n != 1 {
				t.Errorf("%d refusals counted", n)
			}
		})
	}
}

// hand returns a TLS connection as the node "asker", for tests that send frames
// themselves.
func hand(t *testing.T, s *Server) *frameConn {
	t.Helper()
	raw, err := net.Dial("tcp", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { raw.Close() })
	return &frameConn{Conn: tls.Client(raw, identity(t, "asker").ClientTLS("owner")), raw: raw}
}

func TestHellosOfOtherProtocols(t *testing.T) {
	s := startServer(t, ServerOptions{Handler: holder(testObject(1))})
	fits := hello{protocol: Protocol, minProtocol: MinProtocol, name: "asker", want: "owner"}
	newer, tooNew, tooOld := fits, fits, fits
	newer.protocol = Protocol + 1
	tooNew.protocol, tooNew.minProtocol = Protocol+2, Protocol+1
	tooOld.protocol, tooOld.minProtocol = MinProtocol-1, 0
	for _, c := range []struct {
		name    string
		payload []byte
		want    reason
	}{
		{"ours", fits.append(nil), accepted},
		{"the next version, which supports ours", newer.append(nil), accepted},
		{"with an unknown field", append(newer.append(nil), "later"...), accepted},
		{"too new", tooNew.append(nil), refusedProtocol},
		{"too old", tooOld.append(nil), refusedProtocol},
		{"no hello", []byte("GET / HTTP/1.1"), refusedMalformed},
		{"half a hello", fits.append(nil)[:20], refusedMalformed},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := hand(t, s)
			frame := endFrame(append(beginFrame(nil, frameHello), c.payload...), 0)
			if err := w.send(frame, time.Minute); err != nil {
				t.Fatal(err)
			}
			payload, err := w.readFrame(frameWelcome, new([bufferBytes]byte)[:])
			if err != nil {
				t.Fatal(err)
			}
			why, other, err := decodeWelcome(payload)
			if err != nil || why != c.want || other.name != "owner" || other.protocol != Protocol {
				t.Errorf("welcome %v from %+v (%v), want %v", why, other, err, c.want)
			}
		})
	}
}

func TestHelloHasTheBitsThatOtherNodesRead(t *testing.T) {
	for want, h := range map[string]hello{
		"fe34": {}, "ff34": {clear: true}, "fe35": {sealed: true}, "fe36": {unchecked: true}, "fe3c": {batches: true},
	} {
		encoded := h.append(nil)
		if got := fmt.Sprintf("%x", encoded[len(encoded)-2:]); got != want {
			t.Errorf("%+v has the flags %s, want %s", h, got, want)
		}
		if got, err := decodeHello(encoded); err != nil || got != h {
			t.Errorf("got %+v and the error %v, want %+v", got, err, h)
		}
	}
}

func TestHelloWithoutARequiredBitIsRefusedWithTheWayToUpgrade(t *testing.T) {
	self := hello{protocol: Protocol, minProtocol: MinProtocol, name: "asker", want: "owner"}
	whole := self.append(nil)
	withoutFlags := slices.Clip(whole[:len(whole)-2])
	payloads := [][]byte{withoutFlags, whole[:len(whole)-1]}
	for _, bit := range []int{1, 2, 3, 4, 5, 6, 7, 10, 12, 13} {
		payloads = append(payloads, binary.LittleEndian.AppendUint16(withoutFlags, 0x3fff&^(1<<bit)))
	}
	for _, payload := range payloads {
		var log bytes.Buffer
		s := startServer(t, ServerOptions{Handler: holder(testObject(1)), Log: slog.New(slog.NewTextHandler(&log, nil))})
		w := hand(t, s)
		testkit.Must(t, w.send(endFrame(append(beginFrame(nil, frameHello), payload...), 0), time.Minute))
		welcome, err := w.readFrame(frameWelcome, new([bufferBytes]byte)[:])
		testkit.Must(t, err)
		s.Close()
		why, _, err := decodeWelcome(welcome)
		namesWay := strings.Contains(log.String(), "upgrade one release at a time, or stop all nodes at once")
		if err != nil || why != refusedProtocol || !namesWay {
			t.Errorf("the flags %x gave %v, the error %v and the log %q, want a refusal that names the way",
				payload[len(withoutFlags):], why, err, &log)
		}
	}
}

func TestNoRequestsForAWhileAfterARefusal(t *testing.T) {
	var clock atomic.Int64
	var member atomic.Bool
	var log bytes.Buffer
	o := testObject(100)
	s := startServer(t, ServerOptions{Handler: holder(o), Member: func(string) bool { return member.Load() }})
	set := metrics.NewSet()
	client := startClient(t, s.Addr().String(), ClientOptions{
		Metrics: set, Log: slog.New(slog.NewTextHandler(&log, nil)),
		Now: func() time.Time { return time.Unix(clock.Load(), 0) },
	})
	req := func(wantDials int) error {
		t.Helper()
		a, err := client.Open(t.Context(), "owner", &object.ReadRequest{Key: keyOf(o)})
		if err == nil {
			checkResult(t, a, o, 0, o.Size)
		}
		if n := count(set, "rookery_peer_dials_total"); n != wantDials {
			t.Errorf("%d connections tried, want %d", n, wantDials)
		}
		return err
	}
	checkRefused(t, req(1), refusedStranger)
	checkRefused(t, req(1), refusedStranger)
	clock.Add(int64(refusalMemory / time.Second))
	checkRefused(t, req(2), refusedStranger)
	member.Store(true)
	checkRefused(t, req(2), refusedStranger)
	clock.Add(int64(refusalMemory / time.Second))
	if err := req(3); err != nil {
		t.Fatal(err)
	}
	// The client is removed from the cluster: its connection is closed, and a new one refused.
	member.Store(false)
	checkRefused(t, req(4), refusedStranger)
	if n := strings.Count(log.String(), "reason=not_a_member"); n != 2 {
		t.Errorf("%d refusals logged, want one before and one after the successful request:\n%s", n, &log)
	}
}

func TestUnknownAddress(t *testing.T) {
	client := startClient(t, "", ClientOptions{Resolve: func(string) (string, bool) { return "", false }})
	if _, err := client.Open(t.Context(), "owner", &object.ReadRequest{}); !errors.Is(err, object.ErrUnreachable) {
		t.Errorf("error %v", err)
	}
}
