package peer

import "time"

// keepalive is the state of a session's keep-alive frames. Most responses end long before the first frame is due, so
// the timer is not stopped and restarted for each response. Instead, the timer keeps running until it fires at a moment
// when no response is in progress. session.writing guards the fields.
type keepalive struct {
	timer *time.Timer
	armed bool      // the timer will call sendKeepalive
	due   time.Time // when the first frame is due; zero if no response is in progress
}

// startKeepalive makes the session send keep-alive frames at intervals until stopKeepalive is called. There is no limit
// on how long the frames are sent.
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

// stopKeepalive ends the keep-alive frames. No keep-alive frame is sent after stopKeepalive has returned.
func (s *session) stopKeepalive() {
	s.writing <- struct{}{}
	defer s.written()
	s.keepalive.due = time.Time{}
}

func (s *session) written() { <-s.writing }

// sendKeepalive sends a keep-alive frame if one is due. It sends none while other frames are being written, because any
// frame shows the client that this node is alive.
func (s *session) sendKeepalive() {
	k, interval := &s.keepalive, s.server.opts.keepalive
	select {
	case s.writing <- struct{}{}:
	default:
		// Another write is in progress, so no keep-alive is needed now. That write stays blocked for as long as the
		// client does not read, so wait until it has ended before restarting the timer.
		s.writing <- struct{}{}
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
