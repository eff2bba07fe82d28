package tiers

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"reflect"
	"slices"
	"testing"
	"time"

	"rookery/internal/object"
)

var recordKey = object.Key{Bucket: "b", Name: "k", OriginID: 7}

func sampleRecord(t testing.TB, change func(*object.Info)) (object.Info, []byte) {
	info := object.Info{
		Version: object.VersionOf(`"e"`, 5), Size: 5, ETag: `"e"`, Validated: time.Unix(1_700_000_000, 5).UTC(),
		Header: []object.Field{{Name: "Content-Type", Value: "text/plain"}}, PurgeIndex: object.PurgeIndex{Council: [16]byte{1}, Applied: 9},
	}
	change(&info)
	record, err := encodeRecord(recordKey, &info, func(body []byte) error { copy(body, "hello"); return nil })
	if err != nil {
		t.Fatal(err)
	}
	return info, record
}

func withSum(b []byte) []byte {
	return binary.LittleEndian.AppendUint32(slices.Clip(b), crc32.Checksum(b, castagnoli))
}

func TestOnlyAnIntactRecordOfTheKeyIsDecoded(t *testing.T) {
	want, record := sampleRecord(t, func(*object.Info) {})
	if info, body, err := decodeRecord(recordKey, record); err != nil || string(body) != "hello" || !reflect.DeepEqual(info, want) {
		t.Fatalf("got %+v, %q, %v", info, body, err)
	}
	refuse := func(what string, key object.Key, b []byte) {
		if _, _, err := decodeRecord(key, b); err == nil {
			t.Errorf("%s is accepted: %x", what, b)
		}
	}
	for i := range record {
		changed := bytes.Clone(record)
		changed[i] ^= 1
		refuse("a changed record", recordKey, changed)
		refuse("a cut record", recordKey, record[:i])
	}
	refuse("the record of another S3 bucket", object.Key{Bucket: "b", Name: "k", OriginID: 8}, record)
	content := record[:len(record)-recordSumBytes]
	refuse("a later format", recordKey, withSum(append([]byte{recordFormat + 1}, content[1:]...)))
	refuse("a short body", recordKey, withSum(content[:len(content)-1]))
	header := func(name, value string) func(*object.Info) {
		return func(i *object.Info) { i.Header = []object.Field{{Name: name, Value: value}} }
	}
	for what, change := range map[string]func(*object.Info){
		"a weak ETag":            func(i *object.Info) { i.ETag, i.Version = `W/"e"`, object.VersionOf(`W/"e"`, 5) },
		"a line in the ETag":     func(i *object.Info) { i.ETag, i.Version = "\"\n\"", object.VersionOf("\"\n\"", 5) },
		"another version":        func(i *object.Info) { i.Version[0]++ },
		"a replica's answer":     func(i *object.Info) { i.Replica = true },
		"a line in a value":      header("A", "b\r\nC: d"),
		"a colon in a name":      header("A: b", "c"),
		"a length in the fields": header("content-length", "1"),
	} {
		_, forged := sampleRecord(t, change)
		refuse(what, recordKey, forged)
	}
}

func FuzzDecodeRecord(f *testing.F) {
	_, record := sampleRecord(f, func(*object.Info) {})
	f.Add(record[:len(record)-recordSumBytes])
	f.Fuzz(func(t *testing.T, content []byte) {
		info, body, err := decodeRecord(recordKey, withSum(content))
		if err != nil {
			return
		}
		again, err := encodeRecord(recordKey, &info, func(b []byte) error { copy(b, body); return nil })
		if err != nil || len(again) > len(body)+Overhead {
			t.Fatalf("%d bytes for a body of %d: %v", len(again), len(body), err)
		}
		same, sameBody, err := decodeRecord(recordKey, again)
		if err != nil || !reflect.DeepEqual(same, info) || !bytes.Equal(sameBody, body) {
			t.Fatalf("%+v became %+v: %v", info, same, err)
		}
	})
}
