package sessions

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

var catalog = sigtest.Signer{AccessKey: "catalog", Secret: "the-secret-of-the-catalog"}

// withKey returns the auth section of a bucket that has a key and its sessions, and no tokens. more begins with a comma.
func withKey(key sigtest.Signer, actions, more string) string {
	const section = "auth: {enabled: true, sessions: true, jwt: {enabled: false}, " +
		"sigv4: {keys: [{access_key: %s, secret_key: %s, actions: [%s]}]}%s}"
	return fmt.Sprintf(section, key.AccessKey, key.Secret, actions, more)
}

var ofCatalog = withKey(catalog, "read, list, write, delete", "")

type statement struct {
	Effect           string
	Action, Resource []string
	Condition        map[string]map[string][]string `json:",omitempty"`
}

// allow returns a statement for actions and resources, which are separated by spaces and lack their beginnings.
func allow(actions, resources string) statement {
	s := statement{Effect: "Allow"}
	for action := range strings.FieldsSeq(actions) {
		s.Action = append(s.Action, "s3:"+action)
	}
	for resource := range strings.FieldsSeq(resources) {
		s.Resource = append(s.Resource, "arn:aws:s3:::"+resource)
	}
	return s
}

func (s statement) denied() statement {
	s.Effect = "Deny"
	return s
}

func (s statement) when(operator string, prefixes ...string) statement {
	s.Condition = map[string]map[string][]string{operator: {"s3:prefix": prefixes}}
	return s
}

// and adds a condition on the delimiter to that on the prefix, if there is one.
func (s statement) and(operator string, delimiters ...string) statement {
	keys := map[string][]string{"s3:delimiter": delimiters}
	maps.Copy(keys, s.Condition[operator])
	conditions := map[string]map[string][]string{}
	maps.Copy(conditions, s.Condition)
	conditions[operator], s.Condition = keys, conditions
	return s
}

func policyOf(statements ...statement) string {
	text, _ := json.Marshal(map[string]any{"Version": "2012-10-17", "Statement": statements}) // it has only strings
	return string(text)
}

var annsTable = policyOf(allow("GetObject PutObject DeleteObject", "ml/ann/*"), allow("ListBucket", "ml").when("StringLike", "ann/*"))

func (n *node) assume(key sigtest.Signer, policy string) sigtest.Signer {
	n.T.Helper()
	s, err := key.AssumeRole(n.T.Context(), n.Address, policy)
	testkit.Must(n.T, err)
	return s
}

// callSTS sends a form for which a key has signed the text signed.
func (n *node) callSTS(target string, key sigtest.Signer, form, signed string) web.Response {
	n.T.Helper()
	return n.Do(http.MethodPost, target, web.Body(form), func(r *http.Request) { key.SignForSTS(r, signed) })
}

func TestAssumeRoleNeedsASignatureOverItsForm(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ofCatalog})
	const bare = "Action=AssumeRole&RoleArn=a&ExternalId=b&Tags.member.1.Key=c&PolicyArns=&DurationSeconds=900"
	form, late := bare+"&Policy="+url.QueryEscape(annsTable), catalog
	late.At = time.Now().Add(-time.Hour)
	for _, target := range []string{"/", "/.rookery/sts"} {
		made := n.callSTS(target, catalog, form, form).StatusIs(200).BodyContains("<AssumeRoleResult>")
		if end, err := time.Parse(time.RFC3339, element(made, "Expiration")); err != nil || time.Until(end) > 900*time.Second {
			t.Errorf("got the end %v, %v; want one within 900 s", end, err)
		}
		n.callSTS(target, catalog, bare, form).StatusIs(403).BodyContains("SignatureDoesNotMatch")
		n.callSTS(target, sigtest.Signer{AccessKey: "catalog", Secret: "wrong"}, form, form).StatusIs(403).BodyContains("SignatureDoesNotMatch")
		n.callSTS(target, sigtest.Signer{AccessKey: "other", Secret: catalog.Secret}, form, form).StatusIs(403).
			BodyContains("InvalidClientTokenId")
		n.callSTS(target, late, form, form).StatusIs(400).BodyContains("RequestExpired")
		n.callSTS(target, n.assume(catalog, annsTable), bare, bare).StatusIs(403).BodyContains("cannot make another")
		n.Do(http.MethodPost, target+"?"+bare, catalog.Sign).StatusIs(400).BodyContains("IncompleteSignature")
		n.Do(http.MethodPost, target+"?"+bare, presigned(catalog)).StatusIs(403).BodyContains("MissingAuthenticationToken")
	}
}

func TestOnlySTSAcceptsAnEmptyRegion(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ofCatalog})
	key := catalog
	key.NoRegion = true
	s := n.assume(key, annsTable)
	n.Get("/ml/ann/a", s.Sign).StatusIs(200).BodyContains("ann/a")
	n.Get("/ml/bob/a", s.Sign).StatusIs(403).BodyContains("AccessDenied")
	s.NoRegion = true
	for _, signer := range []sigtest.Signer{key, s} {
		n.Get("/ml/ann/a", signer.Sign).StatusIs(400).BodyContains("AuthorizationHeaderMalformed")
		n.Get("/ml/ann/a", presigned(signer)).StatusIs(400).BodyContains("AuthorizationQueryParametersError")
	}
	const form = "Action=AssumeRole"
	key.Secret = "wrong"
	n.callSTS("/", key, form, form).StatusIs(403).BodyContains("SignatureDoesNotMatch")
}

func TestADurationOnlyShortensASession(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ofCatalog})
	const refused, lifetime = 0, time.Hour
	for seconds, want := range map[int]time.Duration{
		899: refused, 900: 15 * time.Minute, 3601: lifetime, 43201: lifetime, 604800: lifetime, 604801: refused,
	} {
		for _, action := range []string{"Action=AssumeRole", assume + token(t, "ann")} {
			form, before := fmt.Sprint(action, "&DurationSeconds=", seconds), time.Now().Truncate(time.Second)
			got := n.callSTS("/", catalog, form, form)
			if want == refused {
				got.StatusIs(400).BodyContains("between 900 and 604800")
				continue
			}
			end, err := time.Parse(time.RFC3339, element(got, "Expiration"))
			if err != nil || end.Before(before.Add(want)) || time.Until(end) > want {
				t.Errorf("%.40s for %d s: got %s, want an end in %v", action, seconds, got.Text(), want)
			}
		}
	}
}

func TestAssumeRoleIgnoresNoRestriction(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ofCatalog})
	var large string
	for i := range 300 {
		large += fmt.Sprintf(" ml/%x", sha256.Sum256([]byte(strconv.Itoa(i))))
	}
	for parameter, want := range map[string]string{
		"PolicyArns.member.1.arn=a": "PolicyArns", "SerialNumber=1": "SerialNumber", "policy=a": "policy",
		"Policy=": "MalformedPolicyDocument", "RoleSessionName=a%0Ab": "RoleSessionName",
		"Policy=" + url.QueryEscape(strings.Replace(annsTable, "Action", "NotAction", 1)):                      "NotAction",
		"Policy=" + url.QueryEscape(policyOf(allow("GetObject", large))):                                       "PackedPolicyTooLarge",
		"Policy=" + url.QueryEscape(policyOf(allow("GetObject", "ml/*").when("StringLike", "bob/*").denied())): "Deny of s3:GetObject",
	} {
		form := "Action=AssumeRole&" + parameter
		n.callSTS("/", catalog, form, form).StatusIs(400).BodyContains(want)
	}
}

func TestASessionNeverHasMoreThanItsKey(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ofCatalog})
	sameName := sigtest.Signer{AccessKey: catalog.AccessKey, Secret: "the-secret-of-another-team"}
	other := fmt.Sprintf("  - {name: other, s3: {bucket: ml, region: us-east-1, endpoint: %q, anonymous: true}, %s}\n",
		n.S3.URL, withKey(sameName, "read", ""))
	for _, policy := range []string{"", policyOf(allow("*", "*"))} {
		n.reload(settings{keys: oldKey, bucket: ofCatalog, more: other})
		s, ofOther := n.assume(catalog, policy), n.assume(sameName, policy)
		n.Get("/ml/ann/a", s.Sign).StatusIs(200).BodyContains("ann/a")
		n.Get("/other/ann/a", ofOther.Sign).StatusIs(200).BodyContains("ann/a")
		n.Get("/other/ann/a", s.Sign).StatusIs(403).BodyContains("<Error>")
		n.Get("/ml/ann/a", ofOther.Sign).StatusIs(403).BodyContains("<Error>")
		n.Get("/other?list-type=2", ofOther.Sign).StatusIs(403).BodyContains("AccessDenied")
		for bucket, status := range map[string]int{
			withKey(catalog, "list", ""): 403, withKey(sameName, "read", ""): 400,
			strings.Replace(ofCatalog, "sessions: true", "sessions: false", 1): 400,
			ofCatalog + `, hooks: {request: [{match: "ann/*", deny: true}]}`:   403,
		} {
			n.reload(settings{keys: oldKey, bucket: bucket})
			n.Get("/ml/ann/a", s.Sign).StatusIs(status).BodyContains("<Error>")
		}
	}
}

func TestABucketWithoutTokensRefusesTheirSessions(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ofCatalog})
	n.Get("/ml/ann/a", n.session("ann").Sign).StatusIs(400).BodyContains("InvalidToken")
	n.Get("/ml/ann/a", bearer(t, "ann")).StatusIs(403).BodyContains("AccessDenied")
}

func TestEveryWayToANameObeysThePolicy(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ofCatalog + ", writes: true, passthrough: all, events: true, images: {enabled: true}"})
	n.S3.Accept(func(*s3test.Request, []byte) string { return `"etag"` })
	s, tagger := n.assume(catalog, annsTable), n.assume(catalog, policyOf(allow("GetObjectTagging ListBucketMultipartUploads", "ml*")))
	deleting := func(entries string) string {
		return "<Delete><Object><Key>ann/b</Key></Object>" + entries + "</Delete>"
	}
	for _, sign := range []func(*http.Request){s.Sign, presigned(s)} {
		n.Get("/ml/ann/a", sign).StatusIs(200).BodyContains("ann/a")
		n.Get("/ml/ann/missing", sign).StatusIs(404).BodyContains("NoSuchKey")
		n.Get("/ml?list-type=2&prefix=ann/", sign).StatusIs(200).BodyContains("ann/a")
		n.Do("PUT", "/ml/ann/b", web.Body("b"), sign).StatusIs(200)
		n.S3.Forget()
		for _, target := range []string{
			"/ml/bob/a", "/ml/bob/a?w=10", "/ml/ann/../bob/a", "/ml/ann/..%5Cbob/a", "/ml/ann/a?versionId=1", "/ml/ann/a?tagging",
			"/ml/ann/a?acl", "/ml?list-type=2", "/ml?prefix=ann", "/ml?prefix=ann/../", "/ml?versions&prefix=ann/", "/ml?uploads",
			"/ml?events", "/ml?policy", "/",
		} {
			n.Get(target, sign).StatusIs(403).BodyContains("AccessDenied")
		}
		for _, c := range []struct{ method, target, body, field, value string }{
			{method: "PUT", target: "/ml/bob/b"},
			{method: "PUT", target: "/ml/ann/b?acl"},
			{method: "PUT", target: "/ml?policy"},
			{method: "PUT", target: "/ml/ann/b", field: "X-Amz-Acl", value: "public-read"},
			{method: "PUT", target: "/ml/ann/b", field: "X-Amz-Copy-Source", value: "ml/bob/a"},
			{method: "PUT", target: "/ml/ann/b", field: "X-Amz-Copy-Source", value: "ml/ann/a?versionId=1"},
			{method: "PUT", target: "/ml/ann/b?uploadId=1&partNumber=1", field: "X-Amz-Copy-Source", value: "ml/bob/a"},
			{method: "POST", target: "/ml?delete", body: deleting("<Object><Key>bob/a</Key></Object>")},
			{method: "POST", target: "/ml?delete", body: deleting("<Object><Key>ann/a</Key><VersionId>1</VersionId></Object>")},
		} {
			header := func(r *http.Request) {
				if c.field != "" {
					r.Header.Set(c.field, c.value)
				}
			}
			n.Do(c.method, c.target, web.Body(c.body), header, sign).StatusIs(403).BodyContains("policy")
		}
		if got := n.S3.Requests(); len(got) > 0 {
			t.Errorf("S3 got %v, want none of the refused requests", got)
		}
	}
	for _, target := range []string{"/ml/bob/a?tagging&w=10", "/ml/bob/a?tagging=1&info"} {
		if got := n.Get(target, tagger.Sign); got.Status == 200 && !strings.Contains(got.Text(), "<Tagging") {
			t.Errorf("%s: got %.200q, want tags or a refusal", target, got.Text())
		}
	}
	n.S3.Forget()
	if n.Get("/ml?uploads&events", tagger.Sign); len(n.S3.Requests()) != 1 || !strings.Contains(n.S3.Requests()[0].Target, "uploads") {
		t.Errorf("S3 got %v, want a list of uploads in place of a stream", n.S3.Requests())
	}
}

func TestEveryWayToListObeysTheDelimiter(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ofCatalog + ", passthrough: all, events: true, graphql: {enabled: true}"})
	graphQL := func(text string) string { return "/ml?graphql&delimiter=/&query=" + url.QueryEscape(text) }
	asStream := func(r *http.Request) { r.Header.Set("Accept", "text/event-stream") }
	for _, policy := range []string{
		policyOf(allow("List*", "ml").and("StringEquals", "/")),
		policyOf(allow("ListBucket*", "ml"), allow("List*", "ml").and("StringEquals", "", "-").denied()),
	} {
		s := n.assume(catalog, policy)
		n.Get("/ml?list-type=2", catalog.Sign).StatusIs(200).BodyContains("bob/a")
		for _, target := range []string{"/ml?delimiter=/", "/ml?list-type=2&delimiter=/", graphQL(`{objects(delimiter: "/") {prefixes}}`)} {
			if got := n.Get(target, s.Sign).StatusIs(200).Text(); !strings.Contains(got, "bob") || strings.Contains(got, "bob/a") {
				t.Errorf("%s: got %s, want only the folders", target, got)
			}
		}
		n.S3.Forget()
		for _, list := range []string{"/ml?prefix=", "/ml?list-type=2", "/ml?versions", "/ml?uploads"} {
			for _, sign := range []func(*http.Request){s.Sign, presigned(s)} {
				for _, query := range []string{"", "&delimiter=", "&delimiter=-", "&Delimiter=/"} {
					n.Get(list+query, sign).StatusIs(403).BodyContains("policy")
				}
				if got := n.Get(list+"&delimiter=/&delimiter=", sign); got.Status != 400 && got.Status != 403 {
					t.Errorf("%s with two delimiters: got %d, want a refusal", list, got.Status)
				}
			}
		}
		n.Get(graphQL(`{objects {nodes {key}}}`), s.Sign).StatusIs(200).BodyContains("AccessDenied")
		// A stream shows the names in all subfolders, whatever its query says.
		stream, err := n.Open("GET", "/ml?events&delimiter=/", s.Sign)
		testkit.Must(t, err)
		stream.Body.Close()
		if stream.StatusCode != 403 {
			t.Fatalf("a stream got %d, want 403", stream.StatusCode)
		}
		n.Get(graphQL(`subscription {changes {key}}`), asStream, s.Sign).BodyContains("AccessDenied")
		if got := n.S3.Requests(); len(got) > 0 {
			t.Errorf("S3 got %v, want none of the refused requests", got)
		}
	}
}

func TestGraphQLObeysThePolicyAndTheEndOfItsSession(t *testing.T) {
	const urls = ", signed_urls: {keys: [{id: web, secret: the-secret-of-urls-with-thirty-two-bytes}]}"
	n := start(t, settings{keys: oldKey, bucket: withKey(catalog, "read, list", urls) + ", graphql: {enabled: true, sign_urls: true}"})
	s := n.assume(catalog, annsTable)
	query := func(text string) web.Response { return n.Get("/ml?graphql&query="+url.QueryEscape(text), s.Sign) }
	for _, text := range []string{`{object(key: "bob/a") {size}}`, `{object(key: "bob/a") {url}}`, `{objects {nodes {key}}}`} {
		query(text).StatusIs(200).BodyContains("AccessDenied")
	}
	got := query(`{object(key: "ann/a") {url(expiresIn: 80000)}}`).StatusIs(200).BodyContains("rk-expires")
	end, err := strconv.ParseInt(regexp.MustCompile(`\d{10}`).FindString(got.Text()), 10, 64)
	if err != nil || time.Until(time.Unix(end, 0)) > time.Hour {
		t.Errorf("got %s, want a URL that ends within the session's hour", got.Text())
	}
}

func TestASessionCountsAsItsKeyAndShowsItsName(t *testing.T) {
	n := start(t, settings{keys: oldKey, bucket: ofCatalog + ", rate_limits: {per_subject: {" + oneRequest + "}}"})
	s := n.assume(catalog, annsTable)
	n.Get("/ml/bob/a", s.Sign).StatusIs(403).BodyContains("s3:GetObject")
	n.Get("/ml?list-type=2&prefix=ann/", s.Sign).StatusIs(200).BodyContains("ann/a")
	n.Get("/ml/ann/a", catalog.Sign).StatusIs(429).BodyContains("SlowDown")
	testkit.Until(t, "the logs have the key and the session's name", func() bool {
		audit, _ := os.ReadFile(filepath.Join(n.Dir, "audit.denied")) // it may not exist yet
		return strings.Contains(string(audit), `"subject":"catalog","session":"engine","reason":"session_policy"`) &&
			strings.Contains(n.Log.String(), `"client":"catalog","session":"engine"`)
	})
}
