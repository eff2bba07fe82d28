package origin

// HasRoom reports whether S3 has capacity for background requests. It is true if the replicas in use have at least half
// of their slots and of their rate limit free, and their window has room. It is false if no replica is healthy.
func (o *Origin) HasRoom() bool {
	if o.cdn != nil && !o.cdn.hasRoom() {
		return false
	}
	p := o.byPriority("")
	if p.healthy == 0 || !o.replicas[p.order[0]].hasRoom() {
		return false
	}
	o.router.order(p.order[:p.healthy], false)
	return o.replicas[p.order[0]].hasRoom()
}

// HasSpare reports whether a prefetch (a request of object.KindAhead) would be sent now. A prefetch never waits, so it
// needs a free slot and room in the rate limit.
func (o *Origin) HasSpare() bool {
	if m := o.cdn; m != nil {
		return m.isHealthy() && m.slots.hasSpare() && m.rateLimit.hasSpare()
	}
	p := o.byPriority("")
	o.router.order(p.order[:p.healthy], false)
	m := o.replicas[p.order[0]]
	return p.healthy > 0 && m.slots.hasSpare() && m.rateLimit.hasSpare()
}

func (m *replica) hasRoom() bool {
	if m.rateLimit != nil && m.rateLimit.limiter.Tokens() < float64(m.rateLimit.limiter.Burst())/2 {
		return false
	}
	return m.slots == nil || m.slots.isHalfFree()
}

// isHalfFree reports whether the window has room, and at least half of the slots are free.
func (l *limit) isHalfFree() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.window.HasRoom(l.now()) && 2*(l.used-l.paused()) <= l.slots()
}
