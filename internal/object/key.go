package object

import (
	"encoding/binary"
	"errors"
	"strconv"
	"strings"

	"github.com/zeebo/xxh3"

	"rookery/internal/lib/wire"
)

// MaxNameBytes is the longest object name that S3 accepts
// (docs.aws.amazon.com, "Creating object key names": 1,024 bytes of UTF-8).
const MaxNameBytes = 1024

// maxKeyPart limits each part of an encoded key, so that a corrupt length cannot cause a large allocation.
const maxKeyPart = 4096

// Key identifies an object: the configured bucket (a route, not the bucket at S3), the object's
// name exactly as in S3, and the version id that a client requested ("" is the current version).
type Key struct {
	Bucket  string
	Name    string
	Version string
	// Part, if not 0, is the number of one part of a multipart upload. Such a key only has an info,
	// with the part's size and its offset in the object. The bytes are stored under the key without
	// Part.
	Part int
	// OriginID identifies the S3 bucket behind the configured one. It changes when the configuration names another
	// bucket, so that the objects of the old bucket are not found for the new one.
	OriginID uint64
	// Variant is "" for the object itself. Otherwise the key names an object that is made from that source, and this
	// is its canonical description, "KIND:REST", of at most MaxVariantBytes. It contains everything that decides the
	// bytes apart from the source, so that any node can make them. Part must be 0. See also SpreadVariant.
	Variant string
}

// IsVersionID reports whether an S3 version ID always names the same version. The ID "null" does not, because each
// write to a bucket without versioning replaces the version with that ID.
func IsVersionID(id string) bool { return id != "" && id != "null" }

// Source returns the key of the object that a variant is made from.
func (k Key) Source() Key {
	k.Variant = ""
	return k
}

// Clone returns a key whose name, version and variant share no memory with k's. A key from a client is a part
// of the whole request, which must not be kept with it.
func (k Key) Clone() Key {
	k.Name, k.Version, k.Variant = strings.Clone(k.Name), strings.Clone(k.Version), strings.Clone(k.Variant)
	return k
}

// MaxPart is the highest part number of S3 (API reference, "UploadPart").
const MaxPart = 10_000

// Hash identifies a key by 128 bits of xxh3 over its canonical bytes. After a lookup by Hash the
// whole key must be compared.
type Hash [16]byte

// AppendCanonical appends the key's canonical bytes to dst: each string after its length, then the
// part number, the origin ID and the variant. Different keys always have different bytes. Releases without variants
// reject the bytes of a variant's key.
func (k Key) AppendCanonical(dst []byte) []byte {
	for _, part := range [...]string{k.Bucket, k.Name, k.Version} {
		dst = binary.AppendUvarint(dst, uint64(len(part)))
		dst = append(dst, part...)
	}
	if k.Variant != "" {
		dst = binary.BigEndian.AppendUint64(binary.AppendUvarint(dst, uint64(k.Part)), k.OriginID)
		return wire.AppendText(dst, k.Variant)
	}
	if k.Part != 0 || k.OriginID != 0 {
		dst = binary.AppendUvarint(dst, uint64(k.Part))
	}
	if k.OriginID != 0 {
		dst = binary.BigEndian.AppendUint64(dst, k.OriginID)
	}
	return dst
}

// Hash returns the key's hash. It does not allocate for keys of usual length.
func (k Key) Hash() Hash {
	var scratch [512]byte
	if len(k.Variant) > len(scratch)/2 {
		return k.longHash()
	}
	return Hash(xxh3.Hash128(k.AppendCanonical(scratch[:0])).Bytes())
}

// longHash is Hash for a variant with a long description. Other keys do not pay for its large frame.
//
//go:noinline
func (k Key) longHash() Hash {
	var scratch [512 + MaxVariantBytes]byte
	return Hash(xxh3.Hash128(k.AppendCanonical(scratch[:0])).Bytes())
}

// ExtentHash is the position of one extent of the key on the ring. Extent 0 belongs to the key's
// owner. The origin ID is ignored, so that an object keeps its owner when that ID changes. All extents of a
// variant belong to one node, which makes them together: the owner of its source, unless it has a spread number.
func (k Key) ExtentHash(extent int64) uint64 {
	if k.Variant != "" {
		number, _, _ := k.Spread()
		k.Variant, extent = "", int64(number)
	}
	k.OriginID = 0
	var scratch [512]byte
	return xxh3.Hash(binary.BigEndian.AppendUint64(k.AppendCanonical(scratch[:0]), uint64(extent)))
}

// String is for logs and errors. Different keys may have the same String.
func (k Key) String() string {
	s := k.Bucket + ":" + k.Name
	if k.Version != "" {
		s += "?versionId=" + k.Version
	}
	if k.Part != 0 {
		s += "?partNumber=" + strconv.Itoa(k.Part)
	}
	if k.Variant != "" {
		s += "#" + k.Variant
	}
	return s
}

var errKey = errors.New("malformed key")

// ParseKey decodes a key that AppendCanonical has encoded. b must contain nothing else.
func ParseKey(b []byte) (Key, error) {
	r := wire.NewReader(b)
	part := func() string { return string(r.Next(r.UpTo(maxKeyPart))) }
	k := Key{Bucket: part(), Name: part(), Version: part()}
	if r.Done() {
		return k, nil
	}
	k.Part = int(r.UpTo(MaxPart))
	if r.Done() && k.Part != 0 {
		return k, nil
	}
	originID := r.Next(8)
	if len(r.Rest()) > 0 {
		if k.Variant = string(r.Next(r.UpTo(MaxVariantBytes))); k.Variant == "" {
			return Key{}, errKey
		}
	}
	if !r.Done() {
		return Key{}, errKey
	}
	if k.OriginID = binary.BigEndian.Uint64(originID); k.OriginID == 0 && k.Variant == "" {
		return Key{}, errKey
	}
	return k, nil
}
