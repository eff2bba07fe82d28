package config

import (
	"fmt"
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// checkWarning checks that a bucket gives one warning with a text, or none for "".
func checkWarning(t *testing.T, bucket, want string) {
	t.Helper()
	text := `buckets: [{name: b, s3: {bucket: o}, transforms: {t: {url: "http://t/"}}, ` + testkit.Stated(bucket) + "}]"
	_, warnings, err := parse("f", []byte(text+ttlLine), environment(), thisHost)
	if err != nil || len(warnings) != min(1, len(want)) || want != "" && !strings.Contains(warnings[0].Message, want) {
		t.Errorf("%s\n got %v, %v\nwant %q", bucket, warnings, err, want)
	}
}

func TestADenyThatANeighbourMayOpenMustStateHide(t *testing.T) {
	const deny = `{match: "private/*", deny: true}`
	const byEarlier, byLater = "buckets[0].hooks.request[1]: request[0] may get", "buckets[0].hooks.request[0]: request[1] may get"
	for hooks, want := range map[string]string{
		deny:                                     "",
		`{if_missing: "'a'"},` + deny:            byEarlier,
		`{match: "*.txt", transform: t},` + deny: byEarlier,
		`{match: "priv*", rewrite: "'a'"},` + deny:                                byEarlier,
		`{match: private/a, transform: t, hide: true},` + deny:                    byEarlier,
		`{match: "v/*", rewrite: "key.substring(2)"},` + deny:                     byEarlier,
		`{match: "app/*", if_missing: "'private/a'"},` + deny:                     "",
		`{redirect: "'/a'"},` + deny:                                              "",
		deny + `,{if_missing: "'private/a'"},{transform: t}`:                      "",
		deny + `,{rewrite: "key.substring(3)"}`:                                   byLater,
		deny + `,{rewrite: "'/private/' + key"}`:                                  byLater,
		deny + `,{rewrite: "'a' in query ? 'a' : 'private/a'"}`:                   byLater,
		deny + `,{rewrite: "'public/' + key"}`:                                    "",
		deny + `,{match: "docs/*", rewrite: "key + '.html'"}`:                     "",
		`{match: "*.bak", deny: true},{rewrite: "key + '.html'"}`:                 "",
		`{match: "*/index.html", deny: true},{rewrite: "key + '/'"}`:              byLater,
		`{when: "key.startsWith('a')", deny: true},{rewrite: "key.substring(1)"}`: byLater,
		`{when: "host == 'a'", deny: true},{rewrite: "key.substring(1)"}`:         "",
		`{rewrite: key},{when: "host == 'a'", deny: true}`:                        byEarlier,
		`{rewrite: key},{when: "action == 'write' && key != 'a'", deny: true}`:    "",
		`{rewrite: key},{when: "action == 'write' || key != 'a'", deny: true}`:    byEarlier,
		`{rewrite: key},{when: "!(content_type in ['image/png'])", deny: true}`:   "",
		`{rewrite: key},{match: "private/*", deny: true, hide: true}`:             "",
	} {
		text := `buckets: [{name: b, s3: {bucket: o}, auth: {enabled: false}, transforms: {t: {url: "http://t/"}}, ` +
			"index_document: index.html, hooks: {request: [" + hooks + "]}}]" + ttlLine
		checkVerdict(t, text, want)
		checkVerdict(t, strings.ReplaceAll(text, "deny: true}", "deny: true, hide: false}"), "")
	}
}

func TestATransformThatListsShowMustStateHide(t *testing.T) {
	key := func(actions string) string {
		return "auth: {enabled: true, sigv4: {keys: [{access_key: ANN, secret_key: 0123456789abcdef0123456789abcdef" + actions + "}]}}"
	}
	const cut = "hooks.request[0].transform: listings have the size of the original"
	for bucket, want := range map[string]string{
		"anonymous_lists: false": "", "anonymous_lists: true": cut, key(""): cut, key(", actions: [read, list]"): cut,
		key(", actions: [read]"): "", key(", actions: [read, list, original]"): "",
	} {
		const hook = `transforms: {t: {url: "http://t/"}}, hooks: {request: [{transform: t}]}, `
		text := "buckets: [{name: b, s3: {bucket: o}, " + testkit.Stated(hook+bucket) + "}]" + ttlLine
		_, _, err := parse("f", []byte(text), environment(), thisHost)
		if (err != nil) != (want != "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got the error %v, want %q", bucket, err, want)
		}
		checkWarning(t, bucket+`, hooks: {request: [{match: "a/*", transform: t, hide: false}]}`, "")
		checkWarning(t, bucket+`, hooks: {request: [{match: "a/*", transform: t, hide: true}]}`, "")
	}
}

func TestALifetimeForErrorsGivesAWarning(t *testing.T) {
	const year = `set: {Cache-Control: "public, max-age=31536000"}}`
	for hooks, warns := range map[string]bool{
		`{match: "assets/*", ` + year:                                                    true,
		`{when: "key.endsWith('.js')", ` + year:                                          true,
		`{when: "status < 500", ` + year:                                                 true,
		`{when: "status < 400 || key == 'a'", ` + year:                                   true,
		`{when: "status < 400", ` + year:                                                 false,
		`{when: "key != 'a' && status in [200, 304]", ` + year:                           false,
		`{when: "!(status >= 400 || key == 'a')", ` + year:                               false,
		`{when: "status == 404", ` + year:                                                false,
		`{when: "key != 'a' && 'etag' in object", ` + year:                               false,
		`{` + year + `,{when: "status >= 400", set: {cache-control: no-store}}`:          false,
		`{` + year + `,{when: "status == 404", remove: [Cache-Control]}`:                 true,
		`{set: {cdn-cache-control: "s-maxage=60"}}`:                                      true,
		`{set: {Surrogate-Control: "max-age=60"}}`:                                       true,
		`{set: {X-Accel-Expires: "60"}}`:                                                 true,
		`{set: {Expires: "Fri, 31 Dec 9999 23:55:55 GMT"}}`:                              true,
		`{set: {Expires: "0", Cache-Control: "max-age=0"}}`:                              false,
		`{set: {Cache-Control: no-cache, Strict-Transport-Security: "max-age=60"}}`:      false,
		`{compute: {Cache-Control: "'max-age=' + query.t"}}`:                             true,
		`{compute: {Cache-Control: "key == 'a' ? 'max-age=60' : ''"}}`:                   true,
		`{compute: {Cache-Control: "status < 400 ? 'max-age=' + query.t : 'no-store'"}}`: false,
		`{compute: {Cache-Control: "'max-age=' + object['x-amz-meta-ttl']"}}`:            false,
	} {
		want := ""
		if warns {
			want = "gives errors a TTL"
		}
		checkWarning(t, "hooks: {response: ["+hooks+"]}", want)
	}
}
