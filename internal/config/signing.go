package config

import "rookery/internal/object"

// warnSpecialSigning gives a warning for each key that cannot work with the bucket at S3. Only the first replica gets
// such requests.
func (b *Bucket) warnSpecialSigning(s *section) {
	if !object.HasSpecialSigning(b.S3.Bucket) {
		return
	}
	warn := func(key, requests string) {
		s.doc.warn(s.keyAt(key), "%s: %s get 501: a node cannot pass them on to a directory bucket or an ARN",
			s.key(key), requests)
	}
	if b.Writes {
		warn("writes", "all writes")
	}
	if b.Passthrough != 0 {
		warn("passthrough", "these requests")
	}
	if b.Auth.S3.Enabled {
		warn("auth", "with auth.s3, all requests")
	}
}

// warnDirectoryName gives a warning if clients would take the bucket's own name for that of a directory bucket. With
// auth.s3 the name must be that at S3, and warnSpecialSigning gives the warning.
func (b *Bucket) warnDirectoryName(s *section) {
	if object.IsDirectoryName(b.Name) && !b.Auth.S3.Enabled {
		s.doc.warn(s.keyAt("name"), "%s: AWS SDKs take %q for a directory bucket and call CreateSession, which a node "+
			"does not answer. Choose a name without this ending; s3.bucket has the name at S3", s.key("name"), b.Name)
	}
}
