package session_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/authn"
	"rookery/internal/auth/jwt"
	"rookery/internal/auth/sigv4"
	"rookery/internal/testkit"
	"rookery/internal/testkit/authtest"
	"rookery/internal/testkit/sigtest"
)

// bucket accepts tokens in a cookie or a header, their sessions, and a permanent key. The claim "may" has the rights.
type bucket struct {
	*auth.Guard
	t   *testing.T
	now time.Time
}

var permanent = sigtest.Signer{AccessKey: "AKPERMANENT", Secret: "a-permanent-secret", At: authtest.Noon}

func may(t *testing.T, action string) []auth.Condition {
	c, err := auth.NewClaim([]string{"may"}, "contains", action)
	testkit.Must(t, err)
	return []auth.Condition{c}
}

func newBucket(t *testing.T) *bucket {
	b := &bucket{t: t, now: authtest.Noon}
	keys, err := sigv4.New([]sigv4.Key{{AccessKey: permanent.AccessKey, Secret: permanent.Secret}}, func() time.Time { return b.now })
	testkit.Must(t, err)
	keys.Accept(sigv4.NewSessions(newIssuer(t, oldKey)))
	tokens := tokensOf(t, "cluster", "rookery").WithSources([]jwt.Source{{Type: jwt.InHeader, Name: "X-Token"}})
	b.Guard = auth.NewGuard(false, []auth.Scheme{tokens, keys}, []auth.Rule{auth.Claims(may(t, "read"))}).
		WithRights(auth.Rights{Write: may(t, "write"), Delete: may(t, "delete")})
	return b
}

func signerOf(t *testing.T, rights string) sigtest.Signer {
	s := exchange(t, newIssuer(t, oldKey), "may", rights)
	return sigtest.Signer{AccessKey: s.AccessKey, Secret: s.Secret, Token: s.Token, At: authtest.Noon}
}

func request(action auth.Action, prepare func(*http.Request)) *auth.Request {
	r := httptest.NewRequest(http.MethodGet, "http://cache.test/b/o", nil)
	prepare(r)
	return &auth.Request{
		Method: r.Method, Target: r.URL.RequestURI(), Host: r.Host, Header: r.Header, Bucket: "b", Name: "o", Action: action,
	}
}

func presigned(s sigtest.Signer, validity time.Duration) *auth.Request {
	return request(auth.Read, func(r *http.Request) { s.Presign(r, validity) })
}

// reason returns why a request is refused; "" if it is allowed.
func (b *bucket) reason(r *auth.Request) string {
	if _, err := b.Authorize(b.t.Context(), r); err != nil {
		return authn.AsDenied(err).Reason
	}
	return ""
}

func (b *bucket) allow(r *auth.Request) *auth.Identity {
	b.t.Helper()
	who, err := b.Authorize(b.t.Context(), r)
	testkit.Must(b.t, err)
	return who
}

func TestSessionHasTheRightsOfItsToken(t *testing.T) {
	b, seen := newBucket(t), map[string]bool{}
	for _, rights := range []string{"none", "read", "write", "read write", "read delete", "read write delete"} {
		for _, action := range []auth.Action{auth.Read, auth.List, auth.Buckets, auth.Write, auth.Delete} {
			want := b.reason(request(action, func(r *http.Request) { r.Header.Set("X-Token", token(t, "may", rights)) }))
			if got := b.reason(request(action, signerOf(t, rights).Sign)); got != want {
				t.Errorf("%s with %q: the session gets %q, its token %q", action, rights, got, want)
			}
			seen[want] = true
		}
	}
	if !seen[""] || !seen[auth.BadClaims] || !seen[auth.NoRight] {
		t.Errorf("only these results were compared: %v", seen)
	}
	r := request(auth.Read, signerOf(t, "read original").Sign)
	who := b.allow(r)
	if !auth.Meets(may(t, "original"), *r, who) || auth.Meets(may(t, "write"), *r, who) || who.ReadsOriginals {
		t.Error("the session's claims do not decide about originals")
	}
	if who.Scheme != authn.SchemeSession || who.Subject != "7" || who.Issuer != "cluster" || who.ApprovesQuery() || !who.SignsQuery() {
		t.Errorf("%+v", who)
	}
	form := request(auth.Write, func(*http.Request) {})
	form.Form = auth.Form{"policy": "e30=", "x-amz-security-token": signerOf(t, "read write").Token}
	if got := b.reason(form); got != auth.NoRight {
		t.Errorf("a form gets %q", got)
	}
}

func TestSessionNeedsAllThreeCredentials(t *testing.T) {
	b, own, other := newBucket(t), signerOf(t, "read"), signerOf(t, "read write")
	for _, s := range []sigtest.Signer{own, other, permanent} {
		b.allow(request(auth.Read, s.Sign)) // the sessions are cached now
	}
	for _, c := range []struct{ accessKey, secret, token, want string }{
		{own.AccessKey, other.Secret, own.Token, authn.BadSignature},
		{other.AccessKey, own.Secret, other.Token, authn.BadSignature},
		{own.AccessKey, own.Secret, other.Token, sigv4.BadSession},
		{other.AccessKey, own.Secret, own.Token, sigv4.BadSession},
		{own.AccessKey, own.Secret, own.Token + "A", sigv4.BadSession},
		{own.AccessKey, own.Secret, "", authn.UnknownKey},
		{permanent.AccessKey, permanent.Secret, own.Token, sigv4.BadSession},
	} {
		s := sigtest.Signer{AccessKey: c.accessKey, Secret: c.secret, Token: c.token, At: authtest.Noon}
		inHeader, inQuery := b.reason(request(auth.Read, s.Sign)), b.reason(presigned(s, time.Hour))
		if inHeader != c.want || inQuery != c.want {
			t.Errorf("%+v: %q and %q", c, inHeader, inQuery)
		}
	}
	twice := presigned(own, time.Hour)
	twice.Target += "&X-Amz-Security-Token=" + other.Token
	if got := b.reason(twice); got != sigv4.BadSession {
		t.Errorf("two tokens get %q", got)
	}
}

func TestURLsAndStreamsEndWithTheSession(t *testing.T) {
	b, s, end := newBucket(t), signerOf(t, "read"), authtest.Noon.Add(2*time.Hour)
	inHeader, long, short := request(auth.Read, s.Sign), presigned(s, 24*time.Hour), presigned(s, time.Minute)
	for r, want := range map[*auth.Request]time.Time{inHeader: end, long: end, short: authtest.Noon.Add(time.Minute)} {
		if got := b.Expiry(r, b.allow(r)); !got.Equal(want) {
			t.Errorf("%s expires at %s, want %s", r.Target, got, want)
		}
	}
	inHeader.Received = authtest.Noon // as when a stream is checked again
	b.now = end.Add(-time.Second)
	for _, r := range []*auth.Request{inHeader, long} {
		b.allow(r)
	}
	b.now = end
	for _, r := range []*auth.Request{inHeader, long} {
		if _, err := b.Authorize(t.Context(), r); err == nil || authn.AsDenied(err).Told != auth.ExpiredSession {
			t.Errorf("%s at the session's end: %v", r.Target, err)
		}
	}
}

func TestSharedCachesTellSessionsApart(t *testing.T) {
	b, s := newBucket(t), signerOf(t, "read")
	inHeader, inQuery := request(auth.Read, s.Sign), presigned(s, time.Hour)
	if !b.OnAuthorizationAlone(inHeader, b.allow(inHeader)) || b.OnAuthorizationAlone(inQuery, b.allow(inQuery)) {
		t.Error("only the response to a presigned URL must be private")
	}
	if fields := slices.Collect(b.ClaimFields); !slices.Contains(fields, "Authorization") {
		t.Errorf("responses that depend on claims vary on %q", fields)
	}
}

func TestLinksOfAPresignedURLKeepTheSession(t *testing.T) {
	b := newBucket(t)
	r := presigned(signerOf(t, "read"), time.Hour)
	delegate, err := b.Delegate(r, b.allow(r))
	testkit.Must(t, err)
	query, err := delegate("segment=1")
	testkit.Must(t, err)
	r.Target = "/b/o?" + query
	if who := b.allow(r); who.Scheme != authn.SchemeSession {
		t.Errorf("%+v", who)
	}
}

func TestChunksAreSignedWithTheSessionsKey(t *testing.T) {
	b, s := newBucket(t), signerOf(t, "read write")
	s.Payload = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	r := request(auth.Write, func(r *http.Request) {
		r.Header.Set("X-Amz-Decoded-Content-Length", "4")
		s.Sign(r)
	})
	b.allow(r)
	read := func(with sigtest.Signer) (string, error) {
		_, last, _ := strings.Cut(r.Header.Values("Authorization")[0], "Signature=")
		_, scope, _ := strings.Cut(s.Credential(), "/")
		body := ""
		for _, data := range []string{"text", ""} {
			lines := []string{"AWS4-HMAC-SHA256-PAYLOAD", s.Date(), scope, last, sigtest.Hash(""), sigtest.Hash(data)}
			last = with.SignText(strings.Join(lines, "\n"))
			body += fmt.Sprintf("%x;chunk-signature=%s\r\n%s\r\n", len(data), last, data)
		}
		payload, err := b.Payload(t.Context(), r, strings.NewReader(body), int64(len(body)))
		testkit.Must(t, err)
		text, err := io.ReadAll(payload.Body)
		return string(text), err
	}
	if text, err := read(s); text != "text" || err != nil {
		t.Errorf("%q, %v", text, err)
	}
	if _, err := read(signerOf(t, "read write")); err == nil {
		t.Error("chunks with the key of another session are accepted")
	}
}
