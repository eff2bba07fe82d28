package config

import (
	"fmt"
	"regexp"
	"slices"
	"time"
)

// BucketAuth configures how clients prove who they are.
type BucketAuth struct {
	Enabled bool // false: clients need no credentials
	Public  bool // with Enabled: clients without credentials may read too
	Challenge
	JWT        BucketJWT
	SigV4      []SigV4Key // none: signatures are refused
	SignedURLs SignedURLs
	S3         S3Access
	Sessions   bool // sessions are accepted, with the rights of their tokens

	Certificates *Certificates // nil: they identify nobody
}

// Challenge is the answer to clients without a valid token.
type Challenge struct {
	BearerChallenge bool // 401 with WWW-Authenticate, instead of S3's 403
}

// key declares the key challenge.
func (c *Challenge) key(initial bool, doc string) keySpec {
	return key("challenge",
		choice(&c.BearerChallenge, initial, word[bool]{"s3", false}, word[bool]{"bearer", true}), "bearer", doc)
}

// section declares the section auth at the top. Yatagarasu's documents have other keys there.
func (c *Challenge) section() value {
	return part(append(keys{
		c.key(false,
			"Without a valid token, `s3` gives 403 and `bearer` gives [401](../guide/access.md#401-instead-of-403)"),
	}, obsolete("auth")...))
}

// BucketJWT says which tokens a bucket accepts. Without issuers, those of the jwt section count, and
// without sources, its sources do. Its claims count in any case.
type BucketJWT struct {
	Enabled bool // tokens are accepted
	Tokens
	// WriteClaims and DeleteClaims are the conditions for tokens that may change the bucket; none: no token may.
	WriteClaims, DeleteClaims []Condition
}

// SigV4Key is a pair of credentials with which clients sign requests.
type SigV4Key struct {
	AccessKey  string // unique in its bucket
	SecretKey  Secret
	SecretFile string // the file that SecretKey is from; "" for none
	Subject    string // the holder's name
	Actions    []string
}

// SignedURLs configures Rookery's own signed URLs.
type SignedURLs struct {
	Keys      []SignedURLKey // none: such URLs are refused
	MaxExpiry time.Duration  // from now
	Sizes     bool           // the keys also verify signatures of sizes, which do not expire
}

// SignedURLKey makes and verifies signed URLs.
type SignedURLKey struct {
	ID         string // unique in its bucket
	Secret     Secret
	SecretFile string // the file that Secret is from; "" for none
}

func (a *BucketAuth) keys(c *Config) keys {
	on := func() bool { return a.Enabled }
	challenge := a.Challenge.key(c.Auth.BearerChallenge,
		"Overrides `auth.challenge`. `bearer` needs tokens")
	challenge.value = challenge.as("", "that of `auth`").shownIf(on)
	return keys{
		key("enabled", boolean(&a.Enabled, false).as("", "[required](../guide/access.md#who-may-read)"), "true",
			"`false` lets everybody read. `true` needs `jwt`, `sigv4`, `signed_urls`, `certificates` or `s3`"),
		key("public", boolean(&a.Public, false).shownIf(on), "true",
			"Anonymous clients may read too"),
		challenge,
		nested("jwt", a.JWT.section(a, c).shownIf(on)),
		a.sessionsKey(),
		nested("sigv4", part(keys{nested("keys", list(&a.SigV4, (*SigV4Key).keys, a.checkSigV4Key))}, wantKeys)),
		nested("signed_urls", part(a.signedURLKeys(), wantKeys)),
		nested("certificates", optional(&a.Certificates, (*Certificates).keys)),
		nested("s3", part(a.S3.keys()).shownIf(func() bool { return a.S3.Enabled })),
	}
}

// section declares a bucket's jwt section. It has the keys of the jwt section at the top, except those for
// operators.
func (t *BucketJWT) section(a *BucketAuth, c *Config) value {
	enabled := key("enabled", boolean(&t.Enabled, false).as("", "that of `jwt`, or `true` with issuers here"), "true",
		"Accept tokens. Beside a top-level `jwt`, a bucket with other credentials must have this section")
	own := append(t.keys().describedIn("jwt"),
		key("claims", conditions(&t.Claims, 0), "[{claim: role, operator: equals, value: admin}]",
			"[Conditions](#conditions) on tokens, besides `jwt.claims`"),
		key("write_claims", conditions(&t.WriteClaims, 0), "[{claim: role, operator: equals, value: editor}]",
			"Further conditions for [writing](../guide/writes.md#who-may-write). Without any, no token may write"),
		key("delete_claims", conditions(&t.DeleteClaims, 0), "[{claim: role, operator: equals, value: editor}]",
			"The same for deleting objects"))
	own = append(own, obsolete("buckets.auth.jwt")...)
	v := part(slices.Concat(keys{enabled}, own, onlyIssuer().describedIn("jwt")))
	v.read = func(s *section, key string) {
		s = s.section(key)
		hasIssuer := s.hasIssuer()
		on := s.isOn("enabled", c.JWT.Enabled || hasIssuer)
		if t.Enabled = a.Enabled && on; !t.Enabled {
			s.takeAll(v.keys)
			return
		}
		s.read(own)
		switch {
		case hasIssuer:
			t.readOnlyIssuer(s)
		case !c.JWT.Enabled:
			s.fail("enabled",
				"there are no tokens without an issuer: give its keys here, or the jwt section with enabled: true")
		}
	}
	return v
}

func (k *SigV4Key) keys() keys {
	secretKey := key("secret_key", secret(&k.SecretKey, longEnough(16)).must(), "${CLIENT_SECRET}",
		"16 characters or more")
	return append(keys{
		key("access_key",
			text(&k.AccessKey, accessKey, "").must().after(func(*section) { k.Subject = k.AccessKey }), "AKSHOP1",
			"A client's key for [signatures](../guide/access.md#access-keys-sigv4): 3–128 letters, digits and `._+@-`"),
		key("subject", text(&k.Subject, plainText, "").as("", "the access key"), "shop",
			"The client's name in logs and limits"),
		key("actions", texts(&k.Actions, action).as("", "`[read, list]`"), "[read, list, write, delete]",
			"Any of `read`, `list`, `write`, `delete` and `original`, which lifts "+
				"[watermarks](../features/images.md#watermarks) and enforced transforms"),
	}, orRevocableFile(secretKey, &k.SecretFile, "/secrets/shop-key")...)
}

func (a *BucketAuth) signedURLKeys() keys {
	return keys{
		nested("keys", list(&a.SignedURLs.Keys, (*SignedURLKey).keys, a.checkSignedURLKey)),
		key("max_expiry", duration(&a.SignedURLs.MaxExpiry, 24*time.Hour, time.Second, longest), "1h",
			"A URL's longest remaining validity"),
		key("sizes", boolean(&a.SignedURLs.Sizes, false).shownIf(func() bool { return a.SignedURLs.Sizes }), "true",
			"Also accept [signed image parameters](../features/images.md#sign-the-parameters)"),
	}
}

func (k *SignedURLKey) keys() keys {
	return append(keys{
		key("id", text(&k.ID, keyID, "").must(), "k1",
			"Name of a key for [signed URLs](../guide/access.md#signed-urls)"),
	}, orRevocableFile(key("secret", secret(&k.Secret, longEnough(32)).must(), "${SIGN_SECRET}",
		"32 characters or more"), &k.SecretFile, "/secrets/url-key")...)
}

var (
	// accessKey has no character with a meaning in a credential, and AWS's greatest length.
	accessKey = matching("text", regexp.MustCompile(`^[A-Za-z0-9._+@-]{3,128}$`).MatchString,
		"want 3 to 128 letters, digits, dots, dashes, underscores, + or @")
	action = matching("action", regexp.MustCompile(`^(read|list|write|delete|original)$`).MatchString,
		"%q: want read, list, write, delete or original")
	// keyID needs no encoding in a query.
	keyID = matching("text", regexp.MustCompile(`^[A-Za-z0-9._~-]{1,64}$`).MatchString,
		"want 1 to 64 letters, digits, dots, dashes, underscores or tildes")
)

// longEnough refuses secrets that can be guessed from a signed request or URL.
func longEnough(least int) func(string) string {
	return func(secret string) string {
		if len(secret) < least {
			return fmt.Sprintf("want %d characters or more: openssl rand -hex 32", least)
		}
		return ""
	}
}

func wantKeys(s *section) {
	if s.given {
		s.missing("keys")
	}
}

func (a *BucketAuth) checkSigV4Key(k *SigV4Key, s *section) {
	if k.AccessKey != "" &&
		slices.ContainsFunc(a.SigV4, func(other SigV4Key) bool { return other.AccessKey == k.AccessKey }) {
		s.fail("access_key", "%s is given twice", k.AccessKey)
	}
	if slices.Contains(k.Actions, "original") && !slices.Contains(k.Actions, "read") {
		s.fail("actions", "original only lifts watermarks and transforms: give read too")
	}
}

func (a *BucketAuth) checkSignedURLKey(k *SignedURLKey, s *section) {
	if k.ID != "" && slices.ContainsFunc(a.SignedURLs.Keys, func(other SignedURLKey) bool { return other.ID == k.ID }) {
		s.fail("id", "%s is given twice", k.ID)
	}
}

// isRequired reports whether clients need credentials to read.
func (a *BucketAuth) isRequired() bool {
	return a.Enabled && (!a.Public || a.Certificates != nil && a.Certificates.Required)
}

// hasOtherKeys reports whether the section has more than signatures that would need auth.enabled.
func (a *BucketAuth) hasOtherKeys(s *section) bool {
	return s.section("jwt").given || s.has("challenge") || a.S3.Enabled || a.Public || a.Certificates != nil ||
		a.Sessions
}

// check refuses a bucket with auth.enabled that no client could read, and one whose auth section
// does not say whether it is on.
func (a *BucketAuth) check(s *section) {
	signatures := len(a.SigV4)+len(a.SignedURLs.Keys) > 0
	if len(a.SignedURLs.Keys) == 0 {
		a.SignedURLs = SignedURLs{}
	}
	switch {
	case (signatures || a.hasOtherKeys(s)) && !s.has("enabled"):
		s.missing("enabled")
	case !a.Enabled:
		a.warnUnused(s)
		*a = BucketAuth{}
	case a.S3.Enabled:
		a.leaveToS3(s)
	case !a.JWT.Enabled && !signatures && a.Certificates == nil:
		s.fail("enabled",
			"nobody could come in: give the jwt section, with enabled: "+
				"true, or sigv4.keys, signed_urls.keys, certificates or s3 here")
	case !a.JWT.Enabled && a.BearerChallenge:
		if s.has("challenge") {
			s.fail("challenge", "the bucket accepts no tokens: leave it out or say s3")
		}
		a.BearerChallenge = false
	}
	if !a.S3.Enabled {
		a.S3 = S3Access{}
	}
}

// warnUnused warns of credentials in a public bucket.
func (a *BucketAuth) warnUnused(s *section) {
	hasKeys := len(a.SigV4)+len(a.SignedURLs.Keys) > 0
	if hasKeys || a.S3.Enabled || a.Certificates != nil || a.Sessions || s.section("jwt").hasIssuer() {
		s.doc.warn(s.where("enabled"), "%s: is false, so everybody may read, and the bucket's credentials have "+
			"no effect: say enabled: true, or remove them", s.key("enabled"))
	}
}
