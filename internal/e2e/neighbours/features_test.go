package neighbours

import "net/url"

// feature is one row of the test. Each pair of rows gets a bucket with the keys of both.
type feature struct {
	name string
	// keys are the bucket's keys, in YAML. Sections of two rows are merged, and lists are joined in the rows' order.
	// null removes a key.
	keys string
	// siblings, unless empty, adds an open bucket with these keys for each folder, with that folder as its s3.prefix.
	siblings string
	// clients are those with rights that the feature tells apart. A client without credentials is always added.
	clients []client
	// ways are the requests that the feature adds. {path} stands for each object in turn, and {file} for its file name.
	ways []string
	// direct, unless empty, replaces s3Ways for a bucket that has another API.
	direct []string
	// streams are like ways, for streams of events.
	streams []string
	// excludes names the later rows that the configuration refuses in one bucket with this one.
	excludes []string
	// before, unless nil, runs while the bucket is still cold.
	before func(*visit)

	// Folders with rules. The client without credentials never gets the bytes in denies from this bucket, nor those in
	// withholds from any. No client gets the bytes or names in hides from this bucket.
	denies, withholds, hides string
}

const (
	jwtKeys   = "algorithm: HS256, secret: " + secret
	watermark = "marks: [{type: text, text: WWW, position: center, scale: 0.5, opacity: 1}]"
	thumbs    = "enabled: true, presets: {thumb: {w: 32, fmt: auto}}"
	// otherRules are those of a bucket that protects only other objects.
	otherRules = `graphql: {enabled: true}, video: {enabled: true}, transforms: {redact: {url: SERVICE}},
		hooks: {request: [{match: "other/*", transform: redact, hide: false}]},
		images: {` + thumbs + `, watermarks: [{match: "other/*", ` + watermark + `}]}`
)

var features = []feature{
	{
		name: "Hugging Face", keys: `s3: null, anonymous_lists: null, huggingface: {endpoint: HUB, refresh: 1h}`,
		direct: []string{"/acme/dirs/resolve/" + hubCommit + "/{path}", "/api/models/acme/dirs/tree/" + hubCommit + "?recursive=true"},
		ways: []string{
			"/acme/dirs/resolve/main/{path}", "/acme/Dirs/resolve/" + hubCommit + "/{path}", "/acme/dirs/resolve/main/{folder}/none",
			"/api/models/acme/dirs", "/api/models/acme/dirs/tree/main/{folder}", "/models/acme/dirs/files/" + hubCommit + "/{path}",
		},
		excludes: []string{
			"credentials of S3", "rewrites", "redirects", "fallbacks", "hide", "transforms", "images", "watermarks",
			"originals by claim", "video", "website", "events", "GraphQL", "second bucket",
		},
	},
	{
		name: "tokens", denies: "open",
		keys: `auth: {enabled: true, jwt: {` + jwtKeys + `, token_sources: [{type: bearer}, {type: cookie, name: session}],
			claims: [{or: [{claim: role, operator: equals, value: staff}, {path: "/dir-${sub}/**"}]}]}}`,
		clients:  []client{bearer("staff"), bearer("ann"), cookie("staff"), cookie("ann")},
		excludes: []string{"credentials of S3"},
	},
	{
		name: "sessions", denies: "open",
		keys: `auth: {enabled: true, sessions: true, jwt: {enabled: true, token_sources: [{type: cookie, name: session}],
			claims: [{or: [{claim: role, operator: equals, value: staff}, {path: "/dir-${sub}/**"}]}]}}`,
		clients: []client{
			inSession("staff", ofToken("staff")), inSession("ann", ofToken("ann")), presignedInSession("ann", ofToken("ann")), cookie("ann"),
		},
		excludes: []string{"credentials of S3"},
	},
	{
		name: "AssumeRole", denies: "open",
		keys: `auth: {enabled: true, sessions: true, sigv4: {keys: [{access_key: CATALOG, secret_key: ` + secret + `}]}}`,
		clients: []client{
			inSession("all tables", ofRole("*")), inSession("a table", ofRole("dir-ann/*")), presignedInSession("a table", ofRole("dir-ann/*")),
		},
		excludes: []string{"credentials of S3"},
	},
	{
		name: "keys", denies: "open",
		keys: `auth: {enabled: true, sigv4: {keys: [{access_key: STAFF, secret_key: ` + secret + `, actions: [read, list, original]},
			{access_key: GUEST, secret_key: ` + secret + `, actions: [read]}]}}`,
		clients:  []client{signedBy("STAFF"), signedBy("GUEST"), presignedBy("GUEST")},
		excludes: []string{"credentials of S3"},
	},
	{
		name: "signed URLs", denies: "open",
		keys:    `auth: {enabled: true, signed_urls: {keys: [{id: web, secret: url-` + secret + `}]}}`,
		clients: []client{signedURLs}, excludes: []string{"credentials of S3"},
	},
	{
		name: "certificates", denies: "open",
		keys:    `auth: {enabled: true, certificates: {claims: [{or: [{claim: cn, operator: equals, value: staff}, {path: "/dir-${cn}/**"}]}]}}`,
		clients: []client{certified("staff"), certified("ann")}, excludes: []string{"credentials of S3"},
	},
	{
		name: "credentials of S3", denies: "open",
		keys:     `auth: {enabled: true, s3: {enabled: true, hosts: ` + host + `}}, anonymous_lists: null`,
		clients:  []client{signedBy("STAFF"), signedBy("GUEST"), presignedBy("STAFF")},
		excludes: []string{"policy server", "rewrites", "redirects", "fallbacks", "originals by claim", "website"},
	},
	{
		name: "addresses", denies: "open", keys: `ip_filter: {allowlist: [192.0.2.0/24]}`,
		clients: []client{sending("X-Forwarded-For", "192.0.2.1")},
	},
	{
		name: "policy server", denies: "staff", clients: []client{sending("X-Forwarded-For", "192.0.2.1")},
		keys: `authorization: {type: opa, opa_url: POLICY, opa_policy_path: authz/allow, opa_timeout_ms: 10000}`,
	},
	{name: "CORS", keys: `cors: [{allowed_origins: ["https://app.test", "https://shop.test"], allowed_methods: GET}]`},
	{
		name: "deny", denies: "members", clients: []client{sending("X-Pass", "open")},
		keys: `hooks: {request: [{match: "*dir-members/*", when: "headers[?'x-pass'].orValue('') != 'open'",
			deny: true, hide: false}]}`,
	},
	{
		name: "rewrites", ways: []string{"/alias/{path}", "/by-language/{file}"}, clients: []client{sending("Accept-Language", "de")},
		keys: `hooks: {request: [{match: "alias/*", rewrite: "key.substring(6)"},
			{match: "by-language/*", rewrite: "(headers[?'accept-language'].orValue('') == 'de' ? 'dir-ann' : 'dir-open') + key.substring(11)"}]}`,
	},
	{
		name: "redirects", ways: []string{"/old/{path}"}, clients: []client{sending("Accept-Language", "de")},
		keys: `hooks: {request: [{match: "old/*", redirect: "'/' + headers[?'accept-language'].orValue('en') + '/new/' + key"}]}`,
	},
	{
		name: "fallbacks", ways: []string{"/missing/{path}"},
		keys: `hooks: {request: [{match: "missing/*", if_missing: "key.substring(8)"}]}`,
	},
	{name: "hide", hides: "secret", keys: `hooks: {request: [{match: "dir-secret/*", deny: true, hide: true}]}`},
	{
		name: "response hooks", clients: []client{sending("X-Theme", "dark")},
		keys: `hooks: {response: [{when: "status < 400", set: {Cache-Control: "public, max-age=3600"},
			compute: {X-Computed: "headers[?'x-theme'].orValue('light')"}}]}`,
	},
	{
		name: "transforms", withholds: "records", ways: []string{"/{path}?transform=redact"},
		keys: `transforms: {redact: {url: SERVICE}}, hooks: {request: [{match: "dir-records/*", transform: redact, hide: false}]}`,
	},
	{name: "images", keys: `images: {` + thumbs + `}`, ways: []string{"/{path}?preset=thumb", "/{path}?info"}},
	{
		name: "watermarks", withholds: "marked", ways: []string{"/{path}?preset=thumb"},
		keys: `images: {` + thumbs + `, watermarks: [{match: "dir-marked/*", ` + watermark + `}]}`,
	},
	{
		name: "originals by claim", withholds: "staff", clients: []client{bearer("staff"), cookie("staff"), bearer("ann")},
		keys: `auth: {enabled: true, public: true, jwt: {` + jwtKeys + `, token_sources: [{type: bearer}, {type: cookie, name: session}]}},
			images: {enabled: true, watermarks: [{match: "dir-staff/*", original_claims: [{claim: role, operator: equals, value: staff}],
			` + watermark + `}]}`,
	},
	{name: "compression", keys: `compress: {enabled: true}`},
	{name: "video", keys: `video: {enabled: true}`, ways: []string{"/{path}?hls", "/{path}/master.m3u8"}},
	{
		name: "website", ways: []string{"/{folder}", "/{folder}/", "/{folder}/none"},
		keys: `index_document: ` + text + `, error_document: dir-open/` + text,
	},
	{name: "events", keys: `events: true`, streams: []string{"?events", "?events&prefix=dir-", "?events&prefix=dir-ann/&delimiter=/"}},
	{
		name: "GraphQL", keys: `graphql: {enabled: true}`,
		ways: []string{
			graphQL(`{objects {nodes {key metadata {value} tags {value} url}}}`),
			graphQL(`{objects(prefix: "dir-", delimiter: "/") {prefixes next}}`),
			graphQL(`{objects(prefix: "dir-s", first: 1) {next}}`),
			graphQL(`{object(key: "{path}") {key metadata {value} url}}`),
			graphQL(`{object(key: "alias/{path}") {key metadata {value} url}}`),
		},
		streams: []string{graphQL(`subscription {changes {key}}`)},
	},
	{
		name: "second bucket", keys: otherRules, // an open bucket without any rule would be refused beside these
		siblings: otherRules,
	},
	{name: "prefetch", keys: `cache: {prefetch: true}`, before: (*visit).causeGuesses},
}

// siblingWays are the requests to each further bucket.
var siblingWays = []string{"/{file}", "/{file}?preset=thumb", "/{file}?hls", "/{file}?partNumber=1", "/{file}?versionId=v1"}

// graphQL returns the target of a query. The placeholders of ways stay as they are.
func graphQL(query string) string {
	return "?graphql&query=" + keepPlaceholders.Replace(url.QueryEscape(query))
}
