package config

import (
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	durations "rookery/internal/lib/duration"
)

// Issuer is an issuer of tokens.
type Issuer struct {
	Name          string // "iss" of its tokens; "" for any, if it is the only issuer
	Algorithms    []string
	Audience      []string
	RequireExpiry bool
	Leeway        time.Duration
	ShortSecrets  bool // accepts secrets that can be guessed
	Keys          []TokenKey
	JWKS          *JWKS // nil for none
}

// TokenKey verifies tokens: a secret, or the PEM file of a public key.
type TokenKey struct {
	ID         string // "kid"; may be empty
	Algorithm  string
	Secret     Secret
	SecretFile string // the file that Secret is from; "" for none
	Path       string
}

// JWKS is the URL at which an issuer publishes its keys.
type JWKS struct {
	URL     string
	Refresh time.Duration
	Keep    time.Duration // how long the last keys are used while fetching fails
	CA      string        // PEM file of CAs for the server; "" for the system's
	// TokenFile has a bearer token for the server; "" for none.
	TokenFile string
}

// secretBytes are the least lengths of secrets (RFC 7518 §3.2).
var secretBytes = map[string]int{"HS256": 32, "HS384": 48, "HS512": 64}

var tokenAlgorithms = []string{
	"HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA",
}

func (i *Issuer) keys() keys {
	published := i.JWKS
	if published == nil {
		published = new(JWKS)
	}
	return append(keys{
		key("issuer", text(&i.Name, plainText, "").as("", "any; required if there are several"),
			"https://issuer.example.com", "`iss` of the tokens"),
		key("algorithm",
			oneOrMore(&i.Algorithms, algorithm).as("text or list", "those of `keys`").after(func(*section) {
				i.Algorithms = unique(i.Algorithms)
			}), "HS256",
			"Accepted algorithms, among "+strings.Join(tokenAlgorithms, ", ")+
				". An issuer has either HS… or others"),
		key("audience", mayBeEmpty(&i.Audience, oneOrMore(&i.Audience, plainText)).
			as("text or list", "any, with a bare secret"),
			"[shop, app]", "A token must be for one of them. `[]` accepts any. Required with `issuer` or public keys"),
		key("require_expiry", boolean(&i.RequireExpiry, true), "false", "Refuse tokens without `exp`"),
		key("leeway", duration(&i.Leeway, 30*time.Second, 0, 10*time.Minute), "0s",
			"How far clocks may differ for `exp`, `nbf` and `iat`"),
		key("short_secrets", boolean(&i.ShortSecrets, false), "true",
			"Accept short secrets, which a token's holder could guess to forge tokens"),
		key("secret", i.given("secret", "HS", func(k *TokenKey) value { return secret(&k.Secret, anyText) }),
			"${JWT_SECRET}",
			"For HS256, HS384 or HS512: at least 32, 48 or 64 bytes, not base64-decoded"),
		key("secret_file", i.given("secret_file", "HS", func(k *TokenKey) value { return k.secretKeys()[1].value }),
			"/secrets/jwt-secret",
			"Reads `secret` from a file instead"),
		key("rsa_public_key_path", i.given("rsa_public_key_path", "RS PS", keyPath), "/keys/rsa.pem",
			"PEM public key or certificate for the one RS… or PS… in `algorithm`"),
		key("ecdsa_public_key_path", i.given("ecdsa_public_key_path", "ES", keyPath), "/keys/ecdsa.pem",
			"PEM file for the one ES… in `algorithm`"),
		nested("keys", list(&i.Keys, (*TokenKey).keys, i.checkKey)),
		key("jwks_url", text(&published.URL, jwksURL, "").after(func(*section) { i.JWKS = published }),
			"https://issuer.example.com/keys",
			"The issuer's [published keys](../guide/access.md#published-keys-jwks). Needs https, except to 127.0.0.1 "+
				"and ::1"),
	}, published.keys()...)
}

func (j *JWKS) keys() keys {
	return keys{
		key("jwks_refresh_interval_secs", units(&j.Refresh, time.Second, 3600, 10, 7*24*3600), "600",
			"Seconds between two fetches"),
		key("jwks_keep", duration(&j.Keep, 24*time.Hour, time.Minute, 30*24*time.Hour), "2h",
			"How long keys stay valid while fetches fail"),
		key("jwks_ca_path", text(&j.CA, filePath, "").as("", "the system's"), "/keys/ca.pem",
			"CAs (PEM) that verify `jwks_url`"),
		key("jwks_token_file", text(&j.TokenFile, filePath, ""), "/var/run/secrets/kubernetes.io/serviceaccount/token",
			"File with a bearer token for `jwks_url`"),
	}
}

func (k *TokenKey) keys() keys {
	return slices.Concat(keys{
		key("id", text(&k.ID, plainText, "").as("", "none: for tokens whose `kid` names no other key"), "k1",
			"The tokens' `kid`"),
		key("algorithm", choice(&k.Algorithm, "",
			oneOf(tokenAlgorithms...)...).as("one of those of `algorithm` above", "the one in `algorithm`"), "HS512",
			"The key's only algorithm"),
	}, k.secretKeys(), keys{
		key("path", keyPath(k), "/keys/ed25519.pem", "PEM public key, for other algorithms"),
	})
}

// secretKeys declares the secret and its file.
func (k *TokenKey) secretKeys() keys {
	return orRevocableFile(key("secret", secret(&k.Secret, anyText), "${JWT_SECRET}", "For HS…"),
		&k.SecretFile, "/secrets/jwt-secret")
}

func keyPath(k *TokenKey) value { return text(&k.Path, filePath, "") }

var algorithm = matching("text", func(name string) bool { return slices.Contains(tokenAlgorithms, name) },
	"want one of "+strings.Join(tokenAlgorithms, ", ")+", got %q")

func unique(names []string) (once []string) {
	for _, name := range names {
		if !slices.Contains(once, name) {
			once = append(once, name)
		}
	}
	return once
}

// given is a key of the issuer itself. The issuer must have exactly one algorithm of these families.
func (i *Issuer) given(name, families string, of func(*TokenKey) value) value {
	k := new(TokenKey)
	return of(k).input().after(func(s *section) {
		if *k == (TokenKey{}) {
			return // there was an error
		}
		k.Algorithm = s.algorithmFor(name, i, families)
		if k.Secret != "" {
			i.checkSecret(s, name, k)
		}
		i.Keys = append(i.Keys, *k)
	})
}

// algorithmFor returns the issuer's only algorithm of these families.
func (s *section) algorithmFor(key string, i *Issuer, families string) string {
	var fit []string
	for _, name := range i.Algorithms {
		if slices.Contains(strings.Fields(families), name[:2]) {
			fit = append(fit, name)
		}
	}
	if len(fit) != 1 {
		s.fail(key, "want an algorithm beside it, one of those that begin with %s",
			strings.ReplaceAll(families, " ", " or "))
		return ""
	}
	return fit[0]
}

func (i *Issuer) checkKey(k *TokenKey, s *section) {
	switch {
	case s.has("algorithm"):
	case len(i.Algorithms) == 1:
		k.Algorithm = i.Algorithms[0]
	default:
		s.missing("algorithm")
	}
	i.checkMaterial(k, s)
	if k.Algorithm != "" && !slices.Contains(i.Algorithms, k.Algorithm) {
		i.Algorithms = append(i.Algorithms, k.Algorithm)
	}
	if k.ID != "" && slices.ContainsFunc(i.Keys, func(other TokenKey) bool { return other.ID == k.ID }) {
		s.fail("id", "%q is given twice", k.ID)
	}
}

// checkMaterial requires a secret or a public key, whichever the algorithm uses.
func (i *Issuer) checkMaterial(k *TokenKey, s *section) {
	isSecret, secretKey := secretBytes[k.Algorithm] > 0, "secret"
	if k.SecretFile != "" {
		secretKey = "secret_file"
	}
	switch {
	case k.Algorithm == "":
	case !s.has(secretKey) && !s.has("path"):
		s.doc.fail(s.at, "%s: has no key: give secret or path", s.name())
	case k.Path != "" && isSecret:
		s.fail("path", "%s wants a secret", k.Algorithm)
	case k.Secret != "" && !isSecret:
		s.fail(secretKey, "%s wants the path of a public key's PEM file", k.Algorithm)
	case k.Secret != "":
		i.checkSecret(s, secretKey, k)
	}
}

// checkSecret refuses a secret that can be guessed from a token, unless short_secrets is set.
func (i *Issuer) checkSecret(s *section, key string, k *TokenKey) {
	if want := secretBytes[k.Algorithm]; len(k.Secret) < want && !i.ShortSecrets {
		s.fail(key, "%d bytes are too few: %s wants %d at least (openssl rand -base64 %d)",
			len(k.Secret), k.Algorithm, want, want)
	}
}

var jwksURL = form{"URL", func(text string) (string, string) {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return "", "want a URL such as https://issuer.example.com/keys"
	}
	if u.User != nil || u.Fragment != "" {
		return "", "want a URL without a user and without a fragment"
	}
	address, err := netip.ParseAddr(u.Hostname())
	if u.Scheme == "http" && (err != nil || !address.IsLoopback()) {
		return "", "want https, so that nobody can replace the keys (http is for 127.0.0.1 and ::1)"
	}
	return text, ""
}}

// maxTokenKeys bounds how many keys a node tries for a token without a kid.
const maxTokenKeys = 32

func (i *Issuer) check(s *section) {
	if len(i.Keys) > maxTokenKeys {
		s.fail("keys", "more than %d keys", maxTokenKeys)
	}
	if i.JWKS != nil {
		if i.JWKS.Keep < i.JWKS.Refresh {
			s.fail("jwks_keep", "%s is less than jwks_refresh_interval_secs: there would be no keys in between",
				durations.Format(i.JWKS.Keep))
		}
		if len(i.Algorithms) == 0 {
			s.missing("algorithm")
		}
	}
	if len(i.Keys) == 0 && i.JWKS == nil && !s.off && !s.has("keys") && !s.has("secret") && !s.has("secret_file") {
		s.doc.fail(s.at,
			"%s: has no key: give secret, rsa_public_key_path, ecdsa_public_key_path, keys or jwks_url", s.name())
	}
	i.checkFamilies(s)
	i.checkAudience(s)
}

// checkAudience requires a statement on the audience from an issuer that may also sign for other applications. Only a
// bare shared secret is exempt.
func (i *Issuer) checkAudience(s *section) {
	hasPublicKeys := i.JWKS != nil || slices.ContainsFunc(i.Keys, func(k TokenKey) bool { return k.Path != "" })
	isStated := s.isList("audience") || !s.isEmpty("audience")
	if (i.Name != "" || hasPublicKeys) && !isStated && !s.off {
		s.fail("audience", "is missing, so the issuer's tokens for other applications would be accepted: "+
			"add audience: NAME with the aud of your tokens, or audience: [] to accept them all")
	}
}

// checkFamilies refuses secrets and public keys in one issuer, so that a public key is never used
// as a secret.
func (i *Issuer) checkFamilies(s *section) {
	secrets := 0
	for _, name := range i.Algorithms {
		if secretBytes[name] > 0 {
			secrets++
		}
	}
	key := "algorithm"
	if !s.has(key) {
		key = "keys"
	}
	switch {
	case secrets > 0 && secrets < len(i.Algorithms):
		s.fail(key, "secrets (HS…) and public keys are not for one issuer: give each an entry of jwt.issuers")
	case secrets > 0 && i.JWKS != nil:
		s.fail("jwks_url", "secrets (HS…) are not published: give the public keys an entry of jwt.issuers")
	}
}
