package run

import (
	"cmp"
	"context"
	"encoding/hex"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"rookery/cluster"
	"rookery/internal/mesh"
)

// ledgerPath is the path at which nodes keep copies of each other's savings ledgers.
const ledgerPath = "/savings/ledger"

// ledgerTimeout limits the time for a copy of the ledger.
const ledgerTimeout = 10 * time.Second

// prepareLedgerHandOver makes Close hand a copy of the savings ledger to another node, after the last
// answer to a client. So the counts remain if this node does not return.
func (n *Node) prepareLedgerHandOver(context.Context) error {
	if n.cfg.Cluster.Alone() {
		return nil
	}
	n.onClose("hand-over of the savings ledger", func(ctx context.Context) error {
		for _, to := range n.ledgerHolders() {
			err := n.handOverLedger(ctx, to)
			if err == nil {
				break
			}
			n.log.Warn("handing the savings ledger over failed", "to", to, "err", err)
		}
		return nil
	})
	return nil
}

// maxHolders is how many nodes are asked at most to keep a copy.
const maxHolders = 2

// ledgerHolders returns the nodes that may get the copy, the best first: those with the lowest names, since a
// StatefulSet removes the highest first. A shorter name is lower, so rook-2 comes before rook-10.
func (n *Node) ledgerHolders() []string {
	members, _ := n.members.All()
	var names []string
	for _, m := range members {
		if m.Name != n.cfg.Node.Name && m.State == cluster.Ready {
			names = append(names, m.Name)
		}
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b)) })
	return names[:min(len(names), maxHolders)]
}

func (n *Node) handOverLedger(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()
	if err := n.ledger.SetHolder(to); err != nil {
		return err
	}
	read, write := io.Pipe()
	defer read.Close() // ends Export if the request fails
	go func() { write.CloseWithError(n.ledger.Export(write)) }()
	_, err := n.mesh.Do(ctx, mesh.Request{Method: http.MethodPost, Node: to, Path: ledgerPath, Body: read})
	return err
}

// keepCopy stores the copies that another node sends.
func (n *Node) keepCopy(w http.ResponseWriter, r *http.Request) {
	if err := n.ledger.Import(r.Body); err != nil {
		n.log.Warn("storing a copy of another node's savings ledger failed", "err", err)
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// dropOwnCopy has the copy of this node's ledger deleted, once the node has returned.
func (n *Node) dropOwnCopy(ctx context.Context) {
	if n.cfg.Cluster.Alone() || !n.Ready() {
		return
	}
	holder, disk := n.ledger.Holder()
	if holder == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()
	query := url.Values{"disk": {hex.EncodeToString(disk[:])}}
	_, err := n.mesh.Do(ctx, mesh.Request{Method: http.MethodDelete, Node: holder, Path: ledgerPath, Query: query})
	if err == nil {
		err = n.ledger.SetHolder("")
	}
	if err != nil {
		n.log.Debug("deleting the copy of the savings ledger failed; it will be tried again", "holder", holder, "err", err)
	}
}

// dropCopy deletes the copy of a node that has returned.
func (n *Node) dropCopy(w http.ResponseWriter, r *http.Request) {
	var disk [16]byte
	id, err := hex.DecodeString(r.FormValue("disk"))
	if err != nil || copy(disk[:], id) != len(disk) {
		http.Error(w, "want the id of a disk", http.StatusBadRequest)
		return
	}
	if err := n.ledger.DropCopy(disk); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}
