// Package dialer spreads TCP connections over all addresses of a host, and avoids addresses that have just failed.
//
// A net.Dialer tries addresses in the resolver's order, so all its connections go to one server. This package chooses
// the address itself. It also decides when a connection is retired, and whether closing a connection discards the
// unsent bytes. The package keeps no pool of connections, and uses earlier DNS results only while the name server
// fails. It does not check whether an address is allowed: the Control function of the net.Dialer does that.
package dialer

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"
	"time"
)

// attemptDelay is how long an attempt to connect runs before the next one starts beside it (RFC 8305 §5).
const attemptDelay = 250 * time.Millisecond

// Lookup returns at least one address of a host, or an error, like net.Resolver.LookupIPAddr.
type Lookup func(ctx context.Context, host string) ([]net.IPAddr, error)

// Dialer opens connections. It is safe for concurrent use.
type Dialer struct {
	single   *net.Dialer
	lookup   Lookup
	now      func() time.Time
	delay    time.Duration
	random   *rand.Rand
	failures failures
}

// New returns a Dialer that makes each connection attempt with the net.Dialer single. single.Timeout must be set, and
// limits the DNS lookup and all attempts together.
func New(single *net.Dialer, lookup Lookup, now func() time.Time) *Dialer {
	last := &lastAddresses{lookup: lookup, timeout: single.Timeout}
	last.byHost.Max = maxHosts
	return &Dialer{single: single, lookup: last.find, now: now, delay: attemptDelay, random: rand.New(sharedSource{})}
}

// sharedSource is a rand.Source that is safe for concurrent use.
type sharedSource struct{}

func (sharedSource) Uint64() uint64 { return rand.Uint64() }

// DialContext returns a *Conn to one of the host's addresses. network must be "tcp". As with a net.Dialer, if no
// address works, DialContext returns the error of the address that the resolver listed first.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, d.single.Timeout)
	defer cancel()
	preferred, other, err := d.resolve(ctx, address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	first := preferred[0]
	r := &race{dialer: d, network: network, addresses: d.order(preferred, other)}
	conn, winner := r.run(ctx)
	if conn == nil {
		return nil, r.errs[slices.Index(r.addresses, first)]
	}
	if slices.Contains(other, winner) {
		return d.newConn(conn, winner, other), nil
	}
	return d.newConn(conn, winner, preferred), nil
}

// resolve looks up a host and returns its addresses, each with the port, split by IP family. preferred begins with the
// address that the resolver listed first, and has all addresses of that family. other has the rest.
func (d *Dialer) resolve(ctx context.Context, address string) (preferred, other []string, err error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	found, err := d.lookup(ctx, host)
	if err != nil {
		return nil, nil, err
	}
	for _, a := range found {
		if (a.IP.To4() == nil) == (found[0].IP.To4() == nil) {
			preferred = append(preferred, net.JoinHostPort(a.String(), port))
		} else {
			other = append(other, net.JoinHostPort(a.String(), port))
		}
	}
	return preferred, other, nil
}

// order returns the addresses in the order in which to try them. The IP families alternate, so that a broken family
// costs only one attemptDelay (RFC 8305 §4). Within a family the order is random, and addresses that have failed
// recently come last.
func (d *Dialer) order(preferred, other []string) []string {
	avoided := d.failures.avoided(slices.Concat(preferred, other), d.now())
	preferred, other = d.shuffled(preferred, avoided), d.shuffled(other, avoided)
	if len(other) > 0 && slices.Contains(avoided, preferred[0]) && !slices.Contains(avoided, other[0]) {
		preferred, other = other, preferred
	}
	var all []string
	for i := range max(len(preferred), len(other)) {
		if i < len(preferred) {
			all = append(all, preferred[i])
		}
		if i < len(other) {
			all = append(all, other[i])
		}
	}
	return all
}

// shuffled returns the addresses in random order, except that those in avoided come last.
func (d *Dialer) shuffled(addresses, avoided []string) []string {
	var good, bad []string
	for _, i := range d.random.Perm(len(addresses)) {
		if slices.Contains(avoided, addresses[i]) {
			bad = append(bad, addresses[i])
		} else {
			good = append(good, addresses[i])
		}
	}
	return append(good, bad...)
}
