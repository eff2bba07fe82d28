package audit

import (
	"cmp"
	"errors"
	"io"
	"log/slog"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

// ErrLost means that an output dropped an entry, because its buffer was full or the log closed.
var ErrLost = errors.New("the audit log cannot accept the entry")

// Options configure a Log. Only Outputs is required.
type Options struct {
	Node    string // name of this node, for every entry
	Outputs []Output
	Log     *slog.Logger
	Metrics *metrics.Set
	Now     func() time.Time
}

// Output is a destination of entries. It has a buffer of its own, so that a slow one does not delay the others.
type Output struct {
	Name string // in the node's log
	// To gets whole lines. If it returns an error, the lines after the returned number of bytes are written
	// again.
	To io.WriteCloser
	// Accepts selects the entries; nil selects all.
	Accepts func(Entry) bool
	// Blocking makes Record wait for up to Wait while the buffer is full. It is for disks.
	Blocking bool
	// Collect is how long entries wait for others, so that one write has many. 0 writes them at once.
	Collect time.Duration
	// Size is the limit of one write in bytes. Entries do not wait longer once there are so many. 0 is 64 KiB.
	Size int
}

// Log writes entries to its outputs in the background. A nil Log discards them. It is safe for
// concurrent use.
type Log struct {
	o      Options
	lost   *metrics.Counter
	queues []*queue
}

// Register creates the log's counters, so that they are exported even without a log.
func Register(set *metrics.Set) (errors, lost *metrics.Counter) {
	return set.GetOrCreateCounter("rookery_audit_errors_total"), set.GetOrCreateCounter("rookery_audit_lost_total")
}

// New starts a log. The caller must close it.
func New(o Options) *Log {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Metrics = cmp.Or(o.Metrics, metrics.NewSet())
	if o.Now == nil {
		o.Now = time.Now
	}
	l := &Log{o: o}
	failures, lost := Register(o.Metrics)
	l.lost = lost
	for _, to := range o.Outputs {
		l.queues = append(l.queues, startQueue(to, o.Log.With("output", to.Name), failures, lost))
	}
	return l
}

// Record adds the time and the node to an entry and buffers it. ErrLost means that an output dropped the
// entry.
func (l *Log) Record(e Entry) error {
	if l == nil {
		return nil
	}
	e.Time, e.Node = l.o.Now().UTC(), l.o.Node
	line := e.line()
	var err error
	for _, q := range l.queues {
		if q.Accepts != nil && !q.Accepts(e) {
			continue
		}
		if !q.add(line) {
			l.lost.Inc()
			err = ErrLost
		}
	}
	return err
}

// Close writes the buffered entries and closes the outputs. It gives up on those that have stalled. Later entries are
// dropped.
func (l *Log) Close() error {
	if l == nil {
		return nil
	}
	var errs []error
	for _, q := range l.queues {
		q.stop() // all of them write their last entries at the same time
	}
	deadline := time.Now().Add(closeWithin)
	for _, q := range l.queues {
		errs = append(errs, q.close(deadline))
	}
	return errors.Join(errs...)
}
