package delegate

import (
	"slices"
	"strings"
	"time"

	"rookery/internal/object"
)

// permission is what S3 has allowed one client: to read the object with one ETag, with the header that S3 shows to it.
type permission struct {
	until time.Time
	// isDecrypted says that S3 has sent some of the object, so the client may also use its KMS key.
	isDecrypted bool
	etag        string
	// shown has the header of S3's response, and no size. It is nil after a 304.
	shown *object.Info
	// mayBeRecoded is as in object.Permission.
	mayBeRecoded bool
	// entry was cached when S3 was asked, or came from its response. It is zero if there was none.
	entry entryID
}

// entryID tells a cached info from the one that replaces it after a write. A write that changes only tags or a lock
// keeps the version and the date, but its purge gives the next info another purge index.
type entryID struct {
	version  object.Version
	modified int64
	purges   object.PurgeIndex
}

// entryOf returns the zero entryID for nil.
func entryOf(info *object.Info) entryID {
	if info == nil {
		return entryID{}
	}
	return entryID{version: info.Version, modified: info.LastModified.Unix(), purges: info.PurgeIndex}
}

// covers reports whether S3's response was about the bytes of an info. A front end may have made the ETag weak.
func (p *permission) covers(info *object.Info) bool {
	return strings.TrimPrefix(p.etag, "W/") == strings.TrimPrefix(info.ETag, "W/")
}

// show gives a result of the node the header that S3 has shown to the client. If there is none for this result, it
// removes the fields that the client may lack the right to see.
func (p *permission) show(res *object.Result) {
	if p.shown == nil || !p.covers(&res.Info) {
		hideRights(res)
		return
	}
	isReplaced := func(f object.Field) bool { return !p.comesFromCache(f) }
	fields := slices.DeleteFunc(slices.Clone(res.Info.Header), isReplaced)
	for _, f := range p.shown.Header {
		if isReplaced(f) {
			fields = append(fields, f)
		}
	}
	res.Info.Header, res.Info.LastModified = fields, p.shown.LastModified
	res.Prepared = nil // other clients share it
}

// contradicts reports whether S3 has shown other metadata for a cached info's bytes, as after a new lifecycle rule.
func (p *permission) contradicts(cached *object.Info) bool {
	return p.shown != nil && p.covers(cached) && !slices.Equal(p.metadataOf(p.shown), p.metadataOf(cached))
}

// metadataOf returns the fields that describe an object to all its readers. Infos have their fields sorted.
func (p *permission) metadataOf(info *object.Info) []object.Field {
	return slices.DeleteFunc(slices.Clone(info.Header), func(f object.Field) bool {
		isOfObject := strings.HasPrefix(f.Name, "X-Amz-") || f.Name == "Content-Type" || f.Name == "Cache-Control"
		return !isOfObject || p.comesFromCache(f) || dependsOnRights(f)
	})
}

// hideRights removes the fields that depend on rights from a result of the node.
func hideRights(res *object.Result) {
	if slices.ContainsFunc(res.Info.Header, dependsOnRights) {
		res.Info.Header, res.Prepared = slices.DeleteFunc(slices.Clone(res.Info.Header), dependsOnRights), nil
	}
}

// comesFromCache reports whether a field describes the cached bytes, which a response for one byte cannot do.
func (p *permission) comesFromCache(f object.Field) bool {
	switch f.Name {
	case "Age", "Content-Range":
		return true
	case "Content-Encoding":
		return p.mayBeRecoded
	}
	return strings.HasPrefix(f.Name, "X-Amz-Checksum-")
}

// dependsOnRights reports whether S3 sends a field only to some of the clients that may read the object.
func dependsOnRights(f object.Field) bool {
	switch f.Name {
	case "X-Amz-Tagging-Count", "X-Amz-Tagging", "X-Amz-Replication-Status", "X-Amz-Request-Charged":
		return true
	}
	return strings.HasPrefix(f.Name, "X-Amz-Object-Lock-")
}

// headerBytes returns the length of the names and values in shown.
func (p *permission) headerBytes() (n int) {
	if p.shown == nil {
		return 0
	}
	for _, f := range p.shown.Header {
		n += len(f.Name) + len(f.Value)
	}
	return n
}
