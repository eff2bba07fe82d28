package yatagarasu

import (
	"slices"
	"strings"
)

// shortest are the least lengths of secrets (RFC 7518 §3.2).
var shortest = map[string]int{"HS256": 32, "HS384": 48, "HS512": 64}

// tokens translates the section jwt at the top.
func (t *translator) tokens(old *section) {
	if !old.isOn("enabled", false) {
		old.skip()
		return
	}
	jwt := t.file.at("jwt", old.at)
	jwt.set("enabled", "true", old.at)
	t.issuer(old, jwt)
	t.claims(old, jwt, "claims", "claims")
	t.claims(old, jwt, "admin_claims", "admin_claims")
}

// auth translates a bucket's section auth. Tokens of a bucket's own section jwt were documented, but
// Yatagarasu did not read it.
func (t *translator) auth(bucket *section, b *node) {
	old := bucket.section("auth")
	if !old.isOn("enabled", false) {
		b.set("auth.enabled", "false", old.at)
		old.skip()
		return
	}
	auth := b.at("auth", old.at)
	old.copy("enabled", auth, "enabled")
	auth.set("challenge", "bearer", old.at)
	if own := old.section("jwt"); own.given {
		jwt := auth.at("jwt", own.at)
		t.issuer(own, jwt)
		t.claims(own, jwt, "claims_verification", "claims")
		t.claims(own, jwt, "claims", "claims")
	}
	if inner := old.section("authorization"); inner.given {
		if bucket.section("authorization").given {
			t.refuse(inner.at, "%s: the bucket has such a section too: leave one of them", inner.path)
			return
		}
		t.authorization(inner, b)
		t.remark(inner.at, b.at("authorization", inner.at),
			"%s: now has an effect: the policy server decides too", inner.path)
	}
}

// issuer translates the keys that verify tokens, and where tokens may be.
func (t *translator) issuer(old *section, jwt *node) {
	algorithm := "HS256"
	if f := old.take("algorithm"); f != nil {
		algorithm = t.text(f.Value)
		old.copy("algorithm", jwt, "algorithm")
	} else if old.take("secret") != nil {
		key := jwt.set("algorithm", algorithm, old.at)
		t.remark(old.at, key, "%s: is HS256, since the file does not say", old.key("algorithm"))
	}
	jwt.set("require_expiry", "false", old.at)
	short := t.secret(old, jwt, algorithm)
	hasPublicKeys := false
	for _, name := range []string{"rsa_public_key_path", "ecdsa_public_key_path", "jwks_url"} {
		hasPublicKeys = old.copy(name, jwt, name) != nil || hasPublicKeys
	}
	old.copy("jwks_refresh_interval_secs", jwt, "jwks_refresh_interval_secs")
	for _, one := range old.list("keys") {
		key := jwt.add("keys", one.at)
		one.copy("id", key, "id")
		hasPublicKeys = one.copy("path", key, "path") != nil || hasPublicKeys
		if f := one.take("algorithm"); f != nil {
			algorithm = t.text(f.Value)
			one.copy("algorithm", key, "algorithm")
		}
		short = t.secret(one, key, algorithm) || short
	}
	if short {
		jwt.set("short_secrets", "true", old.at)
	}
	if hasPublicKeys {
		audience := jwt.set("audience", "[]", old.at)
		audience.comments = append(audience.comments,
			"as before, tokens for other applications are accepted too: give the aud of your own tokens")
	}
	t.sources(old, jwt)
}

// secret copies a secret, and reports whether it is shorter than its algorithm wants.
func (t *translator) secret(old *section, to *node, algorithm string) (short bool) {
	key := old.copy("secret", to, "secret")
	if key == nil {
		return false
	}
	length := len(t.text(old.take("secret").Value))
	if length == 0 || length >= shortest[algorithm] {
		return false
	}
	t.remark(key.from, key, "%s: %d bytes can be guessed from a token: take %d or more (openssl rand -hex 32)",
		old.key("secret"), length, shortest[algorithm])
	return true
}

// sourceTypes are the types of token sources, with the names that Yatagarasu's examples have too.
var sourceTypes = map[string]string{
	"bearer": "bearer", "bearer_header": "bearer", "header": "header", "query": "query", "query_param": "query",
}

// sources translates the sources of tokens, without duplicates.
func (t *translator) sources(old *section, jwt *node) {
	var seen []string
	for _, one := range old.list("token_sources") {
		kind := one.first("type", "source_type")
		name, prefix := one.first("name", "param_name", "header_name"), one.take("prefix")
		if kind == nil {
			t.refuse(one.at, "%s: type is missing", one.path)
			continue
		}
		is, ok := sourceTypes[t.text(kind.Value)]
		if !ok {
			t.refuse(kind.Value.At, "%s: want bearer, header or query, got %q", one.key(kind.Name), kind.Value.Text)
			continue
		}
		if is == "header" && name != nil && prefix != nil &&
			strings.EqualFold(t.text(name.Value), "authorization") && t.text(prefix.Value) == "Bearer" {
			is = "bearer"
		}
		source := &node{from: one.at}
		source.set("type", is, kind.Value.At)
		if is != "bearer" {
			t.put(source, "name", name)
			t.put(source, "prefix", prefix)
		}
		if same := source.signature(); !slices.Contains(seen, same) {
			seen = append(seen, same)
			list := jwt.at("token_sources", one.at)
			list.isList, list.inner = true, append(list.inner, source)
		}
	}
}

// put adds a key with the value of an old one, if there is one.
func (t *translator) put(to *node, key string, f *Field) {
	if f == nil {
		return
	}
	if text, ok := t.yaml(f.Value, ""); ok {
		to.set(key, text, f.Value.At)
	}
}

// signature is the same for sections with the same keys and values.
func (n *node) signature() string {
	var all strings.Builder
	for _, one := range n.inner {
		all.WriteString(one.name + ": " + one.text + "\n")
	}
	return all.String()
}

// claims translates conditions. An empty list is none.
func (t *translator) claims(old *section, to *node, name, path string) {
	for _, one := range old.list(name) {
		condition := to.add(path, one.at)
		one.copy("claim", condition, "claim")
		one.copy("operator", condition, "operator")
		value := one.copy("value", condition, "value")
		f := one.take("operator")
		if value == nil || f == nil || t.text(f.Value) != "in" || one.take("value").Value.Kind == List {
			continue
		}
		names := strings.Split(one.take("value").Value.Text, ",")
		for i := range names {
			names[i] = quote(strings.TrimSpace(names[i]))
		}
		value.text = "[" + strings.Join(names, ", ") + "]"
	}
}
