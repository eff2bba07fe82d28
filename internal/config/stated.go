package config

import "slices"

// checkStated refuses a bucket that does not say who may read it, because the node would lend its own credentials
// to every client. The translation of a file of Yatagarasu writes the statement.
func (b *Bucket) checkStated(s *section) {
	auth := s.section("auth")
	switch {
	case auth.off, auth.has("enabled"), !b.hasCredentials(s):
	case len(auth.fields) > 0:
		auth.missing("enabled")
	default:
		s.doc.fail(auth.at, `%s: say who may read the bucket: add "auth: {enabled: false}" for everybody who reaches `+
			`the port, or "auth: {enabled: true, sigv4: {keys: [{access_key: NAME, secret_key: SECRET}]}}" `+
			`for clients with that key`, auth.name())
	}
}

// hasCredentials reports whether the node reads the bucket's origin, or any replica of it, with credentials.
func (b *Bucket) hasCredentials(s *section) bool {
	if !b.isOfS3() {
		hub := s.section("huggingface")
		return hub.has("token") || hub.has("token_file")
	}
	return slices.ContainsFunc(b.S3.locations(), func(at *Location) bool { return !at.Anonymous })
}
