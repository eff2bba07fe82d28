package peer

import (
	"log/slog"
	"sync"
	"time"
)

// refusalMemory is how long a client sends no requests to a node after a refusal. The time is long enough to avoid many
// futile handshakes, and short enough that the client soon notices when the node has been upgraded.
const refusalMemory = 3 * time.Second

// upgradeHint tells the operator what to do about refusedProtocol.
const upgradeHint = "the releases of the two nodes are too far apart: " +
	"upgrade one release at a time, or stop all nodes at once"

// refusals records the nodes that this node has refused, or that have refused it. It logs a refusal only once for each
// combination of node and reason.
type refusals struct {
	now func() time.Time
	log *slog.Logger

	mu    sync.Mutex
	nodes map[string]*refused
}

type refused struct {
	why    *refusal
	until  time.Time
	logged [reasons]bool
}

func newRefusals(now func() time.Time, log *slog.Logger) *refusals {
	return &refusals{now: now, log: log, nodes: make(map[string]*refused)}
}

// recall returns the last refusal between this node and the given node, or nil if there was none within refusalMemory.
func (r *refusals) recall(node string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := r.nodes[node]; n != nil && r.now().Before(n.until) {
		return n.why
	}
	return nil
}

// record stores a refusal between this node and the given node, in either direction.
func (r *refusals) record(node string, why *refusal) {
	r.mu.Lock()
	n := r.nodes[node]
	if n == nil {
		n = &refused{}
		r.nodes[node] = n
	}
	n.why, n.until = why, r.now().Add(refusalMemory)
	kind := min(why.why, reasons-1)
	logged := n.logged[kind]
	n.logged[kind] = true
	r.mu.Unlock()
	if logged {
		return
	}
	fields := []any{"peer", node, "reason", why.why.String()}
	if why.why == refusedProtocol {
		fields = append(fields, "hint", upgradeHint)
	}
	r.log.Warn("refused to exchange objects with a peer", fields...)
}

// forget deletes the record of a node after a successful handshake.
func (r *refusals) forget(node string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.nodes, node)
}
