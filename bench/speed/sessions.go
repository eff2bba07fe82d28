//go:build linux

package speed

import (
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/testkit/sigtest"
)

// sessionConfig is a bucket that accepts a permanent key and the sessions of one service account.
const sessionConfig = `  - name: sessions
    path_prefix: /%[1]s/4k/auth
    s3:
      {bucket: %[1]s, prefix: 4k/auth/, region: us-east-1, endpoint: "http://%[2]s", anonymous: true, path_style: true}
    auth:
      enabled: true
      sessions: true
      sigv4: {keys: [{access_key: %[3]s, secret_key: %[4]s}]}
      jwt: {claims: [{claim: sub, operator: equals, value: "%[5]s"}]}
jwt: {enabled: true, algorithm: HS256, secret: %[4]s, audience: rookery}
sessions: {keys: [{id: k1, secret: sessions-%[4]s}]}
`

const serviceAccount = "system:serviceaccount:ml:trainer"

// sessionRows returns the rows for a node with sessionConfig. A session may cost 1.25 times the CPU of a permanent key,
// and one with a policy 1.1 times that of a session without.
func sessionRows() []row {
	return []row{
		{name: "session", title: "4 KiB, memory, session", bar: 1 / 1.25, contenders: signedBy(ofPod, ofKey)},
		{name: "policy", title: "4 KiB, memory, policy", bar: 1 / 1.1, contenders: signedBy(ofRole, ofPod)},
	}
}

// compareSessions has a node of its own, because older builds refuse a configuration with sessions. Both columns are
// of this node.
func compareSessions(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	if shared.against != "" && o.only == "" {
		return nil, nil
	}
	own := *shared
	own.against = ""
	own.more = fmt.Sprintf(sessionConfig, bucket, shared.origin.Address, accessKey, secretKey, serviceAccount)
	return compareServers(ctx, o, &own, chosen(o.only, sessionRows()), startRookery)
}

// credentials is a kind of client. get returns the signer of the nth one.
type credentials struct {
	name string
	get  func(ctx context.Context, address string, n int) (sigtest.Signer, error)
}

var (
	permanent = sigtest.Signer{AccessKey: accessKey, Secret: secretKey}

	ofKey = credentials{"key", func(context.Context, string, int) (sigtest.Signer, error) { return permanent, nil }}
	ofPod = credentials{"session", func(ctx context.Context, address string, n int) (sigtest.Signer, error) {
		return sigtest.Session(ctx, address, podToken(n))
	}}
	ofRole = credentials{"policy", func(ctx context.Context, address string, n int) (sigtest.Signer, error) {
		return permanent.AssumeRole(ctx, address, policyOfTen(n))
	}}
)

// signedBy returns the contenders of a row, one for each kind of client.
func signedBy(kinds ...credentials) func(context.Context, []*server, int) ([]*contender, error) {
	return func(ctx context.Context, servers []*server, clients int) (all []*contender, err error) {
		const objects = 64
		for _, kind := range kinds {
			keys := make([]sigtest.Signer, clients)
			for i := range keys {
				if keys[i], err = kind.get(ctx, servers[0].address, i); err != nil {
					return all, err
				}
			}
			next := func(client, request int) *target {
				return newSignedBy(&keys[client], fmt.Sprintf("/%s/4k/auth/%d", bucket, (client+request)%objects))
			}
			l, err := openLoad(ctx, []endpoint{servers[0].endpoint}, clients, next)
			if err != nil {
				return all, err
			}
			all = append(all, &contender{name: kind.name, servers: servers[:1], load: l})
			if err := l.pass(ctx, 0, objects, func(_, n int) *target { return next(0, n) }); err != nil {
				return all, err
			}
		}
		return all, nil
	}
}

// policyOfTen returns a policy whose ten statements are all about reads. Nine are for tables with a random ID in their
// names, and only the last allows the benchmark's objects.
func policyOfTen(client int) string {
	const statement = `{"Effect":"Allow","Action":["s3:GetObject","s3:PutObject"],` +
		`"Resource":["arn:aws:s3:::sessions/%s*"]}`
	var all []string
	for table := range 9 {
		id := sha256.Sum256(fmt.Append(nil, client, table))
		all = append(all, fmt.Sprintf(statement, fmt.Sprintf("warehouse/table-%x/", id[:16])))
	}
	return `{"Version":"2012-10-17","Statement":[` + strings.Join(append(all, fmt.Sprintf(statement, "")), ",") + "]}"
}

// podToken returns a token with the claims that Kubernetes 1.33 gives a pod, whose length decides the session's cost.
func podToken(pod int) string {
	uid := func(n int) string { // as hard to compress as a random one
		b := sha256.Sum256(fmt.Append(nil, pod, n))
		return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:16])
	}
	named := func(name string, n int) map[string]string { return map[string]string{"name": name, "uid": uid(n)} }
	now := time.Now().Unix()
	token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"aud": []string{"rookery"}, "exp": now + 3600, "iat": now, "nbf": now, "jti": uid(0), "sub": serviceAccount,
		"iss": "https://kubernetes.default.svc.cluster.local",
		"kubernetes.io": map[string]any{
			"namespace": "ml", "node": named("ip-10-0-12-34.eu-central-1.compute.internal", 1),
			"pod": named("trainer-6d8f7c9b54-x2x7q", 2), "serviceaccount": named("trainer", 3),
		},
	}).SignedString([]byte(secretKey)) // any key is valid
	return token
}
