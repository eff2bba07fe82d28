package variants

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"

	"rookery/internal/object"
)

// content holds a variant's own metadata: the fields of its object.Info that are not copied from the source object.
type content struct {
	etag                string
	size                int64
	mediaType, encoding string
	unchanged           bool
}

// markerETag is the ETag of a marker. A marker is an empty variant, which is stored to record that clients get the
// source object unchanged. No client sees this ETag. It is a strong ETag, because only objects with a strong ETag are
// handed over to other nodes.
const markerETag = `"unchanged"`

// etagBytes is the number of hash bytes in a variant's ETag. It must not be 16, because S3 clients would mistake such
// an ETag for an MD5 checksum, and check the body against it.
const etagBytes = 20

// newContent returns the metadata of the variant that a Deriver has produced.
func newContent(d *object.Derived) content {
	if d.Unchanged {
		return content{etag: markerETag, unchanged: true}
	}
	sum := sha256.Sum256(d.Body)
	return content{
		etag: `"` + hex.EncodeToString(sum[:etagBytes]) + `"`, size: int64(len(d.Body)),
		mediaType: d.ContentType, encoding: d.ContentEncoding,
	}
}

// contentOf extracts a stored variant's own metadata from its info.
func contentOf(variant *object.Info) content {
	return content{
		etag: variant.ETag, size: variant.Size, unchanged: variant.Unchanged,
		mediaType: variant.Get("Content-Type"), encoding: variant.Get("Content-Encoding"),
	}
}

// info builds a variant's object.Info from the variant's own metadata c and the source object's info. It copies the
// source's time of validation, purge index, caching headers and tags, so the variant expires and is purged together
// with the source.
func (c content) info(source *object.Info) *object.Info {
	info := &object.Info{
		Version: object.VariantVersion(source.Version, c.etag, c.size), Size: c.size, ETag: c.etag,
		Unchanged: c.unchanged, LastModified: source.LastModified, Validated: source.Validated,
		PurgeIndex: source.PurgeIndex, Replica: source.Replica,
		Header: make([]object.Field, 0, len(source.Header)+2),
	}
	if c.unchanged {
		info.Version = markerVersion(source)
	}
	if c.encoding != "" {
		info.Header = append(info.Header, object.Field{Name: "Content-Encoding", Value: c.encoding})
	}
	mediaType := c.mediaType
	if mediaType == "" {
		mediaType = source.Get("Content-Type")
	}
	if mediaType != "" {
		info.Header = append(info.Header, object.Field{Name: "Content-Type", Value: mediaType})
	}
	for _, f := range source.Header {
		if !describesBytes(f.Name) {
			info.Header = append(info.Header, f)
		}
	}
	return info
}

// describesBytes reports whether a header field describes the source's bytes, and so would be wrong for a variant.
func describesBytes(name string) bool {
	switch name {
	case "Content-Type", "Content-Encoding", "Content-Md5", "Content-Digest", "Repr-Digest", "Digest",
		"X-Amz-Mp-Parts-Count", "X-Goog-Hash", "X-Goog-Stored-Content-Length", "X-Goog-Stored-Content-Encoding":
		return true
	}
	return strings.HasPrefix(name, "X-Amz-Checksum-")
}

// markerVersion returns the version of the marker for a source object. A marker is the empty variant which records that
// clients get the source unchanged (see markerETag).
func markerVersion(source *object.Info) object.Version {
	return object.VariantVersion(stableVersion(source), markerETag, 0)
}

// stableVersion returns a version that is equal for two reads of an unchanged object. That is normally Info.Version.
// But an object without a strong ETag gets a different Info.Version with each GET, so for such an object stableVersion
// hashes the ETag, Last-Modified and size.
func stableVersion(info *object.Info) object.Version {
	if info.Strong() {
		return info.Version
	}
	return object.VersionOf(info.ETag+strconv.FormatInt(info.LastModified.Unix(), 10), info.Size)
}

// renewedBy returns a new info for a stored variant, with the validation time and the headers of the source's current
// info. It returns nil if the variant was made from another version of the source.
func renewedBy(source, variant *object.Info) *object.Info {
	if info := contentOf(variant).info(source); variant.IsConfirmedBy(info) {
		return info
	}
	return nil
}
