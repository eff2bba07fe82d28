package council

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"rookery/internal/lib/wire"
	"rookery/internal/purge"
)

// The kinds of entries in the log. Their numbers and layouts are stored on disks and
// sent between nodes, so a new kind needs a new number. A node skips unknown kinds.
const (
	entryPurges = 1 // purges that share one log index, and are all hard or all soft
	entryTick   = 2 // a lease length, optionally followed by a term and the members that hold no lease
	entryMerge  = 3 // replaces a bucket's purge marks up to a given index with a single mark; writers may follow
)

var errEntry = errors.New("malformed entry")

// encodeOrders encodes orders that are all soft or all hard.
func encodeOrders(orders []purge.Order) []byte {
	b := []byte{entryPurges, 0}
	if len(orders) > 0 && orders[0].Soft {
		b[1] = 1
	}
	b = binary.AppendUvarint(b, uint64(len(orders)))
	for i := range orders {
		b = wire.AppendText(b, orders[i].ID)
		b = appendScopes(b, orders[i].Scopes)
	}
	return b
}

// appendScopes encodes the scopes of a purge, that is, the sets of objects that it covers. sumOf hashes this encoding
// to compare purges.
func appendScopes(b []byte, scopes []purge.Scope) []byte {
	b = binary.AppendUvarint(b, uint64(len(scopes)))
	for _, s := range scopes {
		b = append(b, byte(s.Kind))
		b = wire.AppendText(b, s.Bucket)
		b = wire.AppendText(b, s.Name)
	}
	return b
}

func encodeTick(lease time.Duration) []byte {
	return binary.LittleEndian.AppendUint64([]byte{entryTick}, uint64(lease))
}

// encodeHorizon encodes the leader's term and a horizon for the raft.Log.Extensions of a tick. The horizon is a log
// index (see horizon.go), and must be valid for all members.
func encodeHorizon(term, horizon uint64) []byte {
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, term), horizon)
}

// decodeHorizon returns the horizon (a log index) that encodeHorizon stored in a tick's Extensions. term is the term of
// the tick's log entry. The result is 0 if the tick has no horizon, or if the horizon was computed in a different term.
func decodeHorizon(extensions []byte, term uint64) uint64 {
	if r := wire.NewReader(extensions); r.Uint64() == term {
		return r.Uint64()
	}
	return 0
}

func encodeMerge(bucket string, upTo uint64) []byte {
	return wire.AppendText(binary.LittleEndian.AppendUint64([]byte{entryMerge}, upTo), bucket)
}

// decodeOrders decodes a log entry of the kind entryPurges. b is the entry's data after the first byte, which holds the
// kind.
func decodeOrders(b []byte) ([]purge.Order, error) {
	r := wire.NewReader(b)
	soft := r.Byte() == 1
	orders := make([]purge.Order, 0, r.Count())
	for range cap(orders) {
		o := purge.Order{ID: r.Text(), Soft: soft}
		o.Scopes = make([]purge.Scope, 0, r.Count())
		for range cap(o.Scopes) {
			o.Scopes = append(o.Scopes, purge.Scope{Kind: purge.Kind(r.Byte()), Bucket: r.Text(), Name: r.Text()})
		}
		if r.Failed() {
			break
		}
		orders = append(orders, o)
	}
	if !r.Done() {
		return nil, fmt.Errorf("orders: %w", errEntry)
	}
	return orders, nil
}

// decodeAny decodes and checks a log entry of purges that another node has sent.
func decodeAny(b []byte) ([]purge.Order, error) {
	if len(b) == 0 || b[0] != entryPurges {
		return nil, errEntry
	}
	orders, err := decodeOrders(b[1:])
	if err != nil {
		return nil, err
	}
	if err := checkOrders(orders); err != nil {
		return nil, err
	}
	return orders, nil
}

func checkOrders(orders []purge.Order) error {
	for i := range orders {
		if err := orders[i].Check(); err != nil {
			return err
		}
	}
	return nil
}

// Limits for one log entry. Orders are batched up to these limits.
const (
	maxEntryOrders = 1000
	maxEntryBytes  = 256 << 10
)

// sizeOf returns an upper bound of the bytes that an order adds to an entry.
func sizeOf(o *purge.Order) int {
	size := len(o.ID) + 8 + sizeOfDetails(o)
	for _, s := range o.Scopes {
		size += len(s.Bucket) + len(s.Name) + 8
	}
	return size
}

// batches splits a list of purges into batches, without reordering the purges. Each batch fits into one log entry, and
// its purges are all hard or all soft.
func batches(orders []purge.Order) [][]purge.Order {
	var cut [][]purge.Order
	for start := 0; start < len(orders); {
		end, size := start, 0
		for end < len(orders) && orders[end].Soft == orders[start].Soft && end-start < maxEntryOrders {
			size += sizeOf(&orders[end])
			if size > maxEntryBytes && end > start {
				break
			}
			end++
		}
		cut = append(cut, orders[start:end])
		start = end
	}
	return cut
}
