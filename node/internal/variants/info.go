package variants

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"

	"rookery/internal/object"
)

// content holds the fields of a variant's info that are not copied from the source's info.
type content struct {
	etag                string
	size                int64
	mediaType, encoding string
	unchanged           bool
}

// markerETag is the ETag of a marker: an empty variant that means that clients get the source unchanged. No client sees
// this ETag. It is strong so that markers can be handed over to other nodes.
const markerETag = `"unchanged"`

// etagBytes is the number of hash bytes in a variant's ETag. S3 clients would mistake 16 bytes for an MD5, and verify
// it.
const etagBytes = 20

// newContent returns the content for a job's output.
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

// contentOf returns the content of a stored variant.
func contentOf(variant *object.Info) content {
	return content{
		etag: variant.ETag, size: variant.Size, unchanged: variant.Unchanged,
		mediaType: variant.Get("Content-Type"), encoding: variant.Get("Content-Encoding"),
	}
}

// info returns the info of the variant that has this content and is made from source. It has the source's time of
// validation, purge index, caching fields and tags, so it expires and is purged with the source.
func (c content) info(source *object.Info) *object.Info {
	info := &object.Info{
		Version: variantVersion(source.Version, c.etag, c.size), Size: c.size, ETag: c.etag, Unchanged: c.unchanged,
		LastModified: source.LastModified, Validated: source.Validated, Note: source.Note, Replica: source.Replica,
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

// variantVersion returns a version that identifies both a variant's bytes and the version of its source. The info thus
// needs no field for the source, and the chunks of two jobs are only combined if their bytes are equal.
func variantVersion(source object.Version, etag string, size int64) object.Version {
	return object.VersionOf(etag+string(source[:]), size)
}

// markerVersion is the version of the marker for a source.
func markerVersion(source *object.Info) object.Version {
	return variantVersion(stableVersion(source), markerETag, 0)
}

// stableVersion returns a version that is equal for two reads of an unchanged object. Without a strong ETag each GET
// has its own Version, so only the validators can be compared.
func stableVersion(info *object.Info) object.Version {
	if info.Strong() {
		return info.Version
	}
	return object.VersionOf(info.ETag+strconv.FormatInt(info.LastModified.Unix(), 10), info.Size)
}

// renewedBy returns a stored variant's info, renewed from the info of its source. It returns nil if the variant was
// made from another version of the source.
func renewedBy(source, variant *object.Info) *object.Info {
	if info := contentOf(variant).info(source); variant.IsConfirmedBy(info) {
		return info
	}
	return nil
}
