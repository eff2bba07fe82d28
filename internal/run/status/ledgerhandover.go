package status

import (
	"context"
	"encoding/hex"
	"io"
	"net/http"
	"net/url"
	"time"

	"rookery/internal/peer/mesh"
)

// path returns the path at which nodes keep copies of each other's ledgers.
func (k *LedgerKeeper) path() string { return "/" + k.Name + "/ledger" }

// ledgerTimeout limits the time for a copy of the ledger.
const ledgerTimeout = 10 * time.Second

// Register lets other nodes keep copies of their ledgers on this node.
func (k *LedgerKeeper) Register() {
	k.Mesh.Mux().HandleFunc("POST "+k.path(), k.keepCopy)
	k.Mesh.Mux().HandleFunc("DELETE "+k.path(), k.dropCopy)
}

// HandOver sends a copy of the ledger to another node, so the counts remain if this node does not return. Call it
// after the last response to a client. Failures are logged.
func (k *LedgerKeeper) HandOver(ctx context.Context) {
	for _, to := range holders(k.Mesh) {
		err := k.sendCopy(ctx, to)
		if err == nil {
			return
		}
		k.Log.Warn("handing the savings ledger over failed", "ledger", k.Name, "to", to, "err", err)
	}
}

func (k *LedgerKeeper) sendCopy(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()
	if err := k.Ledger.SetHolder(to); err != nil {
		return err
	}
	read, write := io.Pipe()
	defer read.Close() // ends Export if the request fails
	go func() { write.CloseWithError(k.Ledger.Export(write)) }()
	_, err := k.Mesh.Do(ctx, mesh.Request{Method: http.MethodPost, Node: to, Path: k.path(), Body: read})
	return err
}

// keepCopy stores the copies that another node sends.
func (k *LedgerKeeper) keepCopy(w http.ResponseWriter, r *http.Request) {
	if err := k.Ledger.Import(r.Body); err != nil {
		k.Log.Warn("storing a copy of another node's savings ledger failed", "err", err)
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}

// dropOwnCopy has the copy of this node's ledger deleted, once the node has returned.
func (k *LedgerKeeper) dropOwnCopy(ctx context.Context) {
	if !k.InCluster() {
		return
	}
	holder, disk := k.Ledger.Holder()
	if holder == "" {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()
	query := url.Values{"disk": {hex.EncodeToString(disk[:])}}
	_, err := k.Mesh.Do(ctx, mesh.Request{Method: http.MethodDelete, Node: holder, Path: k.path(), Query: query})
	if err == nil {
		err = k.Ledger.SetHolder("")
	}
	if err != nil {
		k.Log.Debug("deleting the copy of the savings ledger failed; it will be tried again",
			"holder", holder, "err", err)
	}
}

// dropCopy deletes the copy of a node that has returned.
func (k *LedgerKeeper) dropCopy(w http.ResponseWriter, r *http.Request) {
	var disk [16]byte
	id, err := hex.DecodeString(r.FormValue("disk"))
	if err != nil || copy(disk[:], id) != len(disk) {
		http.Error(w, "want the id of a disk", http.StatusBadRequest)
		return
	}
	if err := k.Ledger.DropCopy(disk); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}
}
