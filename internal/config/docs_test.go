package config

import (
	"encoding/json"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// manual has the tables of keys.
const manual = "../../docs/reference/configuration.md"

// longSecret is long enough for HS512.
const longSecret = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

// clientSecret is for access keys, whose secrets must be their own.
const clientSecret = "client-" + longSecret

// docsEnvironment has all variables of the examples in the docs.
func docsEnvironment() Getenv {
	return environment("ADMIN_TOKEN", "t0ken", "CI_TOKEN", "c1-t0k3n", "ACCESS_KEY", "AKIA", "SECRET_KEY", "s3cret",
		"GOSSIP_KEY", "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=", "JWT_SECRET", longSecret, "SIGN_SECRET", longSecret,
		"REDIS_SECRET", longSecret, "REPORTS_SECRET", clientSecret, "CLIENT_SECRET", clientSecret,
		"TEAM_A_SECRET", longSecret+"a", "TEAM_B_SECRET", longSecret+"b",
		"REDIS_PASSWORD", "p", "HF_TOKEN", "hf_token", "SESSION_SECRET", sessionSecret,
		"N", "1", "ROOKERY_TOKEN", "t0ken")
}

// Every example in the manual's tables is accepted. It gives a warning only if the manual says
// that the key has no effect.
func TestManualExamplesAreAccepted(t *testing.T) {
	for _, d := range declaredKeys() {
		if d.example == "" {
			continue
		}
		text := fileOf(t, d.path, d.example)
		_, warnings, err := parse("f", text, docsEnvironment(), thisHost)
		if err != nil {
			t.Errorf("%s: %v\n%s", d.path, err, text)
		}
		want := 0
		if d.outcome == ignoredKey || strings.Contains(d.doc, "no effect") {
			want = 1
		}
		if len(warnings) != want {
			t.Errorf("%s: want %d warnings, got %v", d.path, want, warnings)
		}
	}
}

// fileWith returns a small file in JSON with these keys and values. The last value is for all
// further keys.
func fileWith(t *testing.T, keys, values []string) []byte {
	t.Helper()
	bucket := map[string]any{"name": "b", "s3": map[string]any{"bucket": "o"}}
	file := map[string]any{"cluster": map[string]any{"gossip_key": "${GOSSIP_KEY}", "expect": 3}, "buckets": []any{bucket}}
	for i, key := range keys {
		var value any
		if err := yaml.Unmarshal([]byte(values[min(i, len(values)-1)]), &value); err != nil {
			t.Fatal(err)
		}
		section := file
		if rest, ok := strings.CutPrefix(key, "buckets[]."); ok {
			section, key = bucket, rest
		}
		path := strings.Split(key, ".")
		for _, name := range path[:len(path)-1] {
			section = inner(section, name)
		}
		section[path[len(path)-1]] = value
	}
	complete(file, bucket)
	dropDoubles(file)
	text, err := json.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// dropDoubles removes secrets beside their files, since only one of the two may be given.
func dropDoubles(in any) {
	switch in := in.(type) {
	case map[string]any:
		for key, value := range in {
			if secret, isFile := strings.CutSuffix(key, "_file"); isFile {
				delete(in, secret)
			}
			if key == "credentials_file" {
				delete(in, "access_key")
				delete(in, "secret_key")
			}
			dropDoubles(value)
		}
	case []any:
		for _, element := range in {
			dropDoubles(element)
		}
	}
}

// inner returns the section under a name, and adds it if it is missing. If the name ends with [],
// it is the only element of a list, with its required keys.
func inner(section map[string]any, name string) map[string]any {
	name, isList := strings.CutSuffix(name, "[]")
	switch child := section[name].(type) {
	case map[string]any:
		return child
	case []any:
		return child[0].(map[string]any)
	}
	child := map[string]any{}
	section[name] = child
	if isList {
		switch name {
		case "cors":
			child["allowed_origins"], child["allowed_methods"] = "*", "GET"
		case "rules", "warm_writes":
			child["match"] = "*.txt"
		case "disks":
			child["path"], child["size"] = "/mnt/a", "1GiB"
		case "reserves":
			child["match"], child["size"] = "*", "1GiB"
		case "watermarks":
			child["match"] = "*"
		case "replicas":
			child["name"], child["bucket"] = "r", "rb"
		case "sqs":
			orElse(child, map[string]any{"url": "https://sqs.example.test/1/q", "access_key": "a", "secret_key": "b"})
		case "tokens":
			child["name"], child["token"], child["actions"] = "ci", "${CI_TOKEN}", []any{"view"}
		case "token_sources":
			child["type"], child["name"] = "header", "X-Other"
		case "keys":
			child["secret"] = longSecret
		case "claims", "admin_claims":
			child["claim"], child["operator"], child["value"] = "role", "equals", "reader"
		}
		section[name] = []any{child}
	}
	return child
}

// complete adds required keys.
func complete(file, bucket map[string]any) {
	if hub, ok := bucket["huggingface"].(map[string]any); ok {
		delete(bucket, "s3")
		orElse(hub, map[string]any{"repos": "models/acme/*"})
	}
	if cluster := inner(file, "cluster"); cluster["peer_checksums"] != nil {
		cluster["peer_encryption"] = "none"
	}
	if inner(file, "cluster")["spread"] == "zone" {
		inner(file, "node")["zone"] = "z"
	}
	if s3, ok := bucket["s3"].(map[string]any); ok {
		completeRouting(file, s3)
	}
	if server, _ := file["server"].(map[string]any); server["ip_filter"] != nil || bucket["ip_filter"] != nil {
		orElse(inner(file, "server"), map[string]any{"trusted_proxies": []any{}})
	}
	completeRedis(file)
	completeFreshness(bucket)
	completeDerived(bucket)
	completeHooks(bucket)
	completeCertificates(file, bucket)
	completeSessions(file, bucket)
	if bucket["passthrough"] == "all" {
		inner(inner(bucket, "auth"), "jwt")
	}
	if bucket["writes"] == true {
		key := inner(inner(inner(bucket, "auth"), "sigv4"), "keys[]")
		orElse(key, map[string]any{"actions": []any{"write"}})
	}
	if auth, ok := bucket["auth"].(map[string]any); ok {
		if _, ok := auth["enabled"]; !ok {
			auth["enabled"] = true
		}
		if auth["enabled"] == true {
			orElse(inner(file, "jwt"), map[string]any{"claims": []any{map[string]any{"claim": "sub", "operator": "exists"}}})
		}
		if auth["s3"] != nil {
			inner(bucket, "s3")["bucket"] = bucket["name"]
		} else if auth["enabled"] == true {
			orElse(inner(auth, "jwt"), map[string]any{"enabled": true})
		}
		completeConditions(auth["jwt"])
		completeSignatures(auth)
	}
	orElse(bucket, map[string]any{"auth": map[string]any{"enabled": false}})
	if opa, ok := bucket["authorization"].(map[string]any); ok && opa["type"] != "openfga" {
		orElse(opa, map[string]any{"type": "opa", "opa_url": "http://h:8181", "opa_policy_path": "a/b"})
	}
	tokens, ok := file["jwt"].(map[string]any)
	if !ok {
		return
	}
	if _, ok := tokens["enabled"]; !ok {
		tokens["enabled"] = true
	}
	completeConditions(tokens)
	sources, _ := tokens["token_sources"].([]any)
	if len(sources) > 0 && sources[0].(map[string]any)["type"] == "bearer" {
		delete(sources[0].(map[string]any), "name")
	}
	issuer := tokens
	if _, several := tokens["issuers"]; several {
		issuer = inner(tokens, "issuers[]")
	}
	completeIssuer(issuer)
}

// completeFreshness states a TTL in a last rule for all names, which conflicts with no other key.
func completeFreshness(bucket map[string]any) {
	if bucket["huggingface"] == nil {
		cache := inner(bucket, "cache")
		rules, _ := cache["rules"].([]any)
		cache["rules"] = append(rules, map[string]any{"match": "*", "ttl": "1h"})
	}
}

// completeRedis adds what the keys of cache.redis require, unless the section is Yatagarasu's.
func completeRedis(file map[string]any) {
	cache, _ := file["cache"].(map[string]any)
	redis, ok := cache["redis"].(map[string]any)
	if !ok || redis["enabled"] != nil {
		return
	}
	orElse(redis, map[string]any{"url": "rediss://h", "password": "p", "secret": longSecret, "cluster": redis["addresses"] != nil})
	if sentinel, ok := redis["sentinel"].(map[string]any); ok {
		orElse(sentinel, map[string]any{"master": "m", "addresses": []any{"s:26379"}})
	}
}

// completeHooks gives each hook one effect.
func completeHooks(bucket map[string]any) {
	hooks, _ := bucket["hooks"].(map[string]any)
	if hooks["response"] != nil {
		orElse(inner(hooks, "response[]"), map[string]any{"remove": []any{"Server"}})
	}
	if hooks["request"] == nil {
		return
	}
	switch hook := inner(hooks, "request[]"); {
	case hook["transform"] != nil:
		bucket["transforms"] = map[string]any{"redact": map[string]any{"url": "http://redact:8000/"}}
	case hook["status"] != nil, hook["keep_query"] != nil:
		hook["redirect"] = "'/'"
	case hook["hide"] != nil:
		hook["match"], hook["deny"] = "private/*", true
	case hook["match"] != nil, hook["when"] != nil:
		hook["deny"] = true
	}
}

// completeGraphQL adds the keys that graphql requires.
func completeGraphQL(bucket map[string]any) {
	if graphQL, ok := bucket["graphql"].(map[string]any); ok {
		graphQL["enabled"] = true
		if graphQL["sign_urls"] != nil {
			inner(inner(bucket, "auth"), "signed_urls")
		}
	}
}

// completeDerived adds the required keys of images and compress.
func completeDerived(bucket map[string]any) {
	completeGraphQL(bucket)
	if video, ok := bucket["video"].(map[string]any); ok {
		video["enabled"] = true
		if renditions, ok := video["renditions"].([]any); ok {
			if first, ok := renditions[0].(map[string]any); ok {
				orElse(first, map[string]any{"height": 720})
			}
		}
	}
	if compress, ok := bucket["compress"].(map[string]any); ok {
		compress["enabled"] = true
	}
	if transforms, ok := bucket["transforms"].(map[string]any); ok {
		orElse(inner(transforms, "NAME"), map[string]any{"url": "http://redact:8000/"})
	}
	images, ok := bucket["images"].(map[string]any)
	if !ok {
		return
	}
	orElse(images, map[string]any{"enabled": true, "allow": "any"})
	if images["allow"] == "signed" {
		inner(inner(bucket, "auth"), "signed_urls")
	}
	if images["watermarks"] == nil {
		return
	}
	rule := inner(images, "watermarks[]")
	if rule["glob"] != nil {
		delete(rule, "match")
	}
	if rule["original_claims"] != nil {
		inner(inner(bucket, "auth"), "jwt")
	}
	mark := inner(rule, "marks[]")
	needs := map[string]any{"type": "text", "text": "x", "position": "center"}
	if mark["source"] != nil || mark["width"] != nil || mark["height"] != nil {
		needs = map[string]any{"type": "image", "source": "s3://b/logo.png", "position": "center"}
	}
	orElse(mark, needs)
}

// completeRouting adds what the choice between replicas needs.
func completeRouting(file, s3 map[string]any) {
	all := []map[string]any{s3}
	if s3["replicas"] != nil {
		all = append(all, inner(s3, "replicas[]"))
	}
	for _, replica := range all {
		if replica["weight"] != nil {
			s3["routing"] = "weighted"
		}
		if replica["zone"] != nil {
			inner(file, "node")["zone"] = "z"
		}
	}
	if s3["routing"] != nil {
		inner(s3, "replicas[]")
	}
}

// completeSignatures adds the required keys of sigv4 and signed_urls.
func completeSignatures(auth map[string]any) {
	for section, needs := range map[string]map[string]any{
		"sigv4":       {"access_key": "AKPROXY1", "secret_key": clientSecret},
		"signed_urls": {"id": "k1", "secret": longSecret},
	} {
		own, ok := auth[section].(map[string]any)
		if !ok {
			continue
		}
		key := inner(own, "keys[]")
		if section == "sigv4" {
			delete(key, "secret") // added by inner
		}
		orElse(key, needs)
	}
}

// orElse adds missing keys.
func orElse(section, needs map[string]any) {
	for key, value := range needs {
		if _, ok := section[key]; !ok {
			section[key] = value
		}
	}
}

// completeIssuer adds a key, and an algorithm that fits the keys.
func completeIssuer(issuer map[string]any) {
	orElse(issuer, map[string]any{"audience": []any{}})
	if keys, ok := issuer["keys"].([]any); ok {
		key := keys[0].(map[string]any)
		if _, ok := key["path"]; ok {
			delete(key, "secret")
			key["algorithm"] = "EdDSA"
		} else if _, ok := key["algorithm"]; !ok {
			key["algorithm"] = "HS256"
		}
		return
	}
	algorithm := ""
	for key, name := range map[string]string{"jwks_url": "RS256", "rsa_public_key_path": "RS256", "ecdsa_public_key_path": "ES256"} {
		if _, ok := issuer[key]; ok {
			algorithm = name
		}
	}
	if algorithm == "" {
		issuer["secret"], algorithm = longSecret, "HS256"
	}
	if _, ok := issuer["algorithm"]; !ok {
		issuer["algorithm"] = algorithm
	}
}

// completeConditions removes the claim from conditions of another kind.
func completeConditions(section any) {
	for _, list := range []string{"claims", "admin_claims"} {
		tokens, _ := section.(map[string]any)
		conditions, ok := tokens[list].([]any)
		if !ok {
			continue
		}
		condition := conditions[0].(map[string]any)
		for _, other := range []string{"path", "and", "or", "not"} {
			if _, ok := condition[other]; ok {
				delete(condition, "claim")
				delete(condition, "operator")
				delete(condition, "value")
			}
		}
	}
}

var yamlBlock = regexp.MustCompile("(?ms)^```yaml\n(.*?)^```$")

// Examples start a node, and warn only on the lines that say "no effect" or "the node warns".
func TestExamplesInDocsLoad(t *testing.T) {
	for page, want := range map[string]int{
		"start/tutorial.md": 2, "guide/access.md": 4, "guide/stores.md": 2, "features/events.md": 2, "features/images.md": 4,
		"features/protect.md": 3, "features/redis.md": 2, "features/s3-credentials.md": 1, "features/tls.md": 3,
		"reference/configuration.md": 3,
	} {
		path := "../../docs/" + page
		blocks := yamlBlock.FindAllStringSubmatch(readText(t, path), -1)
		if len(blocks) < want {
			t.Errorf("%s has %d examples, want at least %d", path, len(blocks), want)
		}
		for _, block := range blocks {
			checkExample(t, path, block[1])
		}
	}
}

func checkExample(t *testing.T, path, text string) {
	t.Helper()
	_, warnings, err := parse(path, []byte(text), docsEnvironment(), thisHost)
	if err != nil {
		t.Errorf("%v\n%s", err, text)
	}
	warned, said := map[int]bool{}, map[int]bool{}
	for _, w := range warnings {
		warned[w.Line] = true
	}
	for i, line := range strings.Split(text, "\n") {
		if strings.Contains(line, "no effect") || strings.Contains(line, "the node warns") {
			said[i+1] = true
		}
	}
	if !maps.Equal(warned, said) {
		t.Errorf("%s: warnings %v, but lines %v say so", path, warnings, slices.Sorted(maps.Keys(said)))
	}
}

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
