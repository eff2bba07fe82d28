package upload_test

import (
	"strings"
	"testing"

	"rookery/internal/serve"
	"rookery/internal/serve/hooks"
	"rookery/internal/testkit"
	"rookery/internal/testkit/gatewaytest"
)

const (
	aclDocument        = `<?xml version="1.0" encoding="UTF-8"?>` + "\n<AccessControlPolicy><Owner/></AccessControlPolicy>"
	versioningDocument = `<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"/>`
)

// settingRead is a GET, with the status that its client gets, and the target that S3 gets.
type settingRead struct {
	role, target string
	status       int
	atS3         string
}

func (c settingRead) check(t *testing.T, change func(*serve.Route)) {
	t.Helper()
	f, w := newForRoles(t, func(_ *gatewaytest.Options, b *serve.Route) {
		b.Passthrough = serve.NoPassthrough
		change(b)
	})
	document := aclDocument
	for resource, text := range map[string]string{"versioning": versioningDocument, "retention": "<Retention/>", "hold": "<LegalHold/>"} {
		if strings.Contains(c.target, resource) {
			document = text
		}
	}
	w.Result.Document = []byte(document)
	want := ""
	if c.atS3 != "" {
		want = "GET " + c.atS3 + ` "" changes []`
	}
	got := f.As(c.role, "GET", c.target, "")
	asked := strings.Join(w.Received, ", ")
	if got.Status != c.status || asked != want || (string(got.Body) == document) != (c.status == 200) {
		t.Errorf("got %d %s, and %q at S3, want %+v", got.Status, got.Body, asked, c)
	}
}

func TestWritersReadACLsAndVersioning(t *testing.T) {
	const all = "read+list+write+delete+buckets"
	for _, c := range []settingRead{
		{"read+write", "/all/k?acl", 200, "k?acl="},
		{"read+write", "/all/k?acl=&versionId=v1&x-id=GetObjectAcl", 200, "k?acl=&versionId=v1"},
		{"write", "/all?versioning", 200, "?versioning="},
		{"read+write", "/all/k?retention&versionId=v1", 200, "k?retention=&versionId=v1"},
		{"read+write", "/all/k?legal-hold", 200, "k?legal-hold="},
		{"write", "/all/k?retention", 403, ""},
		{"read+list+delete", "/all/k?legal-hold", 501, ""},
		{all, "/all/k?retention&new", 501, ""},
		{"write", "/all/k?acl", 403, ""},
		{"read+list+delete", "/all/k?acl", 501, ""},
		{"read+list+delete+buckets", "/all?versioning", 501, ""},
		{"none", "/all/k?acl", 403, ""},
		{"none", "/all?versioning", 403, ""},
		{"none", "/all/open/k?acl", 200, "open/k?acl="},
		{all, "/all/k?acl&policy", 400, ""},
		{all, "/all/k?acl&acl", 400, ""},
		{all, "/all?versioning&policy", 400, ""},
		{all, "/all/k?acl&versionId=../other", 400, ""},
		{all, "/all/k?acl&versionId=", 501, ""},
		{all, "/all/k?acl&new", 501, ""},
		{all, "/all/k?acl=new", 501, ""},
		{all, "/all?versioning&prefix=a", 501, ""},
		{all, "/all?versioning&versionId=v1", 501, ""},
		{all, "/all?acl", 501, ""},
		{all, "/all/k?versioning", 501, ""},
		{all, "/all?policy", 501, ""},
	} {
		c.check(t, func(*serve.Route) {})
	}
	for _, target := range []string{"/all/k?acl", "/all?versioning"} {
		settingRead{all, target, 501, ""}.check(t, func(b *serve.Route) { b.Writes, b.Passthrough = false, serve.PassLists })
	}
	website := func(b *serve.Route) { b.IndexDocument = "index.html" }
	settingRead{all, "/all/k?acl", 200, "k?acl="}.check(t, website)
}

func TestPassthroughOnlyAddsRightsToSettings(t *testing.T) {
	for _, c := range []settingRead{
		{"read", "/all/k?acl", 200, "k?acl="},
		{"write", "/all/k?acl", 403, ""},
		{"list", "/all?versioning", 200, "?versioning="},
		{"write", "/all?versioning", 200, "?versioning="},
	} {
		c.check(t, func(b *serve.Route) { b.Passthrough = serve.PassAll })
	}
}

func TestHooksDenyACLs(t *testing.T) {
	rules, err := hooks.New(hooks.Options{Request: []hooks.Request{
		{Match: "hidden/*", Deny: true, Hide: true},
		{Match: "unread/*", When: "action == 'read'", Deny: true},
		{Match: "frozen/*", When: "action == 'write'", Deny: true},
		{Match: "typed/*", When: "content_type != 'image/png'", Deny: true},
	}})
	testkit.Must(t, err)
	for _, c := range []settingRead{
		{"read+write", "/all/k?acl", 200, "k?acl="},
		{"read+write", "/all/typed/k?acl", 200, "typed/k?acl="},
		{"read+write", "/all/hidden/k?acl", 403, ""},
		{"read+write", "/all/./hidden/k?acl", 403, ""},
		{"read+write", "/all/unread/k?acl", 403, ""},
		{"read+write", "/all/frozen/k?acl", 403, ""},
		{"write", "/all?versioning", 200, "?versioning="},
	} {
		c.check(t, func(b *serve.Route) { b.Hooks = rules })
	}
}

// A store that does not know a sub-resource sends the object, or the bucket's list.
func TestSettingsAreNoOtherDocuments(t *testing.T) {
	for _, body := range []string{"<ListBucketResult><Key>secret</Key></ListBucketResult>", `{"Contents": ["secret"]}`} {
		for _, target := range []string{"/all/k?acl", "/all?versioning"} {
			f, w := newForRoles(t, func(_ *gatewaytest.Options, b *serve.Route) { b.Passthrough = serve.NoPassthrough })
			w.Result.Document = []byte(body)
			if got := f.As("read+write", "GET", target, ""); got.Status != 501 || strings.Contains(string(got.Body), "secret") {
				t.Errorf("%s: got %d %s, want 501", target, got.Status, got.Body)
			}
		}
	}
}
