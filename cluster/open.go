package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"rookery/internal/lib/wakeup"
)

// location holds the addresses at which this node gossips.
type location struct {
	bound      netip.AddrPort
	advertised netip.AddrPort
	machine    []netip.Addr // all addresses of this machine, if bound to all
}

// isOwn reports whether an address belongs to this node.
func (w *location) isOwn(a netip.AddrPort) bool {
	return a == w.advertised || a == w.bound || a.Port() == w.bound.Port() && slices.Contains(w.machine, a.Addr())
}

// open sets this node's metadata and starts the gossip, if there is a gossip key.
func (c *Cluster) open(ctx context.Context) (location, error) {
	var at location
	var err error
	if !c.opts.alone() {
		if at, err = c.opts.location(ctx); err != nil {
			return location{}, err
		}
	}
	introduction, err := c.opts.introduction(at.advertised.Addr())
	if err != nil {
		return location{}, err
	}
	if c.opts.alone() {
		c.setOwn(introduction)
		return at, nil
	}
	transport := c.opts.Transport
	if transport == nil {
		s, err := listen(c.closing, at.bound, gossipLog(c.opts.Log, c.opts.rejected))
		if err != nil {
			return location{}, err
		}
		transport, at = s, at.withPort(uint16(s.GetAutoBindPort()))
	}
	c.transport, c.address = transport, at.advertised.String()
	c.inbox.address = c.address
	c.setOwn(introduction)
	if c.keys, err = c.opts.keyring(); err != nil {
		return location{}, errors.Join(fmt.Errorf("gossip keys: %w", err), transport.Shutdown())
	}
	if c.gossip, err = memberlist.Create(c.configure(transport, at)); err != nil {
		return location{}, errors.Join(fmt.Errorf("start gossip: %w", err), transport.Shutdown())
	}
	return at, nil
}

func (c *Cluster) configure(transport memberlist.Transport, at location) *memberlist.Config {
	config := c.opts.gossip()
	config.Transport, config.Keyring = transport, c.keys
	config.BindPort = int(at.bound.Port())
	config.AdvertiseAddr, config.AdvertisePort = at.advertised.Addr().String(), int(at.advertised.Port())
	config.Delegate = delegate{&c.own}
	config.Events, config.Conflict, config.Merge = c.inbox, c.inbox, c.inbox
	return config
}

// location determines the addresses for the gossip. A port of 0 is replaced by listen.
func (o *Options) location(ctx context.Context) (location, error) {
	if o.Transport != nil {
		ip, port, err := o.Transport.FinalAdvertiseAddr("", 0)
		if err != nil {
			return location{}, fmt.Errorf("address of the transport: %w", err)
		}
		address, _ := netip.AddrFromSlice(ip)
		at := netip.AddrPortFrom(address.Unmap(), uint16(port))
		return location{bound: at, advertised: at}, nil
	}
	bind, err := parseEndpoint(o.Bind)
	if err != nil {
		return location{}, fmt.Errorf("bind address: %w", err)
	}
	var at location
	if at.bound, err = bind.first(ctx, o.lookup); err != nil {
		return location{}, fmt.Errorf("bind address: %w", err)
	}
	if at.bound.Addr().IsUnspecified() {
		if at.machine, err = machineAddresses(); err != nil {
			return location{}, err
		}
	}
	if at.advertised, err = o.advertised(ctx, at); err != nil {
		return location{}, fmt.Errorf("advertised address: %w", err)
	}
	return at, nil
}

// withPort replaces a port of 0.
func (w location) withPort(port uint16) location {
	w.bound = netip.AddrPortFrom(w.bound.Addr(), port)
	if w.advertised.Port() == 0 {
		w.advertised = netip.AddrPortFrom(w.advertised.Addr(), port)
	}
	return w
}

func (c *Cluster) joiner(entries []endpoint, at location) *joiner {
	j := &joiner{
		entries: entries, lookup: c.opts.lookup, isOwn: at.isOwn, self: c.opts.Name,
		members: func() []Member { return *c.contacts.Load() }, news: c.news, lost: c.lost,
		contact: func(address string) error {
			if _, err := c.gossip.Join([]string{address}); err != nil {
				return err
			}
			return c.settle()
		},
		former: c.inbox.takeFormer, replace: c.replaceFormer,
		interval: interval{alone: time.Second, company: 15 * time.Second, soon: 2 * time.Second},
		log:      c.opts.Log, failures: c.counters.joinFailures,
		alone: &c.alone, after: func() { wakeup.Send(c.inbox.wake) },
	}
	if c.opts.Profile == Loopback {
		j.interval = interval{alone: 200 * time.Millisecond, company: 2 * time.Second, soon: 500 * time.Millisecond}
	}
	j.prepare()
	return j
}
