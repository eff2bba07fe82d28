package council

import (
	"encoding/binary"

	"rookery/internal/lib/wire"
	"rookery/internal/purge"
)

// The details of an entry's orders are stored in raft.Log.Extensions, so that they are committed together with the
// purge and the entry's own layout does not change. Nodes that run 0.2.0 store and replicate that field, but never read
// it.
//
// The encoding begins with the byte detailsFormat. For each scope that has details, the scope's position among all
// scopes of the entry follows, and then its details.
const detailsFormat = 1

// encodeDetails encodes the details of scopes. It returns nil if there are none.
func encodeDetails(orders []purge.Order, hasEvents func(bucket string) bool) (b []byte) {
	var number uint64
	for i := range orders {
		for j, scope := range orders[i].Scopes {
			d := orders[i].DetailsOf(j)
			if d != (purge.Details{}) && d.Cause != purge.Quiet && !hasEvents(scope.Bucket) {
				// This node has no events for the bucket, so drop all details but the origin ID. The ID is still needed
				// because another node may have events for a bucket of the same name that holds different objects.
				d = purge.Details{Origin: d.Origin}
			}
			if d != (purge.Details{}) {
				if b == nil {
					b = []byte{detailsFormat}
				}
				b = d.Append(binary.AppendUvarint(b, number))
			}
			number++
		}
	}
	return b
}

// attachDetails decodes b and attaches the details to the orders of an entry. It ignores malformed details, which must
// not stop a purge.
func attachDetails(orders []purge.Order, b []byte) {
	if len(b) == 0 || b[0] != detailsFormat {
		return
	}
	scopes := 0
	for i := range orders {
		scopes += len(orders[i].Scopes)
	}
	all := make([]purge.Details, scopes)
	for r := wire.NewReader(b[1:]); !r.Done(); {
		number, d := r.Uvarint(), purge.ReadDetails(&r)
		if r.Failed() || number >= uint64(scopes) {
			return
		}
		all[number] = d
	}
	for i := range orders {
		n := len(orders[i].Scopes)
		orders[i].Details, all = all[:n:n], all[n:]
	}
}

// sizeOfDetails returns an upper bound of the bytes that an order's details add to an entry.
func sizeOfDetails(o *purge.Order) (size int) {
	for i := range o.Details {
		d := &o.Details[i]
		size += len(d.ETag) + len(d.Sequencer) + len(d.Version) + 40
	}
	return size
}
