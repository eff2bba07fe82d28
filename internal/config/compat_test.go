package config

import (
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

// simpleOld is the simplest file of Yatagarasu.
const simpleOld = `compat: yatagarasu
server: {address: 127.0.0.1, port: 8088}
buckets:
  - name: images
    path_prefix: /
    s3: {bucket: b, region: eu-west-1, endpoint: "http://127.0.0.1:9000", access_key: k, secret_key: s}
`

func parseOld(t *testing.T, text string, getenv Getenv) (*Config, string) {
	t.Helper()
	c, warnings, err := (&document{findings: findings{file: "y"}, getenv: getenv, hostname: thisHost, old: true}).parse([]byte(text))
	if err != nil {
		t.Fatalf("%s\n%v", text, err)
	}
	lines := make([]string, len(warnings))
	for i, w := range warnings {
		lines[i] = w.String()
	}
	return c, strings.Join(lines, "\n")
}

// Without cache.enabled, each read is confirmed with S3. The bucket's name does not select it in a path.
func TestCompatReadsAnOldFile(t *testing.T) {
	c, _, err := parse("y", []byte(simpleOld), environment(), thisHost)
	if err != nil {
		t.Fatal(err)
	}
	b := c.Buckets[0]
	if !c.IsOld() || c.Server.Listen() != "127.0.0.1:8088" || b.S3.Bucket != "b" ||
		b.PathPrefix != "/" || b.NameInPath || b.Freshness.OnHead != object.ConfirmPartial {
		t.Errorf("%+v", c)
	}
	for _, header := range []string{"", "max-age=60, stale-while-revalidate=60, stale-if-error=60"} {
		got := b.Freshness.Lifetime(&object.Info{Header: []object.Field{{Name: "Cache-Control", Value: header}}})
		if got.Fresh+got.StaleWhileRevalidate+got.StaleIfError+b.Freshness.NotFound+b.Freshness.Forbidden != 0 {
			t.Errorf("Cache-Control: %s: %+v", header, got)
		}
	}
	stated := strings.Replace(strings.TrimPrefix(simpleOld, "compat: yatagarasu\n"), "    s3:", "    auth: {enabled: false}\n    s3:", 1)
	own, _, err := parse("y", []byte(stated+ttlLine), environment(), thisHost)
	if err != nil {
		t.Fatal(err)
	}
	if own.IsOld() || !own.Buckets[0].NameInPath || own.Buckets[0].Freshness.Default != time.Hour {
		t.Errorf("without compat: %+v", own.Buckets[0])
	}
}

// The clients' port has the metrics, so the same port for both is no error.
func TestCompatMetricsOnTheClientsPort(t *testing.T) {
	for port, admin := range map[string]string{"8088": "127.0.0.1:9080", "9090": "127.0.0.1:9090"} {
		if c, _ := parseOld(t, simpleOld+"metrics: {enabled: true, port: "+port+"}\n", environment()); c.Admin.Listen() != admin {
			t.Errorf("metrics.port: %s: the admin API is at %s, want %s", port, c.Admin.Listen(), admin)
		}
	}
}

// Errors that only the translated file shows have the line of the old one.
func TestCompatErrorsHaveTheOldLines(t *testing.T) {
	for text, want := range map[string]string{
		strings.Replace(simpleOld, "8088", "88088",
			1): "y:2:36: server.port: 88088 is out of range: want 1 to 65535",
		strings.Replace(simpleOld, "name: images", "name: []", 1): "y:5:18: buckets[0].name: is missing",
		strings.Replace(simpleOld, "path_prefix: /", "path_prefix: x",
			1): `y:5:18: buckets[0].path_prefix: "x" does not start with a slash`,
		simpleOld + "    cors: []\n": "y:7:5: buckets[0].cors: " +
			"is a key of Rookery, and this file is read as one of Yatagarasu: start Rookery's own files with rookery serve --config FILE",
		simpleOld + "watermark: {enabled: true}\n": "y:7:1: watermark: would mark nothing here: move it into a bucket",
		simpleOld + "image_optimization: {enabled: true, require_signature: true}\n": "y:7:37: " +
			"image_optimization.require_signature: nobody could sign: give signature_key",
		simpleOld + "    watermark: {enabled: true, rules: [{pattern: a, watermarks: [{type: text, text: a,\n" +
			"      position: top}]}]}\n": "y:8:17: " +
			"buckets[0].images.watermarks[0].marks[0].position: want one of top-left, top-center, top-right, center-left, center, " +
			`center-right, bottom-left, bottom-center, bottom-right, tiled, diagonal-band, got "top"`,
		simpleOld + "    auth: {enabled: true}\n": "y:7:21: buckets[0].auth.enabled: " +
			"nobody could come in: give the jwt section, with enabled: true, or sigv4.keys, signed_urls.keys, certificates or s3 here",
		simpleOld + "node: {data_dir: 7}\n": "y:7:18: node.data_dir: " +
			"want text, got a number: put it in quotes",
		"compat: yatagarasu\nbuckets: 7":                                        "y:2:10: buckets: want a list",
		"compat: yatagarasu\nbuckets: [{s3: 7}]":                                "y:2:16: buckets[0].s3: want a section of keys and values",
		strings.Replace(simpleOld, "s3: {bucket: b", "s3: {bucket: ${NONE}", 1): "y:6:18: buckets[0].s3.bucket: ${NONE} is not set",
	} {
		_, _, err := parse("y", []byte(text), environment(), thisHost)
		if err == nil || err.Error() != want {
			t.Errorf("%s\ngot  %v\nwant %s", text, err, want)
		}
	}
}

// The sizes that a node needs, and secrets that can be guessed, give warnings.
func TestCompatWarnings(t *testing.T) {
	const text = simpleOld + `    auth: {enabled: true}
jwt: {enabled: true, algorithm: HS256, secret: "${SECRET}", token_sources: [{type: bearer}], claims: [], admin_claims: []}
cache: {enabled: true, cache_layers: [memory, redis], memory: {max_cache_size_mb: 32, default_ttl_seconds: 60}}
`
	c, warnings := parseOld(t, text, environment("SECRET", "short"))
	for _, want := range []string{
		"y:8:48: jwt.secret: 5 bytes can be guessed from a token: take 32 or more (openssl rand -hex 32)",
		"y:9:83: cache.memory.max_cache_size_mb: is 64 MiB instead of 32: a node needs as much",
	} {
		if strings.Count(warnings, want) != 1 {
			t.Errorf("want once: %s\ngot %s", want, warnings)
		}
	}
	if i := c.JWT.Issuers[0]; string(i.Keys[0].Secret) != "short" || !i.ShortSecrets || i.RequireExpiry {
		t.Errorf("%+v", i)
	}
	if c.Cache.MemoryBytes != 64*mib || c.Cache.DiskBytes != 512*mib || c.Buckets[0].Freshness.Default != time.Minute {
		t.Errorf("%+v %+v", c.Cache, c.Buckets[0].Freshness)
	}
}
