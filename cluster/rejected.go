package cluster

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/VictoriaMetrics/metrics"
)

// rejectedPause is the minimum time between log messages for the same reason.
const rejectedPause = time.Minute

// rejected counts gossip that memberlist has rejected because it is not from this
// cluster. memberlist only reports it in its log, with one line per packet, so anyone who
// can reach the port could fill the disk. rejected limits these lines.
type rejected struct {
	now   func() time.Time
	log   *slog.Logger
	kinds [len(rejectReasons)]*metrics.Counter

	mu     sync.Mutex
	logged [len(rejectReasons)]time.Time
}

// rejectReasons lists the texts in memberlist's log (v0.7.0, net.go and security.go), the
// label of the metric, and the explanation for the log. The first match counts.
var rejectReasons = [...]struct{ reason, line, means string }{
	{"label", "unacceptable label", "it has another cluster.label than this node"},
	{
		"key", "no installed keys could decrypt",
		"none of this node's gossip keys decrypts it; check that all nodes have the same keys, " +
			"and that a new key was added everywhere before any node used it",
	},
	{"plain", "remote state is not encrypted", "it is not encrypted"},
	{"malformed", "Decrypt packet failed", "it is not valid gossip"},
	{"malformed", "stream label header", "it is not valid gossip"},
}

func newRejected(o *Options) *rejected {
	s := &rejected{now: o.Now, log: o.Log}
	for i, kind := range rejectReasons {
		s.kinds[i] = o.Metrics.GetOrCreateCounter(fmt.Sprintf("rookery_gossip_refused_total{reason=%q}", kind.reason))
	}
	return s
}

// isRejection reports whether a line of memberlist's log is about rejected gossip. It counts
// such a line, and logs an explanation unless it has done so within rejectedPause.
func (s *rejected) isRejection(line string) bool {
	for i, kind := range rejectReasons {
		if !strings.Contains(line, kind.line) {
			continue
		}
		s.kinds[i].Inc()
		if s.due(i) {
			s.log.Warn("gossip refused: "+kind.means,
				"reason", kind.reason, "detail", strings.TrimPrefix(line, "memberlist: "))
		}
		return true
	}
	return false
}

func (s *rejected) due(kind int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now()
	if last := s.logged[kind]; !last.IsZero() && now.Sub(last) < rejectedPause {
		return false
	}
	s.logged[kind] = now
	return true
}
