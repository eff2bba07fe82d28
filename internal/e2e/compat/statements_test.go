package compat

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// statements are the changelog's lines that keep the behaviour of 0.9.0, by the refusals that ask for them.
// The key may use the groups of the refusal's pattern.
var statements = []struct {
	refusal *regexp.Regexp
	key     string
	value   any
}{
	{regexp.MustCompile(`(buckets\[\d+\]\.auth): say who may read`), "$1.enabled", false},
	{regexp.MustCompile(`(buckets\[\d+\]\.auth\.jwt): is missing`), "$1.enabled", true},
	{regexp.MustCompile(`(jwt\S*\.audience): is missing`), "$1", []any{}},
	{regexp.MustCompile(`ip_filter: .* add server\.trusted_proxies`), "server.trusted_proxies", []any{}},
	{regexp.MustCompile(`cache\.redis\S*: .*without_secret: true`), "cache.redis.without_secret", true},
}

// addStatements writes a copy of a file with the lines that the output of `rookery check` asks for. It returns the
// copy's path and the added keys. If the output asks for no line, it returns the file itself.
func addStatements(t *testing.T, file, output string) (upgraded string, keys []string) {
	var content map[string]any
	if err := yaml.Unmarshal([]byte(read(t, file)), &content); err != nil {
		t.Errorf("%s: %v", file, err)
		return file, nil
	}
	for _, s := range statements {
		for _, refusal := range s.refusal.FindAllString(output, -1) {
			key := s.refusal.ReplaceAllString(refusal, s.key)
			setKey(content, key, s.value)
			keys = append(keys, key)
		}
	}
	if len(keys) == 0 {
		return file, nil
	}
	upgraded = file + ".upgraded"
	text, err := json.Marshal(content)
	if err == nil {
		err = os.WriteFile(upgraded, text, 0o600)
	}
	if err != nil {
		t.Errorf("%s: %v", upgraded, err)
	}
	return upgraded, keys
}

// setKey sets a key such as buckets[0].auth.enabled, and creates the sections that are missing.
func setKey(section map[string]any, key string, value any) {
	name, rest, isNested := strings.Cut(key, ".")
	if !isNested {
		section[name] = value
		return
	}
	if list, index, isItem := strings.Cut(strings.TrimSuffix(name, "]"), "["); isItem {
		i, _ := strconv.Atoi(index)
		setKey(section[list].([]any)[i].(map[string]any), rest, value)
		return
	}
	if section[name] == nil {
		section[name] = map[string]any{}
	}
	setKey(section[name].(map[string]any), rest, value)
}

// printedOnlyIfSet has the keys whose absence means something else than any value, with the defaults that releases up
// to 0.9.0 print for them.
var printedOnlyIfSet = map[string]string{"freshness.default": "1h", "freshness.stale_if_error": "24h", "upload_trailers": "true"}

// isUnsetDefault reports whether the release's value is only its default for one of these keys, which the file does not set.
func isUnsetDefault(path, value string, file map[string]string) bool {
	for key, former := range printedOnlyIfSet {
		if !strings.HasSuffix(path, "."+key) {
			continue
		}
		_, isSet := file[path]
		return !isSet && slices.Equal(slices.Compact(strings.Fields(value)), []string{former})
	}
	return false
}
