package access

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
)

var actions = []string{"read", "list", "write", "delete"}

// client has either a key that allows some actions on all names, or a token that allows some on the names below
// "mine/". A client without any actions has a made-up key.
type client struct {
	actions  []string
	hasToken bool
}

// clients returns a client for each set of rights.
func clients() (all []client) {
	for set := range 1 << len(actions) {
		var c client
		for i, action := range actions {
			if set>>i&1 == 1 {
				c.actions = append(c.actions, action)
			}
		}
		if all = append(all, c); set&3 == 3 { // a token that may read a name may list it too
			all = append(all, client{c.actions, true})
		}
	}
	return all
}

func (c client) may(action, name string) bool {
	return slices.Contains(c.actions, action) && (!c.hasToken || strings.HasPrefix(name, "mine/"))
}

func (c client) key() string { return "AK" + strings.ToUpper(strings.Join(c.actions, "")) }

func (c client) token() string {
	encode := base64.RawURLEncoding.EncodeToString
	text := encode([]byte(`{"alg":"HS256"}`)) +
		"." + encode(fmt.Appendf(nil, `{"sub":"mine","aud":"rookery","may":%q,"exp":4102444800}`, strings.Join(c.actions, " ")))
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte(text))
	return text + "." + encode(mac.Sum(nil))
}

// authSection returns the rules for all clients.
func authSection() string {
	keys := fmt.Sprintf("{access_key: %s, secret_key: %s, actions: [read, list, write, delete]}", rootKey, secret)
	for _, c := range clients() {
		if c.actions != nil && !c.hasToken {
			keys += fmt.Sprintf(", {access_key: %s, secret_key: %s, actions: [%s]}", c.key(), secret, strings.Join(c.actions, ", "))
		}
	}
	return fmt.Sprintf(`auth: {enabled: true, sigv4: {keys: [%s]}, jwt: {algorithm: HS256, secret: %s,
      token_sources: [{type: bearer}, {type: query, name: token}], claims: [{path: "/${sub}/**"}],
      write_claims: [{claim: may, operator: contains, value: write}], delete_claims: [{claim: may, operator: contains, value: delete}]}}`,
		keys, secret)
}

// The building blocks of random requests. UPLOAD stands for an upload in progress, and PART for the ETag of its
// part.
var (
	methods  = []string{"GET", "GET", "HEAD", "PUT", "PUT", "POST", "POST", "DELETE", "DELETE"}
	buckets  = []string{"plain", "lists", "all", "all", "all", "empty", "bkt"}
	names    = []string{"", "", "", "mine/a", "mine/a", "mine/new", "theirs/a", "theirs/a", "theirs/new"}
	oddNames = []string{
		"/", ".", "//", "mine/", "/theirs/a", "theirs//a", "theirs/./a", "theirs/a/", "mine/../theirs/a", "../other/a", "mine//a",
	}
	// resources are the sub-resources of S3's API, and some that only one store has. Versioning and locks are left
	// out, because they cannot be undone.
	resources = strings.Fields(`abac accelerate acl analytics annotation attributes cors delete encryption intelligent-tiering inventory
		legal-hold lifecycle location logging metadataConfiguration metadataTable metrics notification ownershipControls policy policyStatus
		publicAccessBlock renameObject replication requestPayment restore retention select session tagging torrent uploadId uploads versions
		website append new Tagging DELETE`)
	calls = []string{
		"", "", "", "uploadId=UPLOAD", "uploadId=UPLOAD&partNumber=1", "uploads", "tagging", "delete", "versions", "list-type=2",
	}
	values = []string{"", "", "", "=", "=;", "=%zz", "=UPLOAD", "=a;b=c", "=%20", ";a"}
	extras = []string{
		"prefix=mine/", "prefix=mine/", "prefix=mine/;", "prefix=mine/%zz",
		"prefix=", "prefix=mine/../", "Prefix=", "partNumber=1", "partNumber=",
		"versionId=null", "versionId=", "x-id=GetObject", "a=b", "%zz", ";", "=",
		"x-amz-copy-source=all%2Ftheirs%2Fa", "x-amz-tagging=a%3Db", "id=a",
	}
	sources = []string{
		"all/mine/a", "all/theirs/a", "/plain/theirs/a?versionId=null", "all/mine/../theirs/a", "all/mine/%2E%2E/theirs/a", "other/a",
	}
	fields = [][2]string{
		{"Range", "bytes=5-2"},
		{"Range", "bytes=0-"},
		{"If-None-Match", "*"},
		{"Content-Type", "multipart/form-data; boundary=b"},
		{"X-Amz-Decoded-Content-Length", "3"},
		{"X-Amz-Object-Attributes", "ETag"},
		{"X-Amz-Metadata-Directive", "REPLACE"},
		{"X-Amz-Request-Payer", "requester"},
	}
)

// generator makes random requests.
type generator struct{ *rand.Rand }

func (g generator) oneOf(all []string) string { return all[g.IntN(len(all))] }

func (g generator) name() string {
	if g.IntN(6) == 0 {
		return g.oneOf(oddNames)
	}
	return g.oneOf(names)
}

// request returns a request of a client, and the name in its path.
func (g generator) request(c client, method string) (r *request, name string) {
	bucket, name := g.oneOf(buckets), g.name()
	r = &request{
		method: method, path: strings.TrimSuffix("/"+bucket+"/", g.oneOf([]string{"/", ""})), query: g.query(), header: http.Header{},
	}
	if name != "" {
		r.path = "/" + bucket + "/" + name
	}
	if method == "PUT" || method == "POST" {
		r.body = g.body(r.query)
	}
	if method == "PUT" && g.IntN(4) == 0 {
		r.body, r.header["X-Amz-Copy-Source"] = "", []string{g.oneOf(sources)}
	}
	if r.chunked = r.body != "" && g.IntN(8) == 0; r.chunked {
		r.header.Set("X-Amz-Decoded-Content-Length", strconv.Itoa(len(r.body)-g.IntN(2)))
	}
	if g.IntN(4) == 0 {
		f := fields[g.IntN(len(fields))]
		r.header.Set(f[0], f[1])
	}
	if bucket == "bkt" { // S3 authorizes this bucket, and has none of the clients' keys
		r.host, c.hasToken = s3Name, false
	}
	switch inQuery := g.IntN(4) == 0; {
	case !c.hasToken:
		r.key, r.presigned = c.key(), inQuery
	case inQuery:
		r.query += "&token=" + c.token()
	default:
		r.header.Set("Authorization", "Bearer "+c.token())
	}
	return r, name
}

func (g generator) query() string {
	parts := []string{g.oneOf(calls)}
	if g.IntN(2) == 0 {
		parts[0] = g.oneOf(resources) + g.oneOf(values)
	}
	for g.IntN(3) == 0 {
		parts = append(parts, g.oneOf([]string{g.oneOf(extras), g.oneOf(extras), g.oneOf(extras), g.oneOf(resources)}))
	}
	g.Shuffle(len(parts), func(i, j int) { parts[i], parts[j] = parts[j], parts[i] })
	return strings.Trim(strings.Join(parts, "&"), "&")
}

// body usually returns the body that the query requires.
func (g generator) body(query string) string {
	if g.IntN(6) == 0 {
		query = g.oneOf(calls)
	}
	switch query = strings.ToLower(query); {
	case strings.Contains(query, "delete"):
		return "<Delete><Object><Key>mine/a</Key></Object><Object><Key>" + g.oneOf([]string{"mine/new", g.name()}) +
			"</Key></Object></Delete>"
	case strings.Contains(query, "tagging"):
		return tagsOf("new")
	case strings.Contains(query, "select"):
		return "<SelectObjectContentRequest><Expression>select * from S3Object</Expression><ExpressionType>SQL</ExpressionType>" +
			"<InputSerialization><CSV/></InputSerialization><OutputSerialization><CSV/></OutputSerialization></SelectObjectContentRequest>"
	case strings.Contains(query, "uploadid") && !strings.Contains(query, "partnumber"):
		return "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>PART</ETag></Part></CompleteMultipartUpload>"
	}
	return fmt.Sprint("content ", g.Uint32())
}

func tagsOf(value string) string {
	return "<Tagging><TagSet><Tag><Key>k</Key><Value>" + value + "</Value></Tag></TagSet></Tagging>"
}

// withMD5 adds the checksum that stores require for some documents.
func (r *request) withMD5() *request {
	if strings.HasPrefix(r.body, "<") {
		sum := md5.Sum([]byte(r.body))
		r.header.Set("Content-Md5", base64.StdEncoding.EncodeToString(sum[:]))
	}
	return r
}
