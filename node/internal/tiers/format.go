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

// Overhead is the most that a record has beside the object's bytes.
const Overhead = object.MaxInfoBytes + 64

// A record in a Tier has these fields. Nodes of several releases may share it, so another layout needs another format.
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

// isRecordable reports whether a record may have this info. Without a strong ETag S3 could not confirm it, and a
// replica other than the first may lag behind.
func isRecordable(info *object.Info) bool {
	return info.Strong() && !info.Replica && !info.Unchanged && info.Version == object.VersionOf(info.ETag, info.Size)
}

// encodeRecord returns a record. fill copies the object's bytes into it.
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

// decodeRecord returns the info and the bytes in a record of the key. The bytes are a part of record.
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

// breaksResponse reports whether an info would add lines to a response, or move its end. S3's never do, but records
// may be unsealed.
func breaksResponse(info *object.Info) bool {
	return !httpguts.ValidHeaderFieldValue(info.ETag) || slices.ContainsFunc(info.Header, func(f object.Field) bool {
		switch strings.ToLower(f.Name) {
		case "connection", "content-length", "content-range", "transfer-encoding":
			return true
		}
		return !httpguts.ValidHeaderFieldName(f.Name) || !httpguts.ValidHeaderFieldValue(f.Value)
	})
}
