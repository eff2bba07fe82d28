package sessions

import (
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

func TestAnUploaderCannotMakeAPrivateObjectPublic(t *testing.T) {
	const control, forCDNs, public = "Cache-Control", "Cdn-Cache-Control", "Public, max-age=60"
	n := start(t, usual())
	for name, header := range map[string]http.Header{
		"ann/public":   web.Fields(control, public),
		"ann/for-cdns": web.Fields(forCDNs, public),
		"ann/quote":    web.Fields(control, `max-age=60, x="`), // the quote would swallow a further directive
	} {
		n.S3.Put(pattern.Object{Bucket: "ml", Key: name, Version: "1", Size: 1}, s3test.Meta{Header: header})
	}
	session := n.session("ann")
	link, inHeader := presigned(session), []web.Option{web.Bearer(token(t, "ann")), session.Sign}
	wantPrivate := func() {
		for range 3 { // hits from memory share prepared lines
			n.Get("/ml/ann/public", link).StatusIs(200).HeaderIs(control, "max-age=60, private")
			n.Get("/ml/ann/public", web.Header("If-None-Match", "*"), link).StatusIs(304).HeaderIs(control, "max-age=60, private")
			n.Get("/ml/ann/for-cdns", link).HeaderIs(control, "private", forCDNs, "max-age=60, private")
			n.Get("/ml/ann/quote", link).HeaderIs(control, "private")
			for _, client := range inHeader {
				n.Get("/ml/ann/public", client).HeaderIs(control, public, forCDNs, "private", "Vary", "Authorization")
				n.Get("/ml/ann/for-cdns", client).HeaderIs(forCDNs, "private", "Vary", "Authorization")
			}
		}
	}
	wantPrivate()
	for _, line := range []string{"trust_public: true", "trust_cdn: true"} {
		n.reload(settings{keys: oldKey, bucket: ownFolder + ", " + line})
		n.Get("/ml/ann/a", link).HeaderIs(control, "private")
		for _, client := range append(inHeader, link) {
			n.Get("/ml/ann/public", client).HeaderIs(control, public, forCDNs, "", "Vary", "")
		}
	}
	n.reload(usual())
	wantPrivate()
}
