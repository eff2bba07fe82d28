package council

import (
	"encoding/binary"

	"rookery/internal/lib/wire"
	"rookery/internal/purge"
)

// The details of a purge (purge.Details, such as its cause) are stored in raft.Log.Extensions, so that they are
// committed together with the purge and the layout of the log entry's data does not change. If they had a log entry of
// their own, a snapshot or a change of the leader could part them from their purge, and nodes would then disagree.
//
// The encoding begins with the byte detailsFormat. Then comes one item for each scope (set of purged objects) that has
// details. An item is the scope's position among all scopes of the log entry, followed by the details.
const detailsFormat = 1

// encodeDetails encodes the details (such as the cause) of the given purges. It returns nil if no purge has details.
func encodeDetails(orders []purge.Order, hasEvents func(bucket string) bool) (b []byte) {
	var number uint64
	for i := range orders {
		for j, scope := range orders[i].Scopes {
			d := orders[i].DetailsOf(j)
			if d != (purge.Details{}) && d.Cause != purge.Quiet && !hasEvents(scope.Bucket) {
				// This node has no events enabled for the bucket, so drop all details except the origin ID. Another
				// node may have events enabled for a bucket that has the same name but holds different objects, and
				// needs the ID to tell the two apart.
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

// attachDetails decodes the details in b and attaches them to the orders (purges) of a log entry. It ignores malformed
// details, because they must not stop a purge.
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
