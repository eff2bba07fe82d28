package regions

import (
	"testing"
	"testing/synctest"
	"time"
)

// A connection sends 14,600 bytes in its first round trip and twice as much in each further one. After a
// pause it begins again.
func TestSlowStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rtt = 100 * time.Millisecond
		var w window
		send := func() time.Duration {
			start := time.Now()
			for range (1 << 20) / 1460 {
				w.admit(1460, rtt)
			}
			return time.Since(start)
		}
		for _, want := range []time.Duration{6 * rtt, 0, 6 * rtt} {
			if took := send(); took != want {
				t.Errorf("1 MiB took %v, want %v", took, want)
			}
			if want == 0 {
				time.Sleep(time.Second) // in the bubble's time
			} else {
				time.Sleep(rtt)
			}
		}
	})
}
