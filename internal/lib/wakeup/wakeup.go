// Package wakeup wakes a goroutine that waits on a channel with room for one.
package wakeup

// Send never blocks. It does nothing if the receiver has not taken the last wake-up yet.
func Send(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
