//go:build cover

package worker

import (
	"os"
	"time"
)

// environment tells a worker where to write its counts for make cover.
func environment() []string { return []string{"GOCOVERDIR=" + os.Getenv("GOCOVERDIR")} }

// dismiss lets a worker exit by itself at the end of its input, because a killed process writes no counts.
func (w *process) dismiss() {
	w.closePipes()
	time.AfterFunc(10*time.Second, w.kill)
}
