package iam

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/auth/authn"
	"rookery/internal/s3api"
	"rookery/internal/testkit"
)

// requestOf parses "METHOD name?query" with header fields such as "X-Amz-Acl:private", for the bucket b.
func requestOf(text string) *authn.Request {
	words := strings.Fields(text)
	name, query, _ := strings.Cut(words[1], "?")
	op, header := s3api.Parse(&s3api.Request{Method: words[0], Name: name, Query: query}), http.Header{}
	for _, field := range words[2:] {
		name, value, _ := strings.Cut(field, ":")
		header.Add(name, value)
	}
	return &authn.Request{Method: words[0], Header: header, Bucket: "b", Action: op.Right.Action, Name: op.Right.Name, Operation: &op}
}

func allows(t *testing.T, request string, statements ...string) bool {
	t.Helper()
	p, err := Parse(policyOf(statements...))
	testkit.Must(t, err)
	return p.Allow(requestOf(request)) == nil
}

func on(effect, action, resource string) string {
	return fmt.Sprintf(`"Effect": %q, "Action": "s3:%s", "Resource": "arn:aws:s3:::%s"`, effect, action, resource)
}

// The Guard resolves the prefixes of other lists, but a list of uploads has no name that it could resolve.
func TestADenyOnListsOfUploadsCoversBackslashes(t *testing.T) {
	deny := on("Deny", "ListBucketMultipartUploads", "b") + `, "Condition": {"StringLike": {"s3:prefix": "t/*"}}`
	p, err := Parse(policyOf(on("Allow", "*", "*"), deny))
	testkit.Must(t, err)
	for _, prefix := range []string{"t%5C", "t%5Ca", "%5Ct/a", "u%5Ca"} {
		for _, isLiteral := range []bool{false, true} {
			r := requestOf("GET ?uploads&prefix=" + prefix)
			r.LiteralNames = isLiteral
			if got, want := p.Allow(r) == nil, isLiteral || prefix == "u%5Ca"; got != want {
				t.Errorf("%s, literal names %v: got allowed %v, want %v", prefix, isLiteral, got, want)
			}
		}
	}
}

// TestEachOperationNeedsExactlyItsActions has the rows of "Required permissions for Amazon S3 API operations".
func TestEachOperationNeedsExactlyItsActions(t *testing.T) {
	for request, needed := range map[string]string{
		"GET k": "GetObject", "HEAD k?partNumber=1": "GetObject", "GET k?versionId=1": "GetObjectVersion",
		"GET k?attributes": "GetObject GetObjectAttributes", "POST k?select&select-type=2": "GetObject",
		"GET k?attributes&versionId=1": "GetObjectVersion GetObjectVersionAttributes",
		"GET k?tagging":                "GetObjectTagging", "GET k?tagging&versionId=1": "GetObjectVersionTagging",
		"GET k?acl": "GetObjectAcl", "GET k?acl&versionId=1": "GetObjectVersionAcl",
		"GET k?retention": "GetObjectRetention", "GET k?legal-hold": "GetObjectLegalHold",
		"PUT k": "PutObject", "POST k?uploads": "PutObject", "PUT k?uploadId=1&partNumber=1": "PutObject",
		"POST k?uploadId=1": "PutObject", "DELETE k?uploadId=1": "AbortMultipartUpload", "GET k?uploadId=1": "ListMultipartUploadParts",
		"PUT k X-Amz-Acl:private If-None-Match:*": "PutObject", "PUT k If-Match:a": "PutObject GetObject",
		"PUT k X-Amz-Acl:public-read": "PutObject PutObjectAcl", "PUT k?X-AMZ-ACL=public-read": "PutObject PutObjectAcl",
		"PUT k X-Amz-Acl:private X-Amz-Acl:public-read": "PutObject PutObjectAcl",
		"POST k?uploads X-Amz-Grant-Read:id=1":          "PutObject PutObjectAcl", "PUT k X-Amz-Tagging:a=b": "PutObject PutObjectTagging",
		"PUT k X-Amz-Object-Lock-Mode:COMPLIANCE": "PutObject PutObjectRetention",
		"PUT k?x-amz-object-lock-legal-hold=ON":   "PutObject PutObjectLegalHold",
		"PUT k?acl X-Amz-Acl:public-read":         "PutObjectAcl", "PUT k?acl&versionId=1": "PutObjectVersionAcl",
		"PUT k?tagging": "PutObjectTagging", "PUT k?tagging&versionId=1": "PutObjectVersionTagging",
		"PUT k?retention": "PutObjectRetention", "PUT k?legal-hold": "PutObjectLegalHold", "POST k?restore": "RestoreObject",
		"DELETE k": "DeleteObject", "DELETE k?versionId=1": "DeleteObjectVersion",
		"DELETE k?versionId=1 X-Amz-Bypass-Governance-Retention:true": "DeleteObjectVersion BypassGovernanceRetention",
		"DELETE k?tagging": "DeleteObjectTagging", "DELETE k?tagging&versionId=1": "DeleteObjectVersionTagging",
		"GET ?list-type=2": "ListBucket", "HEAD ?": "ListBucket", "GET ?versions": "ListBucketVersions",
		"GET ?uploads": "ListBucketMultipartUploads", "GET ?location": "GetBucketLocation", "GET ?versioning": "GetBucketVersioning",
	} {
		resource, statements := "b/k", []string{}
		if strings.Contains(request, " ?") {
			resource = "b"
		}
		for action := range strings.FieldsSeq(needed) {
			statements = append(statements, on("Allow", action, resource))
			if allows(t, request, on("Allow", "*", "*"), on("Deny", action, resource)) {
				t.Errorf("%s is allowed without %s", request, action)
			}
		}
		if !allows(t, request, statements...) {
			t.Errorf("%s is denied, want it allowed with %s", request, needed)
		}
	}
}

func TestUnknownOperationsAreDenied(t *testing.T) {
	for _, request := range []string{
		"GET k?torrent", "GET k?acl&lambdaArn=a", "PUT k?append", "POST k", "DELETE k?acl", "PUT k?encryption", "POST k?delete",
		"PUT k?select", "GET ?policy", "PUT ?policy", "PUT ?versioning", "DELETE ?cors", "PUT ?", "DELETE ?", "POST ?", "GET ?acl",
		"PUT k?legal-hold X-Amz-Copy-Source:b/a", "PUT k?retention&x-amz-copy-source=b/a", "PUT k?tagging X-Amz-Copy-Source:b/a",
		"PUT k?acl X-Amz-Copy-Source:b/a", "POST k?restore X-Amz-Copy-Source:b/a",
	} {
		if allows(t, request, on("Allow", "*", "*")) {
			t.Errorf("%s is allowed, want it denied", request)
		}
	}
}

func TestADenyCoversEverySpelling(t *testing.T) {
	statements := []string{on("Allow", "*", "b/t/*"), on("Deny", "GetObject", "b/t/secret/*"), on("Deny", "GetObject", "b/t/key")}
	for name, want := range map[string]bool{
		"t/a": true, "t/.a/..b": true, "t/key/a": true, "t/secrets": true, "t2/a": false, "t/secret/a": false,
		"t//secret/a": false, "t/./secret/a": false, "t/a/../secret/a": false, "t/../u": false, "t/key/": false, "t/key/.": false,
	} {
		if got := allows(t, "GET "+name, statements...); got != want {
			t.Errorf("%s: got %t, want %t", name, got, want)
		}
	}
}

func TestConditionsOnThePrefix(t *testing.T) {
	both := on("Allow", "*", "b*") + `, "Condition": {"StringLike": {"s3:prefix": ["t/*", "u*"]},
		"StringEquals": {"s3:prefix": ["t/*", "t/", "v"]}}`
	for request, want := range map[string]bool{
		"GET ?prefix=t/": true, "GET ?prefix=t/*": true, "GET ?versions&prefix=t/": true, "GET ?prefix=t/a": false,
		"GET ?prefix=u": false, "GET ?prefix=v": false, "GET ?": false, "HEAD ?": false, "GET ?uploads&prefix=t/": false, "GET t/": false,
	} {
		if got := allows(t, request, both); got != want {
			t.Errorf("%s: got %t, want %t", request, got, want)
		}
	}
}

func TestConditionsOnTheDelimiter(t *testing.T) {
	queries := []string{"", "&delimiter=", "&delimiter=/", "&delimiter=%2F", "&delimiter=-", "&delimiter=//", "&Delimiter=/"}
	for _, c := range []struct{ condition, allowed, denied string }{ // an x for each query to which the effect applies
		{`"StringEquals": {"s3:delimiter": "/"}`, "..xx...", "..xx..."},
		{`"StringEquals": {"S3:Delimiter": ["", "-"]}`, ".x..x..", "xx..x.x"},
		{`"StringEquals": {"s3:delimiter": "*"}`, ".......", "......."},
		{`"StringLike": {"s3:delimiter": "*"}`, ".xxxxx.", "xxxxxxx"},
		{`"StringLike": {"s3:delimiter": "/*"}, "StringEquals": {"s3:delimiter": ["-", "//"]}`, ".....x.", ".....x."},
		{`"StringEquals": {"s3:delimiter": "/", "s3:prefix": "t/"}`, "..xx...", "..xx..."},
		{`"StringEquals": {"s3:delimiter": "/", "s3:prefix": "u/"}`, ".......", "......."},
		{`"StringEquals": {"s3:delimiter": "t/", "s3:prefix": "/"}`, ".......", "......."},
	} {
		when := `, "Condition": {` + c.condition + "}"
		for i, query := range queries {
			check := func(request string, isAllowed, isDenied bool) {
				t.Helper()
				if got := allows(t, request+query, on("Allow", "*", "*")+when); got != isAllowed {
					t.Errorf("%s%s with an Allow if %s: got %t, want %t", request, query, c.condition, got, isAllowed)
				}
				if got := allows(t, request+query, on("Allow", "*", "*"), on("Deny", "*", "*")+when); got == isDenied {
					t.Errorf("%s%s with a Deny if %s: got %t, want %t", request, query, c.condition, got, !isDenied)
				}
			}
			for _, list := range []string{"GET ?prefix=t/", "GET ?list-type=2&prefix=t/", "GET ?versions&prefix=t/"} {
				check(list, c.allowed[i] == 'x', c.denied[i] == 'x')
			}
			for _, other := range []string{"GET k?prefix=t/", "GET k?tagging&prefix=t/", "GET ?location&prefix=t/"} {
				check(other, false, false)
			}
			check("GET ?uploads&prefix=t/", false, c.denied[i] == 'x')
			check("HEAD ?prefix=t/", false, c.denied[0] == 'x') // HeadBucket has no parameters
		}
	}
}

func TestADenyWithAConditionIsEnforcedOrRefused(t *testing.T) {
	const when = `, "Resource": "*", "Condition": {"StringLike": {"s3:prefix": "t/*"}}`
	requests := map[string]string{
		"ListBucket": "GET ?prefix=", "ListBucketVersions": "GET ?versions&prefix=", "ListBucketMultipartUploads": "GET ?uploads&prefix=",
	}
	for _, name := range actionNames {
		for _, form := range []string{`"s3:%s"`, `["s3:List*", "s3:%s"]`, `["*", "s3:%s*"]`} {
			rest := `"Action": ` + fmt.Sprintf(form, name) + when
			deny := `"Effect": "Deny", ` + rest
			_, err := Parse(policyOf(deny))
			request, isList := requests[name]
			if (err == nil) != isList {
				t.Errorf("%s: got %v, want a refusal unless the action is a list", deny, err)
			}
			if all := on("Allow", "*", "*"); isList && (allows(t, request+"t/a", all, deny) || !allows(t, request+"u/a", all, deny)) {
				t.Errorf("%s: got another decision, want t/a denied and u/a allowed", deny)
			}
			for _, spelling := range []string{"/t/a", "t//a", "./t/a", "u/../t/a"} {
				if isList && allows(t, request+spelling, on("Allow", "*", "*"), deny) {
					t.Errorf("%s: the prefix %s is allowed, want it denied", deny, spelling)
				}
			}
			_, err = Parse(policyOf(`"Effect": "Allow", ` + rest))
			testkit.Must(t, err)
		}
	}
}
