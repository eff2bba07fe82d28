// Package redis keeps a node's records in Redis or Valkey: one server, a Redis Cluster, or the master that Sentinel
// names. It owns the connections, the names and the seals. It never looks into a record and never deletes one: the node
// checks each against its purges.
//
// Its libraries, redigo and redisc, add about 0.1 MB to the binary, whereas go-redis would add 10 MB. Neither has
// Sentinel or a deadline for a whole request.
package redis

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

const (
	// maxGets and maxSets limit the requests under way. With large objects there are fewer, so that their values
	// take about getBytes and setBytes.
	maxGets, maxSets   = 32, 8
	getBytes, setBytes = 32 << 20, 16 << 20
	// grace is how much longer than Options.Timeout each step of a request may take. A request goes on after its reader
	// has left, so a slow handshake still gives later readers a connection.
	grace = 2 * time.Second
)

// Options are the arguments of Open. Log, Metrics and Now may be nil.
type Options struct {
	Server
	// Secret seals the records. Without one, whoever reaches Redis can read and forge them.
	Secret  string
	Prefix  string        // of names
	TTL     time.Duration // of records, at least a millisecond
	MaxSize int64         // of objects, in bytes; at least 1
	Timeout time.Duration // of Get
	// RecordOverhead is how many bytes longer than its object a record can be.
	RecordOverhead int64

	Log     *slog.Logger
	Metrics *metrics.Set
	Now     func() time.Time
}

// Tier implements node.Tier. Safe for concurrent use.
type Tier struct {
	options    Options
	sealer     sealer
	client     client
	gets, sets *lane

	mu     sync.Mutex // requests start under mu, and only before cancel
	cancel context.CancelFunc
	work   sync.WaitGroup
}

// Open returns a tier without using the network. It fails if Options.CAFile cannot be used. The caller closes the tier.
func Open(o Options) (*Tier, error) {
	if _, err := o.tlsConfig(""); err != nil {
		return nil, err
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
	if o.Now == nil {
		o.Now = time.Now
	}
	t := &Tier{
		options: o, sealer: sealer{o.Prefix, []byte(o.Secret)},
		gets: newLane("get", min(max(getBytes/o.MaxSize, 1), maxGets), &o),
		sets: newLane("set", min(max(setBytes/o.MaxSize, 1), maxSets), &o),
	}
	t.client.dialer = dialer{Server: o.Server, timeout: o.Timeout + grace}
	t.client.ctx, t.cancel = context.WithCancel(context.Background())
	return t, nil
}

// Close closes all connections, and waits for the requests under way, which fail at once. Later requests are
// skipped.
func (t *Tier) Close() {
	t.mu.Lock()
	t.cancel()
	t.mu.Unlock()
	t.work.Wait()
}

// MaxSize returns the size of the largest object.
func (t *Tier) MaxSize() int64 { return t.options.MaxSize }

// addWork adds a request to those that Close waits for. It returns false if the tier is closed.
func (t *Tier) addWork() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isClosed() {
		return false
	}
	t.work.Add(1)
	return true
}

func (t *Tier) isClosed() bool { return t.client.ctx.Err() != nil }
