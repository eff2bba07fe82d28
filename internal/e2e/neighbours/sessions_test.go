package neighbours

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"time"

	"rookery/internal/testkit/sigtest"
)

// sessionSections let the node exchange tokens. See chooseIssuer.
const sessionSections = `jwt: {enabled: true, audience: rookery, ` + jwtKeys + `}
sessions: {keys: [{id: k1, secret: sessions-` + secret + `}], lifetime: 2h}
`

// chooseIssuer lets a bucket with sessions accept the tokens of the jwt section, in place of those of its own issuer.
// It keeps that section from buckets whose rows have no tokens.
func chooseIssuer(bucket any) {
	auth, _ := bucket.(map[string]any)["auth"].(map[string]any)
	switch tokens, hasTokens := auth["jwt"].(map[string]any); {
	case auth["sessions"] != nil && hasTokens:
		delete(tokens, "algorithm")
		delete(tokens, "secret")
	case auth != nil && !hasTokens:
		auth["jwt"] = map[string]any{"enabled": false}
	}
}

// opener gets a session from the node at an address.
type opener func(ctx context.Context, address string) (sigtest.Signer, error)

func ofToken(subject string) opener {
	return func(ctx context.Context, address string) (sigtest.Signer, error) {
		return sigtest.Session(ctx, address, token(subject))
	}
}

// ofRole gets a session of the key CATALOG, whose policy allows the folders that match a pattern.
func ofRole(folders string) opener {
	policy := strings.ReplaceAll(`{"Statement": [{"Effect": "Allow", "Action": "s3:GetO*", "Resource": "arn:aws:s3:::*/FOLDERS"},
		{"Effect": "Allow", "Action": "s3:List*", "Resource": "*", "Condition": {"StringLike": {"s3:prefix": "FOLDERS"}}}]}`,
		"FOLDERS", folders)
	return func(ctx context.Context, address string) (sigtest.Signer, error) {
		return signer("CATALOG").AssumeRole(ctx, address, policy)
	}
}

// withSession returns a client that gets its session once, and gives sign the credentials for each request.
func withSession(name string, open opener, sign func(w *world, s sigtest.Signer, r *http.Request)) client {
	var once sync.Once
	var s sigtest.Signer
	var err error
	return client{name: name, signsForAWS: true, prepare: func(w *world, r *http.Request) error {
		once.Do(func() {
			s, err = open(context.WithoutCancel(r.Context()), w.Address)
			s.Region = region
		})
		if err == nil {
			sign(w, s, r)
		}
		return err
	}}
}

func inSession(name string, open opener) client {
	return withSession("the session of "+name, open, func(_ *world, s sigtest.Signer, r *http.Request) { s.Sign(r) })
}

func presignedInSession(name string, open opener) client {
	c := withSession("presigned in the session of "+name, open, func(w *world, s sigtest.Signer, r *http.Request) {
		s.At = w.started
		s.Presign(r, time.Hour)
	})
	c.inQuery = true
	return c
}
