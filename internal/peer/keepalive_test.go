package peer

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestKeepaliveTimerRestsWhileAWriteIsBlocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		s := &session{
			server:    &Server{opts: ServerOptions{keepalive: keepaliveInterval, StallTimeout: time.Hour}},
			frameConn: frameConn{Conn: near, raw: near}, writing: make(chan struct{}, 1),
		}
		fired := make(chan struct{}, 1000)
		s.keepalive.timer = time.AfterFunc(time.Hour, func() { fired <- struct{}{}; s.sendKeepalive() })
		s.startKeepalive()
		defer s.stopKeepalive()

		s.writing <- struct{}{}
		time.Sleep(time.Minute)
		s.written()
		if got := len(fired); got != 1 {
			t.Errorf("the timer fired %d times during the write, want 1", got)
		}
		within(t, keepaliveInterval, func() {
			if _, err := io.ReadFull(far, make([]byte, headerBytes)); err != nil {
				t.Errorf("got %v, want a keep-alive frame after the write", err)
			}
		})
	})
}
