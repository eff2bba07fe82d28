package run

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"rookery/admin"
	"rookery/internal/object"
	"rookery/internal/origin"
	"rookery/internal/savings"
)

// openLedger starts to count. The ledger gets its disk in the background, because a disk that fails
// does not keep a node from serving.
func (n *Node) openLedger(context.Context) error {
	n.ledger = savings.New(savings.Options{Depth: n.cfg.Savings.PrefixDepth, Log: n.log})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		n.keepLedger(ctx)
	}()
	n.onClose("savings ledger", func(context.Context) error {
		cancel()
		<-done
		return nil
	})
	return nil
}

// keepLedger stores the ledger regularly until ctx ends, and a last time then. If the disk loses
// the ledger, a new one begins.
func (n *Node) keepLedger(ctx context.Context) {
	for {
		disk, err := n.store.Durable(ctx, "savings")
		if err != nil {
			return // ctx has ended
		}
		lost := disk.Lost()
		if err := n.ledger.Attach(disk); err != nil {
			n.log.Warn("opening the savings ledger failed, the next attempt is in a minute", "err", err)
			lost = nil
		}
		if !n.storeLedger(ctx, lost) {
			return
		}
	}
}

// storeLedger stores the ledger every savings.FlushInterval. It returns true when the ledger needs a disk: because
// this one has lost its data, or after a minute if lost is nil. It returns false when ctx ends.
func (n *Node) storeLedger(ctx context.Context, lost <-chan struct{}) bool {
	interval := savings.FlushInterval
	if lost == nil {
		interval = time.Minute
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-lost:
			return true
		case <-ctx.Done():
		case <-tick.C:
			if lost == nil {
				return true
			}
		}
		if err := n.ledger.Flush(); err != nil {
			n.log.Warn("storing the savings ledger failed", "err", err)
		}
		n.dropOwnCopy(ctx)
		if ctx.Err() != nil {
			return false
		}
	}
}

// countS3 returns the function that counts a bucket's requests to S3.
func (n *Node) countS3(configured string) func(bucket, name string, u origin.Usage) {
	n.zoneBytes(configured) // so that /metrics has it from the start
	refusedClients := n.metrics.GetOrCreateCounter(fmt.Sprintf("rookery_origin_refused_clients_total{bucket=%q}", configured))
	return func(bucket, name string, u origin.Usage) {
		if u.RefusedClients > 0 {
			refusedClients.Add(u.RefusedClients)
			return
		}
		n.ledger.Add(bucket, name, savings.Counts{
			savings.S3Gets: uint64(u.Gets), savings.S3Heads: uint64(u.Heads), savings.S3Lists: uint64(u.Documents),
			savings.S3Errors: uint64(u.Errors), savings.S3Bytes: uint64(u.Bytes),
			savings.S3FailedReads: uint64(min(u.Errors, u.Gets+u.Heads)), savings.S3FailedLists: uint64(min(u.Errors, u.Documents)),
		})
	}
}

// countZoneBytes counts bytes from a node in another zone, if both zones are known.
func (n *Node) countZoneBytes(node string, key object.Key, bytes int64) {
	if n.addZoneBytes(node, key, bytes) {
		n.forecast.ReadFromZone(bytes)
	}
}

// addZoneBytes adds bytes to the ledger and the metrics if the node is in another zone, and reports whether it is.
func (n *Node) addZoneBytes(node string, key object.Key, bytes int64) bool {
	own, other := n.cfg.Node.Zone, n.members.Zone(node)
	if own == "" || other == "" || own == other {
		return false
	}
	n.ledger.Add(key.Bucket, key.Name, savings.Counts{savings.ZoneBytes: uint64(bytes)})
	n.zoneBytes(n.bucketSettings(key.Bucket).Name).AddInt64(bytes)
	return true
}

// prices returns the prices in use and their currency.
func (n *Node) prices() (savings.Prices, string) {
	p := &n.current().cfg.Prices
	return pricesOf(p), p.Currency
}

// sharedSize returns the size of the largest objects that have one owner for all zones, with
// cluster.spread: auto. The prices may change at any time.
func (n *Node) sharedSize() int64 {
	prices, _ := n.prices()
	return prices.SharedSize()
}

// savings adds up the ledgers of all nodes.
func (n *Node) savings(ctx context.Context, q savings.Query) (admin.Ledgers, error) {
	all := admin.Ledgers{Synthetic: n.histories.synthetic.Load(), Warnings: n.zoneWarnings()}
	all.Prices, all.Currency = n.prices()
	sums, err := n.ledger.Sums(q)
	if err != nil {
		return all, err
	}
	query := url.Values{
		"from": {strconv.FormatInt(q.From.Unix(), 10)}, "to": {strconv.FormatInt(q.To.Unix(), 10)}, "by": {string(q.By)},
	}
	all.Nodes, all.Missing = n.mesh.GetFromOthers(ctx, savingsPath, query, func(_ string, body []byte) error {
		more, err := savings.DecodeSums(body)
		sums = append(sums, more...)
		return err
	})
	all.Nodes, all.Sum = append(all.Nodes, n.cfg.Node.Name), savings.Merge(sums)
	return all, nil
}

// savingsPath is the path at which nodes give each other their sums.
const savingsPath = "/savings"

// answerSavings gives another node the sum of this node's ledger.
func (n *Node) answerSavings(w http.ResponseWriter, r *http.Request) {
	from, errFrom := strconv.ParseInt(r.FormValue("from"), 10, 64)
	to, errTo := strconv.ParseInt(r.FormValue("to"), 10, 64)
	q := savings.Query{From: time.Unix(from, 0), To: time.Unix(to, 0), By: savings.Group(r.FormValue("by"))}
	if errFrom != nil || errTo != nil {
		http.Error(w, "want from and to in seconds since 1970", http.StatusBadRequest)
		return
	}
	sums, err := n.ledger.Sums(q)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	_, _ = w.Write(savings.EncodeSums(sums)) // fails only if the other node has disconnected
}
