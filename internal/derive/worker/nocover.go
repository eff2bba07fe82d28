//go:build !cover

package worker

// environment returns the variables of a worker: none, because the node's may hold secrets.
func environment() []string { return []string{} }

// dismiss ends a worker that has no job.
func (w *process) dismiss() { w.kill() }
