package tiers

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"rookery/internal/lib/wire"
	"rookery/internal/object"
)

// Overhead is the maximum number of bytes by which an object's record in a tier is larger than the object itself.
const Overhead = object.MaxInfoBytes + 64

// A record in a Tier has the following fields. Nodes of different releases may share a tier, so a change of the layout
// needs a new recordFormat.
//
//	1 byte    recordFormat
//	16 bytes  the key's hash
//	uvarint   the length of the info
//	          the info, with its purge index and its time of validation
//	          all bytes of the object
//	4 bytes   the CRC32C of everything before
const (
	recordFormat   = 1
	recordSumBytes = 4
)

var (
	errRecord  = errors.New("malformed record")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// isRecordable reports whether an object's info may be written to a tier. The info needs a strong ETag, so that S3 can
// confirm the info later. The info must also come from the bucket's first replica, because other replicas may lag
// behind.
func isRecordable(info *object.Info) bool {
	return info.Strong() && !info.Replica && !info.Unchanged && info.Version == object.VersionOf(info.ETag, info.Size)
}

// encodeRecord returns the encoded record of an object. The callback fill must copy the object's bytes into the slice
// that it is given.
func encodeRecord(key object.Key, info *object.Info, fill func(body []byte) error) ([]byte, error) {
	encoded, err := info.Append(nil)
	if err != nil {
		return nil, err
	}
	hash := key.Hash()
	head := wire.AppendText(append([]byte{recordFormat}, hash[:]...), string(encoded))
	end := len(head) + int(info.Size)
	record := make([]byte, end, end+recordSumBytes)
	if err := fill(record[copy(record, head):]); err != nil {
		return nil, err
	}
	return binary.LittleEndian.AppendUint32(record, crc32.Checksum(record, castagnoli)), nil
}

// decodeRecord parses the key's record, and returns the object's info and bytes. body is a subslice of record.
func decodeRecord(key object.Key, record []byte) (info object.Info, body []byte, err error) {
	end := len(record) - recordSumBytes
	if end < 0 || crc32.Checksum(record[:end], castagnoli) != binary.LittleEndian.Uint32(record[end:]) {
		return object.Info{}, nil, errRecord
	}
	r, hash := wire.NewReader(record[:end]), key.Hash()
	if r.Byte() != recordFormat || !slices.Equal(r.Next(uint64(len(hash))), hash[:]) {
		return object.Info{}, nil, errRecord
	}
	info, err = object.DecodeInfo(r.Bytes())
	if err != nil || info.Size != int64(len(r.Rest())) || !isRecordable(&info) || breaksResponse(&info) {
		return object.Info{}, nil, errRecord
	}
	return info, r.Rest(), nil
}

// breaksResponse reports whether an info's headers would inject header lines into the HTTP response to a client, or
// change that response's framing. Headers from S3 are always safe. The check is for forged records: if a tier is
// configured without a secret, anyone who can write to the tier can forge a record.
func breaksResponse(info *object.Info) bool {
	return !httpguts.ValidHeaderFieldValue(info.ETag) || slices.ContainsFunc(info.Header, func(f object.Field) bool {
		switch strings.ToLower(f.Name) {
		case "connection", "content-length", "content-range", "transfer-encoding":
			return true
		}
		return !httpguts.ValidHeaderFieldName(f.Name) || !httpguts.ValidHeaderFieldValue(f.Value)
	})
}
