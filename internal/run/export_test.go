package run

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"rookery/gateway"
	"rookery/internal/config"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/ring"
	"rookery/store"
)

// HasChunk reports whether this node has a chunk on its own disk.
func (n *Node) HasChunk(key object.Key, v object.Version, chunk int64) bool {
	return n.store.Has(n.node.Placed(key), v, chunk)
}

// Crash closes the node at once, without a notice to the others and without finishing requests.
func (n *Node) Crash() error {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	errs := []error{n.cluster.Close(), n.publicServer.Close(), n.adminServer.Close()}
	n.closeCouncil() // Close would release the lease
	err := n.Close(ctx)
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return errors.Join(append(errs, err)...)
}

// RingMembers returns the members of this node's ring.
func (n *Node) RingMembers() []string { return n.ring.Load().Members() }

// SetFingerprint sets the fingerprint of the ring scheme, as if the node were of another
// version.
func (o *Options) SetFingerprint(fingerprint string) { o.fingerprint = fingerprint }

// SetFileInterval sets how often a node checks its files.
func (o *Options) SetFileInterval(every time.Duration) { o.fileInterval = every }

// WrapReader wraps the reader between the gateway's guards and the buckets.
func (o *Options) WrapReader(reader func(gateway.Reader) gateway.Reader) { o.reader = reader }

// ConnectionsWithin returns how many connections clients may have if the process may open this
// many files.
func ConnectionsWithin(cfg *config.Config, files int) int { return connectionsWithin(cfg, files) }

// OpenFiles returns how many files this process may open.
func OpenFiles() int { return openFiles() }

// ReopenCouncil lets a single node rejoin the council on a disk that has lost the council's
// log, until ctx ends. joined reports whether it has succeeded.
func ReopenCouncil(ctx context.Context, s *store.Store) (joined func() bool, ended <-chan error) {
	n := &Node{
		cfg: &config.Config{Node: config.Node{Name: "alone"}}, log: slog.New(slog.DiscardHandler), metrics: metrics.NewSet(),
		store: s, ring: new(ring.Ring), purges: purge.NewState(),
	}
	lost, done := make(chan struct{}), make(chan error, 1)
	close(lost)
	go func() {
		err := n.joinCluster(ctx)
		if err == nil {
			n.reopenCouncil(ctx, lost)
			n.closeCouncil()
		}
		done <- errors.Join(err, n.Close(context.WithoutCancel(ctx)))
	}()
	return func() bool { _, err := n.council.get(); return err == nil }, done
}

// Announce applies a list on all nodes.
func (n *Node) Announce(l *object.Listing) {
	l.Place = n.node.Placed(object.Key{Bucket: l.Bucket}).Place
	n.node.Announce(l)
}
