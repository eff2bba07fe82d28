package object

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/lib/wire"
)

// Version identifies the bytes of one version of an object. Equal versions have equal bytes, so
// chunks with the same Version may be combined.
type Version [16]byte

// VersionOf returns the version for a strong ETag and a size.
func VersionOf(etag string, size int64) Version {
	b := binary.LittleEndian.AppendUint64(make([]byte, 0, 64), uint64(size))
	return Version(xxh3.Hash128(append(b, etag...)).Bytes())
}

// VariantVersion returns a version that identifies both a variant's bytes and the version of its source. This has two
// benefits. A variant's info needs no field for the source's version. And a response body can mix chunks from two jobs
// only if both jobs produced the same bytes.
func VariantVersion(source Version, etag string, size int64) Version {
	return VersionOf(etag+string(source[:]), size)
}

// OnlyVersion returns a unique version, for bytes without a strong ETag, which must not be combined
// with others.
func OnlyVersion() Version {
	var v Version
	rand.Read(v[:])
	return v
}

// Field is one response header, its name in canonical form.
type Field struct{ Name, Value string }

// Info is the metadata of one version of an object. Treat it as immutable once shared.
type Info struct {
	Version      Version
	Size         int64     // bytes
	ETag         string    // as the origin wrote it, with its quotes; "" if it gave none
	LastModified time.Time // in seconds, UTC; zero if the origin gave none
	// Header contains the origin's other header fields that clients may see, in the origin's order.
	// It excludes Content-Length, ETag, Last-Modified, Accept-Ranges and hop-by-hop fields. Date is
	// included only with an Expires, and Age only if another cache gave the response. Validated
	// already accounts for that Age.
	Header []Field
	// Validated is when the request was sent that last confirmed this info, minus the response's Age.
	// Freshness counts from it (RFC 9111 §4.2.3).
	Validated time.Time
	// PurgeIndex is the node's position in the purge log from before the request to the origin.
	PurgeIndex PurgeIndex
	// Replica says that the info came from a replica other than the first, which may lag behind.
	Replica bool
	// Partial says that the info came from a 206, so Header lacks the checksums of the whole object.
	Partial bool
	// Unchanged says of a variant that clients get its source instead. Such a variant is empty, and only nodes see it.
	Unchanged bool
}

// Strong reports whether the version has a strong validator (RFC 9110 §8.8.3). Without one, its
// bytes must come from a single GET, neither resumed nor split.
func (i *Info) Strong() bool { return StrongETag(i.ETag) }

// StrongETag reports whether etag is a well-formed strong entity tag.
func StrongETag(etag string) bool {
	return len(etag) > 2 && etag[0] == '"' && etag[len(etag)-1] == '"' &&
		!strings.Contains(etag[1:len(etag)-1], `"`)
}

// Get returns the first value of the named header field, whose name must be in canonical form, or "".
func (i *Info) Get(name string) string { return valueOf(i.Header, name) }

func valueOf(header []Field, name string) string {
	for _, f := range header {
		if f.Name == name {
			return f.Value
		}
	}
	return ""
}

// Made is the time at which the origin made the response: its Date, which is kept with an Expires, or
// else Validated, which is the same by this node's clock.
func (i *Info) Made() time.Time {
	if date := i.Get("Date"); date != "" {
		if t, ok := ParseDate(date); ok {
			return t
		}
	}
	return i.Validated
}

// IsConfirmedBy reports whether both infos have the same strong ETag and Last-Modified, and no different version ids.
func (i *Info) IsConfirmedBy(other *Info) bool {
	return i.Strong() && i.Version == other.Version && i.LastModified.Equal(other.LastModified) &&
		!i.hasOtherID(other.Get(VersionIDField))
}

// VersionIDField is the header in which S3 names an object's version id.
const VersionIDField = "X-Amz-Version-Id"

// UsableVersionID returns the id by which this version of the key can still be read after an overwrite, or "".
func (i *Info) UsableVersionID(key Key) string {
	id := i.Get(VersionIDField)
	if IsVersionID(id) && key.Version == "" && key.Variant == "" && i.Strong() {
		return id
	}
	return ""
}

// hasOtherID reports whether the info has a version id, and a response names another one.
func (i *Info) hasOtherID(named string) bool {
	own := i.Get(VersionIDField)
	return own != "" && named != "" && own != named
}

// IsVariantOf reports whether the info is that of a variant of this version of an object, with the same headers.
func (i *Info) IsVariantOf(source *Info) bool {
	return i.Version == VariantVersion(source.Version, i.ETag, i.Size) && i.LastModified.Equal(source.LastModified)
}

// Pin returns the part of an Info that another node needs to read exactly this version from S3 or
// its store.
func (i *Info) Pin() Pin {
	return Pin{Version: i.Version, Size: i.Size, ETag: i.ETag, PurgeIndex: i.PurgeIndex}
}

// Pin names one version of an object in a request between nodes.
type Pin struct {
	Version    Version
	Size       int64
	ETag       string
	PurgeIndex PurgeIndex // as Info.PurgeIndex
}

// Strong is Info.Strong for a pin.
func (p *Pin) Strong() bool { return StrongETag(p.ETag) }

// MaxInfoBytes limits an encoded Info, on disk and between nodes. S3 allows 8 KiB of request
// headers for user metadata and system headers together.
const MaxInfoBytes = 64 << 10

const (
	// The first byte of an info is infoFormat plus its flags. The layout is always the same, so older
	// releases only reject the infos with a flag that they do not know.
	infoFormat    = 1
	replicaFlag   = 1
	partialFlag   = 2
	unchangedFlag = 4
	maxInfoFields = 512
)

var errInfo = errors.New("malformed info")

// ErrInfoTooLarge says that the origin's headers exceed the size of an Info.
var ErrInfoTooLarge = fmt.Errorf("response headers larger than %d bytes", MaxInfoBytes)

// Append appends the encoded info to dst. It returns ErrInfoTooLarge if that would take more than
// MaxInfoBytes.
func (i *Info) Append(dst []byte) ([]byte, error) {
	start := len(dst)
	format := byte(infoFormat)
	if i.Replica {
		format += replicaFlag
	}
	if i.Partial {
		format += partialFlag
	}
	if i.Unchanged {
		format += unchangedFlag
	}
	dst = append(dst, format)
	dst = append(dst, i.Version[:]...)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(i.Size))
	dst = appendTime(dst, i.LastModified)
	dst = appendTime(dst, i.Validated)
	dst = i.PurgeIndex.Append(dst)
	dst = wire.AppendText(dst, i.ETag)
	dst = binary.AppendUvarint(dst, uint64(len(i.Header)))
	for _, f := range i.Header {
		dst = wire.AppendText(wire.AppendText(dst, f.Name), f.Value)
	}
	if len(dst)-start > MaxInfoBytes || len(i.Header) > maxInfoFields {
		return dst[:start], ErrInfoTooLarge
	}
	return dst, nil
}

const infoFixedBytes = 1 + 16 + 8 + 8 + 8 + PurgeIndexBytes

// DecodeInfo decodes an info that Append has encoded. b must contain nothing else. The result
// shares no memory with b.
func DecodeInfo(b []byte) (Info, error) {
	if len(b) < infoFixedBytes || len(b) > MaxInfoBytes || b[0]-infoFormat > replicaFlag|partialFlag|unchangedFlag {
		return Info{}, errInfo
	}
	var i Info
	flags := b[0] - infoFormat
	i.Replica, i.Partial, i.Unchanged = flags&replicaFlag != 0, flags&partialFlag != 0, flags&unchangedFlag != 0
	i.Version = Version(b[1:17])
	i.Size = int64(binary.LittleEndian.Uint64(b[17:]))
	i.LastModified = decodeTime(b[25:])
	i.Validated = decodeTime(b[33:])
	i.PurgeIndex = DecodePurgeIndex(b[41:])
	r := wire.NewReader(b[infoFixedBytes:])
	all := string(r.Rest())
	i.ETag = sharedText(&r, all)
	i.Header = make([]Field, r.UpTo(maxInfoFields))
	for f := range i.Header {
		i.Header[f] = Field{Name: sharedText(&r, all), Value: sharedText(&r, all)}
	}
	if !r.Done() || i.Size < 0 {
		return Info{}, errInfo
	}
	return i, nil
}

// sharedText is r.Text without an allocation: it returns a part of all, which is a copy of r's input.
func sharedText(r *wire.Reader, all string) string {
	n := len(r.Bytes())
	end := len(all) - len(r.Rest())
	return all[end-n : end]
}

// appendTime appends t as nanoseconds since 1970, and the zero time as 0.
func appendTime(dst []byte, t time.Time) []byte {
	var ns int64
	if !t.IsZero() {
		ns = t.UnixNano()
	}
	return binary.LittleEndian.AppendUint64(dst, uint64(ns))
}

func decodeTime(b []byte) time.Time {
	ns := int64(binary.LittleEndian.Uint64(b))
	if ns == 0 {
		return time.Time{}
	}
	return time.Unix(0, ns).UTC()
}
