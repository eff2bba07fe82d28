package imageaccess

import "testing"

func TestHooksVaryOnTheCredentialsThatChangeThem(t *testing.T) {
	w := start(t, `
  - name: b
    s3: {S3, bucket: b}
    auth:
      enabled: true
      public: true
      jwt: {algorithm: HS256, secret: `+secret+`, token_sources: [{type: cookie, name: t}]}
      sigv4: {keys: [{access_key: DEFAULT, secret_key: `+secret+`}]}
    hooks:
      request:
        - {match: alias, rewrite: "'a'"}
        - {match: missing, if_missing: "'a'"}
        - {match: own, rewrite: "claims.?sub.orValue('a')"}`)
	w.put("b/a", "text/plain", record)
	for name, want := range map[string]string{"a": "", "alias": "Authorization", "missing": "Authorization", "own": "Authorization Cookie"} {
		wantVary(w.Get("/b/"+name).RequireStatus(200).BodyIs(string(record)), want)
	}
}

func TestALinkToAPosterGivesNoFilmThatIsTypedAsAPage(t *testing.T) {
	w := start(t, privateBucket("b", "allow: signed")+"\n    video: {enabled: true}")
	w.put("b/film", "text/html", []byte("\x00\x00\x00\x10ftypisom\x00\x00\x00\x00"+place))
	w.put("b/page", "text/html", []byte("<p>"))
	for _, query := range []string{"?poster", "?hls", "?poster=jaws"} {
		wantNoPlace(w.Get("/b/film"+query, signedURL))
		w.Get("/b/page"+query, signedURL).RequireStatus(200).RequireInBody("<p>")
	}
}
