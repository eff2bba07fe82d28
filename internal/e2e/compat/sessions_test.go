package compat

import (
	"bytes"
	"fmt"
	"net/http"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// sharedSessions checks that nodes of each build accept a session from the other, with the same rights.
func (l *lab) sharedSessions(t *testing.T) {
	s3 := s3test.Start(t)
	all := l.startWithSessions(t, s3)
	own := pattern.Object{Bucket: "b", Key: "ann/a", Version: "1", Size: 5000}
	other := pattern.Object{Bucket: "b", Key: "bob/a", Version: "1", Size: 5000}
	s3.Put(own, s3test.Meta{})
	s3.Put(other, s3test.Meta{})
	jwt := authtest.Sign(t, "HS256", "", authtest.Claims("iss", "cluster", "aud", "rookery", "sub", "ann", "exp", 4102444800))
	for _, issuer := range all {
		session, err := sigtest.Session(t.Context(), issuer.address+":8080", jwt)
		testkit.Must(t, err)
		for _, n := range all {
			n.answers(own, session.Sign, http.StatusOK)
			n.answers(other, session.Sign, http.StatusForbidden)
		}
	}
}

// sharedRoles checks that nodes of each build accept a session from the other's AssumeRole, and apply its policy.
func (l *lab) sharedRoles(t *testing.T) {
	s3 := s3test.Start(t)
	all := l.startWithSessions(t, s3)
	own := pattern.Object{Bucket: "b", Key: "ann/a", Version: "1", Size: 5000}
	other := pattern.Object{Bucket: "b", Key: "bob/a", Version: "1", Size: 5000}
	s3.Put(own, s3test.Meta{})
	s3.Put(other, s3test.Meta{})
	const (
		reads = `"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/ann/*"}`
		when  = `, {"Effect": %q, "Action": %q, "Resource": "*", "Condition": {"StringEquals": {%q: "/"}}}]}`
	)
	for _, c := range []struct {
		issuer *node
		policy string
	}{
		{all[0], "{" + reads + "]}"},
		{all[0], "{" + reads + fmt.Sprintf(when, "Deny", "s3:ListBucket", "s3:delimiter")},
		{all[1], "{" + reads + fmt.Sprintf(when, "Allow", "s3:ListBucket", "s3:prefix")},
		{all[1], `{"Id": "a", ` + reads + "]}"},
		{all[1], "{" + reads + fmt.Sprintf(when, "Allow", "s3:ListBucket", "s3:delimiter")},
		{all[1], "{" + reads + fmt.Sprintf(when, "Deny", "s3:ListBucket", "s3:delimiter")},
	} {
		session, err := catalogKey.AssumeRole(t.Context(), c.issuer.address+":8080", c.policy)
		testkit.Must(t, err)
		for _, n := range all {
			n.answers(own, session.Sign, http.StatusOK)
			n.answers(other, session.Sign, http.StatusForbidden)
		}
	}
}

var catalogKey = sigtest.Signer{AccessKey: "catalog", Secret: "the-secret-of-the-catalog"}

// startWithSessions starts a node of the release, and then today's nodes. All have sessions, and a
// client may read the folder with the name of its subject.
func (l *lab) startWithSessions(t *testing.T, s3 *s3test.Server) (all []*node) {
	for i := range members {
		accepts := fmt.Sprintf("sessions: true, sigv4: {keys: [{access_key: %s, secret_key: %s}]}, ",
			catalogKey.AccessKey, catalogKey.Secret)
		more := fmt.Sprintf("jwt: {enabled: true, issuer: cluster, audience: rookery, algorithm: HS256, secret: %q}\n", authtest.Secret)
		more += "sessions: {keys: [{id: k1, secret: a-secret-of-at-least-thirty-two-bytes}]}\n"
		buckets := fmt.Sprintf(`  - name: b
    s3: {bucket: b, region: us-east-1, endpoint: %q, anonymous: true}
    cache: {freshness: {default: 24h}}
    auth: {enabled: true, %sjwt: {claims: [{path: "/${sub}/**"}]}}
`, s3.URL, accepts)
		all = append(all, newNode(t, i, clusterSections(i, gossipKey)+more, buckets))
		all[i].start(l.mixedBuild(i))
	}
	for _, n := range all {
		n.serves(members)
	}
	return all
}

// answers checks the status of a GET with credentials, and the bytes of a 200.
func (n *node) answers(o pattern.Object, sign func(*http.Request), status int) {
	n.t.Helper()
	got := web.Do(n.t, operatorsClient.Do, http.MethodGet, n.public("/b/"+o.Key), sign).RequireStatus(status)
	if status == http.StatusOK {
		_, err := o.CheckReader(bytes.NewReader(got.Body), 0, o.Size)
		testkit.Must(n.t, err)
	}
}
