package sessions

import (
	"testing"

	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

func TestOnlyAVerifiedSignatureSkipsRewrites(t *testing.T) {
	const hooks = `, hooks: {request: [{match: "old/*", redirect: "'/ml/ann/a'"}, {match: "bob/*", rewrite: "'ann/a'"},
      {if_missing: "'ann/a'"}]}`
	stranger := sigtest.Signer{AccessKey: "made", Secret: "up"}
	withKeys := `auth: {enabled: true, public: true, sessions: true, jwt: {enabled: true},
      sigv4: {keys: [{access_key: catalog, secret_key: ` + catalog.Secret + `}]}}`
	for _, rules := range []string{"auth: {enabled: false}", "auth: {enabled: true, public: true, jwt: {enabled: true}}", withKeys} {
		n := start(t, settings{keys: oldKey, bucket: rules + hooks})
		for _, madeUp := range []struct {
			query string
			sign  web.Option
		}{
			{"", stranger.Sign},
			{"", presigned(stranger)},
			{"", web.Header("Authorization", "AWSome")},
			{"?X-Amz-Signature=0", web.All()},
			{"?X-Amz-Signature=0", web.Bearer(token(t, "ann"))},
		} {
			rewritten, redirected := n.Get("/ml/bob/a"+madeUp.query, madeUp.sign), n.Get("/ml/old/a"+madeUp.query, madeUp.sign)
			if isRefused := rewritten.Status == 400 || rewritten.Status == 403; isRefused && rules == withKeys {
				continue
			}
			rewritten.StatusIs(200).BodyIs("ann/a")
			redirected.StatusIs(302)
			n.Get("/ml/none"+madeUp.query, madeUp.sign).StatusIs(404) // an S3 client must not take a fallback for the object
		}
		if rules != withKeys {
			continue
		}
		for _, verified := range []web.Option{catalog.Sign, presigned(catalog), n.session("ann").Sign} {
			n.Get("/ml/bob/a", verified).BodyIs("bob/a").HeaderIs("Cache-Control", "private")
			n.Get("/ml/old/a", verified).StatusIs(404)
		}
	}
}
