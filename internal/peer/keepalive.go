package peer

import "time"

// keepalive is the state of a session's keep-alive frames. Most responses end long before the first one is due, so they
// leave the timer alone: it stops itself when it finds no response in progress. session.writing guards the fields.
type keepalive struct {
	timer *time.Timer
	armed bool      // the timer will call sendKeepalive
	due   time.Time // of the first frame; zero if no response is in progress
}

// startKeepalive sends keep-alive frames from now on, until stopKeepalive, however long
// the response takes.
func (s *session) startKeepalive() {
	s.writing <- struct{}{}
	defer s.written()
	k, interval := &s.keepalive, s.server.opts.keepalive
	k.due = time.Now().Add(interval)
	if !k.armed {
		k.armed = true
		k.timer.Reset(interval)
	}
}

// stopKeepalive ends the keep-alive frames. None is sent after it returns.
func (s *session) stopKeepalive() {
	s.writing <- struct{}{}
	defer s.written()
	s.keepalive.due = time.Time{}
}

func (s *session) written() { <-s.writing }

// sendKeepalive sends a keep-alive frame if one is due, unless other frames are being written, which
// serve the same purpose.
func (s *session) sendKeepalive() {
	k, interval := &s.keepalive, s.server.opts.keepalive
	select {
	case s.writing <- struct{}{}:
	default:
		s.writing <- struct{}{} // a write lasts as long as its reader pauses, and needs no timer meanwhile
		s.written()
		k.timer.Reset(interval)
		return
	}
	defer s.written()
	switch early := time.Until(k.due); {
	case k.due.IsZero():
		k.armed = false
	case early > 0:
		k.timer.Reset(early)
	case s.frameConn.send(beginFrame(nil, frameWait), s.server.opts.StallTimeout) != nil:
		s.abort()
	default:
		k.timer.Reset(interval)
	}
}
