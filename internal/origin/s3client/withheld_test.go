package s3client

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestS3GetsNothingOfAWithheldWrite(t *testing.T) {
	for _, method := range []string{http.MethodPut, http.MethodDelete} {
		for before := range 2 { // on a new connection, and on a kept one
			s3 := newWriteLog(t, nil)
			c := connect(t, s3.URL, nil)
			for range before {
				_, err := c.Write(within(t), putOf([]byte("text")), Call{})
				testkit.Must(t, err)
			}
			w := putOf(nil)
			w.Method, w.LeaseLost = method, func() bool { return true }
			if _, err := c.Write(within(t), w, Call{}); !errors.Is(err, object.ErrNotBegun) {
				t.Errorf("%s: got %v, want ErrNotBegun", method, err)
			}
			if _, err := c.Write(within(t), putOf([]byte("text")), Call{}); err != nil || len(s3.stored()) != before+1 {
				t.Errorf("%s: after the next write (%v), S3 has %d requests, want %d", method, err, len(s3.stored()), before+1)
			}
		}
	}
}

// The close of a connection arrives only after all bytes that the client has left in its socket.
func TestS3DoesNotGetTheEndOfAnAbandonedBody(t *testing.T) {
	for _, size := range []int{10, 2 * expectFrom} {
		s3, w := newWriteLog(t, nil), putOf(make([]byte, size))
		var hasBegun atomic.Bool
		w.ClientLeft = func() bool { return hasBegun.Swap(true) }
		if _, err := connect(t, s3.URL, nil).Write(within(t), w, Call{}); !errors.Is(err, object.ErrUpload) || len(s3.stored()) > 0 {
			t.Errorf("%d bytes: got %v and %d stored objects, want ErrUpload and none", size, err, len(s3.stored()))
		}
	}
}
