package history

import (
	"testing"

	"rookery/internal/object"
)

// replace is a change of catKey's strong ETag.
func (s *story) replace() {
	s.change(catKey)
	s.overwrites[catKey][s.versions[catKey]-1].ReplacesETag = s.versions[catKey] > 1
}

// find lets node a find the current version for a client. between runs before the client has the answer.
func (s *story) find(between func(*Change)) {
	version := s.versions[catKey]
	g := Get{Key: catKey, Version: version, FetchedBy: "a", Invoked: s.Now()}
	c := &Change{Key: catKey, Node: "a", Cached: version - 1, Version: version, At: s.Now()}
	s.Change(c)
	between(c)
	g.Sent, g.Answered, g.Completed = s.Now(), s.Now(), s.Now()
	s.Get(g)
}

// findWithoutWaiting is find for an answer that does not wait for the node's purge.
func (s *story) findWithoutWaiting() { s.find(func(c *Change) { c.Order = &Order{Ended: 1000} }) }

// order is a complete purge of a change.
func (s *story) order() *Order {
	o := &Order{Key: catKey, Informed: true, Invoked: s.Now(), Ended: s.Now()}
	o.Completed = o.Ended
	s.Order(o)
	return o
}

// failedOrder is a purge of a change that has not become complete.
func (s *story) failedOrder() { s.order().Completed = 0 }

// openPurge is an operator's purge that has not become complete.
func (s *story) openPurge(key object.Key, isSoft bool) {
	p := objectPurge(key, s.Now(), 0, "")
	p.Soft = isSoft
	s.Purge(*p)
}

// list gives a client a list with catKey's current version, after the nodes have received it.
func (s *story) list(nodes ...string) *Page {
	p := &Page{Entries: []Entry{{&catKey, s.versions[catKey]}}}
	for _, node := range nodes {
		s.Receive(p, node)
	}
	p.Announced = s.Now()
	s.List(p)
	return p
}

func (s *story) read(version int, route ...string) {
	s.Get(Get{Key: catKey, Version: version, Route: route, Invoked: s.Now(), Completed: s.Now()})
}

func (s *story) copy(from, to string) {
	s.Transfer(Transfer{Key: catKey, Version: 1, From: from, To: to, Requested: s.Now()})
}

// Each story begins when version 2 has replaced version 1.
func TestUnseenChanges(t *testing.T) {
	forbidden := map[string]func(*story){
		"old after a purged change":   func(s *story) { s.find(func(c *Change) { c.Order = s.order() }); s.read(1) },
		"old after a change unpurged": func(s *story) { s.find(func(*Change) {}); s.read(1) },
		"an answer that did not wait": (*story).findWithoutWaiting,
		"two purges for one change":   func(s *story) { s.order(); s.order() },
		"a purge without an answer":   func(s *story) { s.order().Unprompted = true },
		"a purge without a new ETag":  func(s *story) { s.overwrites[catKey][1].ReplacesETag = false; s.order() },
		"older than a list":           func(s *story) { s.list("a", "b"); s.read(1, "a", "b") },
		"absent after a list":         func(s *story) { s.list("a"); s.read(0, "a") },
		"older than an earlier list":  func(s *story) { s.list("a"); s.replace(); s.list("b"); s.read(1, "a") },
		"copied before the list":      func(s *story) { s.copy("b", "a"); s.list("a"); s.read(1, "a") },
		"old after a purge that failed later": func(s *story) {
			s.find(func(*Change) {})
			s.failedOrder()
			s.read(1)
		},
		"old beside an open soft purge": func(s *story) {
			s.find(func(*Change) { s.openPurge(catKey, true) })
			s.read(1)
		},
		"old beside an open purge of another object": func(s *story) {
			s.find(func(*Change) { s.openPurge(object.Key{Bucket: catKey.Bucket, Name: "other"}, false) })
			s.read(1)
		},
		"old after an own purge, beside an open one": func(s *story) {
			s.find(func(c *Change) { s.openPurge(catKey, false); c.Order = s.order() })
			s.read(1)
		},
		"no wait after another node's purge": func(s *story) {
			s.order().Node = "b"
			s.findWithoutWaiting()
		},
		"no wait after the purge of an earlier change": func(s *story) {
			s.order().Node = "a"
			s.replace()
			s.findWithoutWaiting()
		},
		"old beside an open purge from before that version": func(s *story) {
			s.openPurge(catKey, false)
			s.replace()
			s.replace()
			s.find(func(*Change) {})
			s.read(3)
		},
		"copied from a slower node": func(s *story) {
			p := &Page{Entries: []Entry{{&catKey, 2}}}
			s.Receive(p, "a")
			s.copy("b", "a")
			s.Receive(p, "b")
			p.Announced = s.Now()
			s.List(p)
			s.read(1, "a")
		},
	}
	allowed := map[string]func(*story){
		"old after a late purge":      func(s *story) { s.find(func(c *Change) { c.Order = &Order{Ended: s.Now()} }); s.read(1) },
		"two purges for two changes":  func(s *story) { s.order(); s.replace(); s.order() },
		"a purge without a lease":     func(s *story) { s.order(); s.order().Informed = false },
		"through a silent node":       func(s *story) { s.list("a"); s.read(1, "a", "b") },
		"a message after the list":    func(s *story) { s.Receive(s.list("a"), "b"); s.read(1, "b") },
		"copied from a silent node":   func(s *story) { s.list("a", "c"); s.copy("b", "a"); s.copy("a", "c"); s.read(1, "c") },
		"a list of another S3 bucket": func(s *story) { s.list("a").OriginID = 1; s.read(1, "a") },
		"deleted after a list":        func(s *story) { s.list("a"); s.remove(catKey); s.read(0, "a") },
		"old after the failed purge of a parallel read": func(s *story) {
			s.find(func(*Change) { s.failedOrder() })
			s.read(1)
		},
		"old after the failed purge of an earlier read": func(s *story) {
			s.failedOrder()
			s.find(func(*Change) {})
			s.read(1)
		},
		"an answer that was sent before the change was found": func(s *story) {
			g := Get{Key: catKey, Version: 2, FetchedBy: "a", Invoked: s.Now(), Sent: s.Now()}
			s.Change(&Change{Key: catKey, Node: "a", Cached: 1, Version: 2, At: s.Now(), Order: &Order{Ended: 1000}})
			g.Answered, g.Completed = s.Now(), s.Now()
			s.Get(g)
		},
		"no wait for a second purge of the same change": func(s *story) {
			s.order().Node = "a"
			s.findWithoutWaiting()
		},
		"old after a purge from before the change that arrived late": func(s *story) {
			p := objectPurge(catKey, s.Now(), 0, "")
			s.replace()
			s.find(func(*Change) { p.Completed = s.Now(); s.Purge(*p) })
			s.read(2)
		},
		"old beside an open purge": func(s *story) {
			s.find(func(*Change) { s.openPurge(catKey, false) })
			s.read(1)
		},
	}
	for want, stories := range []map[string]func(*story){allowed, forbidden} {
		for name, play := range stories {
			s := new(story)
			s.replace()
			s.replace()
			play(s)
			if v, err := s.Check(); err != nil || len(v.Violations) != want {
				t.Errorf("%s: %v, %v; want %d violations", name, v, err, want)
			}
		}
	}
}
