package report

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"rookery/internal/config"
)

// quantityKeys lists the keys whose value is kept if it is a number, a size or a duration. Prices and the values of
// claims are numbers too, and are private.
var quantityKeys = setOf(`
	ahead avif_quality bitrate body_drain burst bytes_per_second connection_pool_size copies default disk drain expect
	failure_threshold finish_abandoned forget_after fresh half_open_max_requests header height idle initial_backoff_ms
	jpeg_quality jwks_keep jwks_refresh_interval_secs keep lease leeway lifetime lists max_age max_answer max_attempts
	max_backoff_ms max_body_size max_bytes max_concurrent max_concurrent_requests max_connections
	max_connections_per_address max_cost max_expiry max_extra max_frames max_header_size max_height max_index max_input
	max_output max_pixels max_refused_attempts max_side max_size max_streams max_uri_length max_variants max_width
	memory memory_max_object min_rate min_size negative negative_403 negative_404 opa_cache_ttl_seconds opa_timeout_ms
	openfga_cache_ttl openfga_timeout parallel peer_timeout per_second port prefix_depth priority quality quantile
	queue recover_after refresh remember renditions request_timeout requests_per_second sampling_ratio size slow
	slower_than stale_if_error stale_while_revalidate stall status success_threshold tail timeout timeout_seconds ttl
	webp_quality weight width window workers`)

var quantityForm = whole(`\d+(\.\d+)?([KMGT]i?B|B)?|(\d+(\.\d+)?([nµm]?s|[mhdw]))+`)

// choices lists the words that are kept for keys whose schema has no enum.
var choices = map[string]map[string]bool{
	"actions": setOf("read list write delete view purge warm"), "tiers": setOf("memory disk redis"),
	"encodings": setOf("gzip br zstd"), "formats": setOf("jpeg png gif webp avif"),
}

// schema is the part of the configuration's JSON Schema that names the keys and their fixed choices.
type schema struct {
	Properties  map[string]schema
	Definitions map[string]schema
	Items       *schema
	AnyOf       []schema
	Enum        []any
	Ref         string `json:"$ref"`
}

// configRedactor redacts the effective settings.
type configRedactor struct {
	names pseudonyms
	root  schema
}

func redactConfig(names pseudonyms, cfg *config.Config) ([]byte, error) {
	r := configRedactor{names: names}
	if err := json.Unmarshal(config.Schema(), &r.root); err != nil {
		return nil, fmt.Errorf("parse the schema: %w", err)
	}
	settings, err := cfg.EffectiveTree()
	if err != nil {
		return nil, fmt.Errorf("read the effective settings: %w", err)
	}
	return marshal(r.redact("", settings, r.root))
}

// flatten returns a schema with all its alternatives, and those of its items.
func (r *configRedactor) flatten(s schema) []schema {
	all := []schema{s}
	if s.Ref == "#/definitions/condition" {
		all = append(all, r.root.Definitions["condition"])
	}
	if s.Items != nil {
		all = append(all, r.flatten(*s.Items)...)
	}
	for _, alternative := range s.AnyOf {
		all = append(all, r.flatten(alternative)...)
	}
	return all
}

// redact returns the redacted value of a key. key is "" if the user has chosen its name.
func (r *configRedactor) redact(key string, value any, s schema) any {
	switch value := value.(type) {
	case nil, bool:
		return value
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = r.redact(key, item, s)
		}
		return items
	case map[string]any:
		return r.redactSection(value, s)
	}
	text := fmt.Sprint(value)
	isChoice := slices.ContainsFunc(r.flatten(s), func(s schema) bool { return slices.Contains(s.Enum, any(text)) })
	isMask := text == config.Secret("").String()
	if isMask || isChoice || choices[key][text] || quantityKeys[key] && quantityForm.MatchString(text) {
		return value
	}
	return r.names.of(text)
}

func (r *configRedactor) redactSection(section map[string]any, s schema) map[string]any {
	declared := map[string]schema{}
	for _, alternative := range r.flatten(s) {
		maps.Copy(declared, alternative.Properties)
	}
	redacted := map[string]any{}
	for _, key := range slices.Sorted(maps.Keys(section)) {
		if child, ok := declared[key]; ok {
			redacted[key] = r.redact(key, section[key], child)
		} else {
			redacted[r.names.of(key)] = r.redact("", section[key], schema{})
		}
	}
	return redacted
}
