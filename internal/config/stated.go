package config

// checkStated refuses a bucket that does not say who may read it, because the node would lend its own credentials
// or its access to a private network to every client. Only a mirror of the Hub without a token is exempt. The
// translation of a file of Yatagarasu writes the statement.
func (b *Bucket) checkStated(s *section) {
	auth, hub := s.section("auth"), s.section("huggingface")
	isPublicMirror := !b.isOfS3() && !hub.has("token") && !hub.has("token_file")
	switch {
	case auth.off, auth.has("enabled"), isPublicMirror:
	case len(auth.fields) > 0:
		auth.missing("enabled")
	default:
		s.doc.fail(auth.at, `%s: say who may read the bucket: add "auth: {enabled: false}" for everybody who reaches `+
			`the port, or "auth: {enabled: true, sigv4: {keys: [{access_key: NAME, secret_key: SECRET}]}}" `+
			`for clients with that key`, auth.name())
	}
}

// checkFreshnessStated refuses a bucket that browsers may read, unless the file states its freshness. Without a TTL,
// each read costs a request to S3, and strangers' reads must not raise the bill unless the operator has agreed.
func (b *Bucket) checkFreshnessStated(s *section) {
	a := &b.Auth
	hasBrowsers := !a.Enabled || a.Public || a.JWT.Enabled || len(a.SignedURLs.Keys) > 0 || a.Certificates != nil
	isStated := b.Freshness.IsStated() || b.FreshnessOf("").IsStated() // only a rule for all names matches ""
	if hasBrowsers && !isStated && !s.off {
		s.doc.fail(s.keyAt("cache"), `%s: state the bucket's freshness: add "cache: {profile: strict}" to revalidate `+
			`each read at S3, or "cache: {ttl: 1h}" to serve objects that are up to an hour old`, s.name())
	}
}

// checkFailoverStated refuses a bucket with replicas and with names without a TTL, unless the file says whether a
// replica may answer for these names. A profile's own stale_if_error is no such statement.
func (b *Bucket) checkFailoverStated(s *section) {
	own := s.section("cache").section("freshness")
	isUnstated := func(f *Freshness) bool {
		hasKey := f.HasStaleIfError && (!f.IsPreset || own.has("stale_if_error")) || f.Override.StaleIfError != nil
		return !f.FailsOver() && !hasKey
	}
	if len(b.S3.Replicas) > 0 && b.HasPolicy(isUnstated) {
		s.doc.fail(s.keyAt("cache"), `%s: a replica may lag, and some keys have no TTL: add `+
			`"cache: {freshness: {stale_if_error: 1h}}" to fail over, or "stale_if_error: 0s" to fail with the primary`,
			s.name())
	}
}
