package limit

import (
	"net/netip"
	"sync"
	"time"
)

// Kind is the unit of a limit.
type Kind uint8

// The kinds.
const (
	Requests Kind = iota + 1
	Bytes
)

// Scope is the group of clients that a limit applies to.
type Scope uint8

// The scopes.
const (
	Total Scope = iota
	Address
	Subject
)

// Refusal is the reason for refusing a request.
type Refusal struct {
	Scope Scope
	Kind  Kind
	After time.Duration // time until a request would be accepted, if no other client sends one
}

var (
	scopeNames = [...]string{"total", "address", "subject"}
	kindNames  = [...]string{"", "requests", "bytes"}
)

// Name returns the limit's name in the metrics, for example "address_requests".
func (r *Refusal) Name() string { return scopeNames[r.Scope] + "_" + kindNames[r.Kind] }

// Who identifies a subject. The same Subject of another scheme or issuer is another
// client.
type Who struct{ Scheme, Issuer, Subject string }

// Limiter enforces Rates. A nil Limiter has no limits. It is safe for concurrent use.
type Limiter struct {
	start     time.Time
	mu        sync.Mutex // guards total
	total     meter
	plan      plan
	limited   bool // Rates.Total has a limit
	addresses *table[netip.Addr]
	subjects  *table[Who]
}

// New returns a limiter, or nil if there are no limits.
func New(r Rates, now time.Time) *Limiter {
	if !r.Limited() {
		return nil
	}
	return &Limiter{
		start: now, plan: newPlan(r.Total), limited: r.Total.Limited(),
		addresses: newTable[netip.Addr](r.PerAddress), subjects: newTable[Who](r.PerSubject),
	}
}

// Arrive counts a request from an address, before it is authenticated. It checks the
// address' own limit first, so that a client above it does not use up the total.
func (l *Limiter) Arrive(now time.Time, from netip.Addr) *Refusal {
	if l == nil {
		return nil
	}
	at := now.Sub(l.start)
	if l.addresses != nil {
		if kind, wait := l.addresses.admit(Network(from), at); kind != 0 {
			return &Refusal{Address, kind, wait}
		}
	}
	if !l.limited {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if kind, wait := l.total.admit(&l.plan, at); kind != 0 {
		return &Refusal{Total, kind, wait}
	}
	return nil
}

// Identified counts a request of an authenticated subject. The zero Who has no limit.
func (l *Limiter) Identified(now time.Time, who Who) *Refusal {
	if l == nil || l.subjects == nil || who == (Who{}) {
		return nil
	}
	if kind, wait := l.subjects.admit(who, now.Sub(l.start)); kind != 0 {
		return &Refusal{Subject, kind, wait}
	}
	return nil
}

// Charge counts bytes that are sent to a client or come from it. A negative number returns bytes
// that were charged but not transferred.
func (l *Limiter) Charge(now time.Time, from netip.Addr, who Who, bytes int64) {
	if l == nil || bytes == 0 {
		return
	}
	at := now.Sub(l.start)
	if t := l.addresses; t != nil && t.plan.bytes > 0 {
		t.charge(Network(from), at, bytes)
	}
	if t := l.subjects; t != nil && t.plan.bytes > 0 && who != (Who{}) {
		t.charge(who, at, bytes)
	}
	if l.plan.bytes > 0 {
		l.mu.Lock()
		l.total.charge(&l.plan, at, bytes)
		l.mu.Unlock()
	}
}

// Network returns the key under which an address is counted. For IPv6 this is the /64,
// because a single host usually has all of it (RFC 4291 §2.5.1).
func Network(a netip.Addr) netip.Addr {
	a = a.Unmap()
	if !a.Is6() {
		return a
	}
	p, err := a.WithZone("").Prefix(64)
	if err != nil {
		return a
	}
	return p.Addr()
}
