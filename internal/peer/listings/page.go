package listings

import (
	"encoding/binary"
	"time"

	"rookery/internal/lib/wire"
	"rookery/internal/object"
)

// maxFields limits the HTTP header fields of a decoded page. A real response to a list request has fewer fields.
const maxFields = 16

// encodeQuery encodes the request for a page of a list.
func encodeQuery(q *object.Query, onlyIfCached bool) []byte {
	l := &q.List
	dst := binary.AppendUvarint(wire.AppendText(nil, q.Key.Bucket), q.Key.OriginID)
	for _, text := range [...]string{l.Prefix, l.Delimiter, l.After, l.Token} {
		dst = wire.AppendText(dst, text)
	}
	dst = binary.AppendVarint(dst, int64(l.MaxKeys))
	isV1 := q.Operation == object.ListObjects
	for _, flag := range [...]bool{l.URLEncoded, l.FetchOwner, l.RestoreStatus, isV1, onlyIfCached} {
		dst = appendFlag(dst, flag)
	}
	return dst
}

func decodeQuery(message []byte) (q object.Query, onlyIfCached bool, err error) {
	r := newReader(message)
	q.Key = object.Key{Bucket: r.Text(), OriginID: r.Uvarint()}
	q.List = object.List{
		Prefix: r.Text(), Delimiter: r.Text(), After: r.Text(), Token: r.Text(), MaxKeys: int(r.Varint()),
		URLEncoded: r.flag(), FetchOwner: r.flag(), RestoreStatus: r.flag(),
	}
	if r.flag() {
		q.Operation = object.ListObjects
	}
	onlyIfCached = r.flag()
	return q, onlyIfCached, r.end()
}

// encodeHead encodes a page's metadata, without its text. The page's age is measured at the time when the request
// arrived.
func encodeHead(a *object.Result, arrived time.Time) []byte {
	dst := binary.AppendVarint(nil, int64(max(0, arrived.Sub(a.Info.Validated))))
	dst = wire.AppendText(dst, string(a.Info.PurgeIndex.Append(nil)))
	dst = appendFlag(appendFlag(appendFlag(dst, a.Info.Replica), a.Collapsed), a.Outcome == object.Hit)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, uint64(a.Length)), uint64(len(a.Info.Header)))
	for _, f := range a.Info.Header {
		dst = wire.AppendText(wire.AppendText(dst, f.Name), f.Value)
	}
	return dst
}

// decodeHead decodes a page's metadata into a result without a body. It subtracts the page's age from the time at which
// this node sent its request, so that transit time never makes a page seem younger than it is.
func decodeHead(message []byte, sent time.Time) (*object.Result, error) {
	r := newReader(message)
	a := &object.Result{Outcome: object.Miss}
	a.Info.Validated = sent.Add(-r.duration())
	index := r.Bytes()
	if len(index) != object.PurgeIndexBytes {
		return nil, errMalformed
	}
	a.Info.PurgeIndex, a.Info.Replica, a.Collapsed = object.DecodePurgeIndex(index), r.flag(), r.flag()
	if r.flag() {
		a.Outcome = object.Hit
	}
	a.Length = int64(r.UpTo(maxMessageBytes))
	for range r.UpTo(maxFields) {
		a.Info.Header = append(a.Info.Header, object.Field{Name: r.Text(), Value: r.Text()})
	}
	if err := r.end(); err != nil {
		return nil, err
	}
	return a, nil
}
