package cluster

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync/atomic"
)

// This file has the part of the joiner that contacts missing nodes.

// maxRetries is how many failed members that were unreachable before are contacted in one round. After an hour of spot
// machines there can be hundreds, and every node contacts them.
const maxRetries = 16

// contactFailed contacts all members that have just failed, and those others that have waited longest.
func (j *joiner) contactFailed(ctx context.Context, silent []string) {
	var retries []string
	for _, address := range silent {
		switch state := j.attempts.get(address); {
		case state.isPending:
		case state.last == failed:
			retries = append(retries, address)
		default:
			j.startContact(ctx, j.pace.lost, address)
		}
	}
	slices.SortFunc(retries, func(a, b string) int { return j.attempts.get(a).ended.Compare(j.attempts.get(b).ended) })
	for _, address := range retries[:min(len(retries), maxRetries)] {
		j.startContact(ctx, j.pace.retries, address)
	}
}

// contactNamed looks up the join entries and contacts their addresses, except those of members. The order is random, so
// that nodes which start together do not all contact the same ones. It sets alone if the entries name only this node.
func (j *joiner) contactNamed(ctx context.Context, members []string) {
	var ownEntries atomic.Int64
	contact := func(addresses []netip.AddrPort) {
		others := slices.DeleteFunc(addresses, j.isOwn)
		if len(others) == 0 && ownEntries.Add(1) == int64(len(j.entries)) {
			j.alone.Store(true)
		}
		for _, i := range rand.Perm(len(others)) {
			if address := others[i].String(); !slices.Contains(members, address) {
				j.startContact(ctx, j.pace.named, address)
			}
		}
	}
	for _, i := range rand.Perm(len(j.entries)) {
		e := j.entries[i]
		if ip, err := netip.ParseAddr(e.host); err == nil {
			contact([]netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), e.port)})
		} else {
			j.startLookup(ctx, e, contact)
		}
	}
}

// startLookup looks up a name in the background, unless that is pending already. It calls found if it succeeds.
func (j *joiner) startLookup(ctx context.Context, e endpoint, found func([]netip.AddrPort)) {
	target := e.String()
	if !j.attempts.begin(target) {
		return
	}
	j.work.Go(func() {
		var addresses []netip.AddrPort
		var err error
		j.pace.lookups.do(ctx, func() { addresses, err = e.resolve(ctx, j.lookup) })
		switch {
		case ctx.Err() != nil:
			j.attempts.end(target, untried)
		case err != nil:
			j.failures.Inc()
			j.log.Log(ctx, j.attempts.end(target, failed), "cannot look up a node to join, will retry",
				"address", e.host, "error", err)
		default:
			j.attempts.end(target, reached)
			found(addresses)
		}
	})
}

// startContact exchanges the state with a node in the background, unless that is pending already. It skips a node that
// has become a live member before its turn. So a node that joins a large cluster needs only a few exchanges.
func (j *joiner) startContact(ctx context.Context, p pacer, address string) {
	if !j.attempts.begin(address) {
		return
	}
	j.work.Go(func() {
		var isTried bool
		var err error
		p.do(ctx, func() {
			if present, _ := j.addresses(); !slices.Contains(present, address) {
				isTried, err = true, j.exchange(j.audience.Load(), address)
			}
		})
		switch {
		case !isTried || ctx.Err() != nil:
			j.attempts.end(address, untried)
		case err != nil:
			j.failures.Inc()
			j.log.Log(ctx, j.attempts.end(address, failed), "cannot reach a node to join, will retry",
				"address", address, "error", err)
		default:
			j.log.Log(ctx, j.attempts.end(address, reached), "exchanged members with a node", "address", address)
		}
	})
}
