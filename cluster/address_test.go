package cluster

import (
	"context"
	"net/netip"
	"strings"
	"testing"
)

func TestAdvertisedAddress(t *testing.T) {
	machine := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("10.1.2.3")}
	lookup := func(_ context.Context, host string) ([]netip.Addr, error) {
		if host == "unknown" {
			return nil, nil
		}
		return []netip.Addr{netip.MustParseAddr("::ffff:10.9.9.9")}, nil
	}
	for _, c := range []struct{ bound, configured, want string }{
		{"10.0.0.1:7946", "", "10.0.0.1:7946"},
		{"0.0.0.0:7946", "", "10.1.2.3:7946"},
		{"[::]:7946", "", "10.1.2.3:7946"},
		{"0.0.0.0:7946", "10.5.5.5", "10.5.5.5:7946"},
		{"0.0.0.0:7946", "10.5.5.5:17946", "10.5.5.5:17946"},
		{"0.0.0.0:7946", "rook-0.rook", "10.9.9.9:7946"},
		{"0.0.0.0:7946", "rook-0.rook:17946", "10.9.9.9:17946"},
		{"[::]:7946", "fd00::1", "[fd00::1]:7946"},
		{"[::]:7946", "[fd00::1]:17946", "[fd00::1]:17946"},
		{"0.0.0.0:7946", "unknown", ""},
		{"0.0.0.0:7946", "::", ""},
	} {
		o := Options{Advertise: c.configured, lookup: lookup}
		got, err := o.advertised(context.Background(), location{bound: mustAddrPort(c.bound), machine: machine})
		if c.want == "" {
			if err == nil {
				t.Errorf("bound to %s, advertise %q: %v and no error", c.bound, c.configured, got)
			}
		} else if err != nil || got.String() != c.want {
			t.Errorf("bound to %s, advertise %q: %v, %v, want %s", c.bound, c.configured, got, err, c.want)
		}
	}
}

func TestOutwardAddress(t *testing.T) {
	for _, c := range []struct{ ips, want string }{
		{"", "127.0.0.1"},
		{"127.0.0.1 ::1 fe80::1 169.254.0.1", "127.0.0.1"},
		{"127.0.0.1 203.0.113.7 2001:db8::1", "203.0.113.7"},
		{"203.0.113.7 192.168.1.2 10.0.0.1", "192.168.1.2"},
		{"203.0.113.7 fd00::1", "fd00::1"},
	} {
		var ips []netip.Addr
		for s := range strings.FieldsSeq(c.ips) {
			ips = append(ips, netip.MustParseAddr(s))
		}
		if got := outward(ips).String(); got != c.want {
			t.Errorf("of %q: %s, want %s", c.ips, got, c.want)
		}
	}
}

func TestPeerAddress(t *testing.T) {
	for _, c := range []struct{ configured, want string }{
		{"0.0.0.0:7947", "10.0.0.1:7947"},
		{":7947", "10.0.0.1:7947"},
		{"[::]:7947", "10.0.0.1:7947"},
		{"10.8.8.8:7947", "10.8.8.8:7947"},
		{"rook-0.rook:7947", "rook-0.rook:7947"},
	} {
		if got, err := peerAddress(c.configured, netip.MustParseAddr("10.0.0.1")); err != nil || got != c.want {
			t.Errorf("%s becomes %s, %v, want %s", c.configured, got, err, c.want)
		}
	}
}

func TestOwnAddressIsRecognised(t *testing.T) {
	w := location{
		bound: mustAddrPort("0.0.0.0:7946"), advertised: mustAddrPort("10.9.9.9:17946"),
		machine: []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("10.1.2.3")},
	}
	for address, want := range map[string]bool{
		"10.9.9.9:17946": true, "127.0.0.1:7946": true, "10.1.2.3:7946": true,
		"10.1.2.3:7956": false, "10.9.9.9:7946": false, "10.1.2.4:7946": false,
	} {
		if got := w.isOwn(mustAddrPort(address)); got != want {
			t.Errorf("%s: %v", address, got)
		}
	}
}
