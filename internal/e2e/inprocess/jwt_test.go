package inprocess

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

const tokenSecret = "0123456789abcdef0123456789abcdef"

// tokenOf returns a token for a subject, valid for the given time.
func tokenOf(subject string, life time.Duration) string {
	return web.Token(tokenSecret, web.Claims{"sub": subject, "exp": time.Now().Add(life).Unix()})
}

// withAuth adds a jwt section to every node's configuration, and an auth section to its bucket.
func withAuth(t *testing.T, jwtSection, authSection string) change {
	text := "jwt: " + jwtSection + "\ncache: {ttl: 1h}\nbuckets: [{name: b, s3: {bucket: o}, auth: " + authSection + "}]"
	file := inproc.Config(t, text)
	return func(c *config.Config, _ *run.Options) { c.JWT, c.Buckets[0].Auth = file.JWT, file.Buckets[0].Auth }
}

// withBuckets adds a section to every node's configuration, and buckets that are like its first one but
// have other auth sections.
func withBuckets(t *testing.T, section string, auth map[string]string) change {
	text := section + "\ncache: {ttl: 1h}\nbuckets:\n"
	for name, own := range auth {
		text += fmt.Sprintf("  - {name: %s, s3: {bucket: o}, auth: %s}\n", name, own)
	}
	file := inproc.Config(t, text)
	return func(c *config.Config, _ *run.Options) {
		c.JWT = file.JWT
		for i := range file.Buckets {
			b := c.Buckets[0]
			b.Name, b.PathPrefix, b.Auth = file.Buckets[i].Name, file.Buckets[i].PathPrefix, file.Buckets[i].Auth
			c.Buckets = append(c.Buckets, b)
		}
	}
}

// withTokenBucket adds a jwt section and a second bucket that requires tokens to every node's
// configuration.
func withTokenBucket(t *testing.T, jwtSection string) change {
	with := withAuth(t, jwtSection, "{enabled: true}")
	return func(c *config.Config, o *run.Options) {
		c.Buckets = append(c.Buckets, c.Buckets[0])
		other := *c
		other.Buckets = c.Buckets[1:]
		with(&other, o)
		c.JWT, other.Buckets[0].Name, other.Buckets[0].PathPrefix = other.JWT, "guarded", "/guarded"
	}
}

// checkForbidden checks that node i refuses a path.
func (c *testCluster) checkForbidden(i int, path string) {
	c.T.Helper()
	u := c.target(i, "")
	u.Path = path
	answer, err := c.send(c.T.Context(), i, http.MethodGet, u, nil)
	testkit.Must(c.T, err)
	answer.Body.Close()
	if answer.StatusCode != http.StatusForbidden {
		c.T.Errorf("%s: %s", path, answer.Status)
	}
}

// TestTokensOpenWhatTheyMay checks every node. Requests that a token does not allow are refused
// without a lookup on disk, on other nodes or at S3. Allowed objects are cached for the next
// client with access.
func TestTokensOpenWhatTheyMay(t *testing.T) {
	c := newCluster(t, 2, withAuth(t,
		"{enabled: true, algorithm: HS256, secret: "+tokenSecret+", token_sources: [{type: bearer}, {type: query, name: token}]}",
		`{enabled: true, jwt: {claims: [{path: "/users/${sub}/**"}]}}`))
	o := c.put("users/7/o", 1000, s3test.Meta{})
	c.put("users/8/o", 1000, s3test.Meta{})
	right, late := tokenOf("7", time.Hour), tokenOf("7", -time.Hour)
	for _, q := range []struct {
		node             int
		key, token, more string
		status           int
	}{
		{0, "users/7/o", "", "", http.StatusForbidden},
		{0, "users/7/o", late, "", http.StatusForbidden},
		{0, "users/8/o", right, "", http.StatusForbidden},
		{0, "users/7/o", right, "", http.StatusOK},
		{1, "users/7/o", right, "", http.StatusOK},
		{1, "users/7/o", "", "token=" + right, http.StatusOK},
		{1, "users/7/o", right, "token=" + right, http.StatusOK},
		{1, "users/7/o", right, "token=" + late, http.StatusForbidden},
		{1, "users/7/o", "", "", http.StatusForbidden},
		{1, "users/7/absent", "", "", http.StatusForbidden},
	} {
		u, header := c.target(q.node, q.key), http.Header{}
		u.RawQuery = q.more
		if q.token != "" {
			header.Set("Authorization", "Bearer "+q.token)
		}
		answer, err := c.send(t.Context(), q.node, http.MethodGet, u, header)
		testkit.Must(t, err)
		if answer.StatusCode != q.status {
			t.Errorf("%+v: status %d", q, answer.StatusCode)
		}
		if answer.StatusCode == http.StatusOK {
			_, err = o.CheckReader(answer.Body, 0, o.Size)
		}
		answer.Body.Close()
		if err != nil {
			t.Errorf("%+v: %v", q, err)
		}
	}
	all := c.S3.Requests()
	if len(all) != 1 || all[0].Key != "users/7/o" || strings.Contains(fmt.Sprint(all[0].Target, all[0].Header), "token") ||
		strings.Contains(fmt.Sprint(all[0].Target, all[0].Header), right) {
		t.Errorf("S3 was asked %+v", all)
	}
}

// TestBucketsWithIssuersOfTheirOwn checks that a token opens only the buckets of its issuer, also after
// other buckets have accepted it, and that a bucket may have token sources of its own.
func TestBucketsWithIssuersOfTheirOwn(t *testing.T) {
	const top, first, second = tokenSecret, "1" + tokenSecret, "2" + tokenSecret
	c := newCluster(t, 1, withBuckets(t, "jwt: {enabled: true, algorithm: HS256, secret: "+top+"}", map[string]string{
		"shared": "{enabled: true}",
		"cookie": "{enabled: true, jwt: {token_sources: [{type: cookie, name: c}]}}",
		"first":  "{enabled: true, jwt: {algorithm: HS256, secret: " + first + "}}",
		"second": "{enabled: true, jwt: {issuers: [{algorithm: HS256, secret: " + second + "}], token_sources: [{type: query, name: t}]}}",
	}))
	c.put("o", 1000, s3test.Meta{})
	for range 2 { // the second time with remembered tokens
		for _, secret := range []string{top, first, second} {
			token := tokenBy(t, jwt.SigningMethodHS256, []byte(secret))
			for bucket, q := range map[string]struct {
				secret, query string
				header        http.Header
			}{
				"shared": {top, "", http.Header{"Authorization": {"Bearer " + token}}},
				"cookie": {top, "", http.Header{"Cookie": {"c=" + token}}},
				"first":  {first, "", http.Header{"Authorization": {"Bearer " + token}}},
				"second": {second, "t=" + token, nil},
			} {
				u := c.target(0, "")
				u.Path, u.RawQuery = "/"+bucket+"/o", q.query
				want := http.StatusForbidden
				if q.secret == secret {
					want = http.StatusOK
				}
				if answer := c.do(0, http.MethodGet, u, q.header); answer.Status != want {
					t.Errorf("bucket %s with a token of %s: %s, want %d", bucket, secret, answer, want)
				}
			}
		}
	}
}

// TestExclusionsApplyToLists checks that a client without access to a directory cannot list its
// names.
func TestExclusionsApplyToLists(t *testing.T) {
	c := newCluster(t, 1, withAuth(t, "{enabled: true, algorithm: HS256, secret: "+tokenSecret+"}",
		`{enabled: true, jwt: {claims: [{not: {path: "/secret/**"}}]}}`))
	c.put("secret/merger-with-acme.pdf", 1000, s3test.Meta{})
	header := http.Header{"Authorization": {"Bearer " + tokenOf("7", time.Hour)}}
	u := c.target(0, "secret/merger-with-acme.pdf")
	c.do(0, http.MethodGet, u, header).RequireStatus(403)
	u = c.target(0, "")
	u.Path, u.RawQuery = "/b", "list-type=2"
	if res := c.do(0, http.MethodGet, u, header); res.Status != 403 || strings.Contains(res.Text(), "merger") {
		t.Errorf("a list: %v", res)
	}
}
