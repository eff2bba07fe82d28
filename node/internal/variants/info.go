package variants

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"

	"rookery/internal/object"
)

// content is the part of a variant's info that does not come from the source's.
type content struct {
	etag                string
	size                int64
	mediaType, encoding string
	unchanged           bool
}

// markerETag is the ETag of a marker: an empty variant which says that clients get the source. No client sees it. It
// is strong so that markers are handed over.
const markerETag = `"unchanged"`

// etagBytes is how much of the hash an ETag has. Clients of S3 would take 16 bytes for an MD5, and verify it.
const etagBytes = 20

// newContent describes what a job has made.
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

// contentOf describes a stored variant.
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

// describesBytes reports whether a header field of the source would be wrong for other bytes.
func describesBytes(name string) bool {
	switch name {
	case "Content-Type", "Content-Encoding", "Content-Md5", "Content-Digest", "Repr-Digest", "Digest",
		"X-Amz-Mp-Parts-Count", "X-Goog-Hash", "X-Goog-Stored-Content-Length", "X-Goog-Stored-Content-Encoding":
		return true
	}
	return strings.HasPrefix(name, "X-Amz-Checksum-")
}

// variantVersion identifies a variant's bytes together with the version of the source. So the info needs no field for
// the source, and the chunks of two jobs are only combined if their bytes are equal.
func variantVersion(source object.Version, etag string, size int64) object.Version {
	return object.VersionOf(etag+string(source[:]), size)
}

// markerVersion is the version of the marker for a source.
func markerVersion(source *object.Info) object.Version {
	return variantVersion(stableVersion(source), markerETag, 0)
}

// stableVersion is equal for two reads of an object that has not changed. Without a strong ETag each GET has its own
// Version, and the validators are all that can be compared.
func stableVersion(info *object.Info) object.Version {
	if info.Strong() {
		return info.Version
	}
	return object.VersionOf(info.ETag+strconv.FormatInt(info.LastModified.Unix(), 10), info.Size)
}

// renewedBy returns a stored variant's info as source has confirmed it, or nil if the variant is made from another
// version.
func renewedBy(source, variant *object.Info) *object.Info {
	if info := contentOf(variant).info(source); variant.IsConfirmedBy(info) {
		return info
	}
	return nil
}
