package neighbours

import (
	"context"
	"net/http"
	"sync"
	"time"

	"rookery/internal/testkit/sigtest"
)

// sessionSections let the node exchange tokens. See chooseIssuer.
const sessionSections = `jwt: {enabled: true, audience: rookery, ` + jwtKeys + `}
sessions: {keys: [{id: k1, secret: ` + secret + `}], lifetime: 2h}
`

// chooseIssuer lets a bucket with sessions accept the tokens of the jwt section, in place of those of its own issuer.
// It keeps that section from buckets whose rows have no tokens.
func chooseIssuer(bucket any) {
	auth, _ := bucket.(map[string]any)["auth"].(map[string]any)
	switch tokens, hasTokens := auth["jwt"].(map[string]any); {
	case auth["sessions"] != nil:
		delete(tokens, "algorithm")
		delete(tokens, "secret")
	case auth != nil && !hasTokens:
		auth["jwt"] = map[string]any{"enabled": false}
	}
}

// withSession returns a client that exchanges its token once, and gives sign the credentials for each request.
func withSession(name, subject string, sign func(w *world, s sigtest.Signer, r *http.Request)) client {
	var once sync.Once
	var s sigtest.Signer
	var err error
	return client{name: name + subject, signsForAWS: true, prepare: func(w *world, r *http.Request) error {
		once.Do(func() {
			s, err = sigtest.Session(context.WithoutCancel(r.Context()), w.node.PublicAddr().String(), token(subject))
			s.Region = region
		})
		if err == nil {
			sign(w, s, r)
		}
		return err
	}}
}

func inSession(subject string) client {
	return withSession("the session of ", subject, func(_ *world, s sigtest.Signer, r *http.Request) { s.Sign(r) })
}

func presignedInSession(subject string) client {
	c := withSession("presigned in the session of ", subject, func(w *world, s sigtest.Signer, r *http.Request) {
		s.At = w.started
		s.Presign(r, time.Hour)
	})
	c.inQuery = true
	return c
}
