package s3client

import (
	"bytes"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"rookery/internal/object"
)

// RightsOf returns the IAM actions that AWS requires for a write, as text such as "s3:PutObject and s3:PutObjectAcl"
// (S3 User Guide, "Required permissions for Amazon S3 API operations"). It returns "" for the operations that the node
// refuses to forward even when the bucket has writes enabled.
func RightsOf(w *object.Write) string {
	query, _ := url.ParseQuery(w.Query) // ParseQuery returns the valid parameters despite an error
	right := rightOfOperation(w, query)
	if right == "" {
		return ""
	}
	if query.Has("versionId") && slices.Contains(rightsWithVersions, right) {
		right = strings.Replace(right, "Object", "ObjectVersion", 1)
	}
	rights := []string{"s3:" + right}
	if w.Deletes != nil && slices.ContainsFunc(w.Deletes.Objects, hasVersion) {
		rights = append(rights, "s3:DeleteObjectVersion")
	}
	if right == "PutObject" {
		rights = append(rights, rightsOfContent(w)...)
	}
	return strings.Join(rights, " and ")
}

func hasVersion(o object.Deleted) bool { return o.VersionID != "" }

// rightsWithVersions lists the IAM actions whose name changes if the request names a version. For example, DeleteObject
// becomes DeleteObjectVersion.
var rightsWithVersions = []string{
	"DeleteObject", "GetObjectAcl", "PutObjectAcl", "PutObjectTagging", "DeleteObjectTagging",
}

// rightsOfObjects and rightsOfBuckets map a method and a sub-resource to the required IAM action.
var (
	rightsOfObjects = map[string]string{
		"PUT": "PutObject", "PUT uploadId": "PutObject", "POST uploads": "PutObject", "POST uploadId": "PutObject",
		"GET uploadId": "ListMultipartUploadParts", "DELETE uploadId": "AbortMultipartUpload", "DELETE": "DeleteObject",
		"GET acl": "GetObjectAcl", "PUT acl": "PutObjectAcl",
		"PUT tagging": "PutObjectTagging", "DELETE tagging": "DeleteObjectTagging",
		"GET retention": "GetObjectRetention", "GET legal-hold": "GetObjectLegalHold",
		"PUT retention": "PutObjectRetention", "PUT legal-hold": "PutObjectLegalHold", "POST restore": "RestoreObject",
	}
	rightsOfBuckets = map[string]string{
		"POST delete": "DeleteObject", "GET uploads": "ListBucketMultipartUploads",
		"GET versioning": "GetBucketVersioning", "GET versions": "ListBucketVersions",
	}
)

func rightOfOperation(w *object.Write, query url.Values) string {
	rights := rightsOfObjects
	if w.Key.Name == "" {
		rights = rightsOfBuckets
	}
	for name := range query {
		if right := rights[w.Method+" "+name]; right != "" {
			return right
		}
	}
	hasOnlyVersion := len(query) == 1 && query.Has("versionId")
	if len(query) == 0 || hasOnlyVersion {
		return rights[w.Method]
	}
	return ""
}

// rightsOfContent returns the additional IAM actions that an upload needs because of its copy source and its header
// fields.
func rightsOfContent(w *object.Write) (rights []string) {
	has := func(prefix string) bool {
		return slices.ContainsFunc(w.Header, func(f object.Field) bool { return strings.HasPrefix(f.Name, prefix) })
	}
	for _, further := range []struct {
		needed bool
		right  string
	}{
		{has("X-Amz-Acl") || has("X-Amz-Grant-"), "s3:PutObjectAcl"},
		{headerOf(w).Get("X-Amz-Tagging") != "", "s3:PutObjectTagging"},
		{has("X-Amz-Object-Lock-Mode"), "s3:PutObjectRetention"},
		{has("X-Amz-Object-Lock-Legal-Hold"), "s3:PutObjectLegalHold"},
		{strings.HasPrefix(headerOf(w).Get("X-Amz-Server-Side-Encryption"), "aws:kms"), "kms:GenerateDataKey"},
		{w.Source != nil && w.Source.Version == "", "s3:GetObject for the source"},
		{w.Source != nil && w.Source.Version != "", "s3:GetObjectVersion for the source"},
	} {
		if further.needed {
			rights = append(rights, further.right)
		}
	}
	return rights
}

// IsDenied reports whether S3 has accepted the credentials of a request, but has refused the request for lack of
// permission.
func IsDenied(err error) bool {
	refused, ok := errors.AsType[*object.OriginError](err)
	return ok && refused.Status == http.StatusForbidden && (refused.Code == "AccessDenied" || refused.Code == "")
}

// deniedRights limits how often denied writes are logged. For each set of IAM actions, it records when a denial was
// last logged. The map stays small, because there are only a few such sets. It is safe for concurrent use.
type deniedRights struct {
	mu   sync.Mutex
	told map[string]time.Time
}

// isDue reports whether a denial is to be logged now.
func (d *deniedRights) isDue(rights string, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if last, ok := d.told[rights]; ok && now.Sub(last) < tellEvery {
		return false
	}
	if d.told == nil {
		d.told = map[string]time.Time{}
	}
	d.told[rights] = now
	return true
}

// logDenial logs which IAM actions a write needs, if S3 has denied the write to the node. The operator needs this log,
// because the client only gets a 403 and cannot tell whether S3 or the node has denied the write. logDenial also checks
// the body of a successful DeleteObjects, which reports its denials in a 200.
func (s *standing) logDenial(w *object.Write, written *object.Written, err error) {
	if w.Signed != nil {
		return
	}
	deniedSome := err == nil && w.Deletes != nil &&
		bytes.Contains(written.Document, []byte("<Code>AccessDenied</Code>"))
	if !deniedSome && !IsDenied(err) {
		return
	}
	rights := RightsOf(w)
	if rights == "" || !s.denied.isDue(rights, s.now()) {
		return
	}
	message := ""
	if refused, ok := errors.AsType[*object.OriginError](err); ok {
		message = refused.Message
	}
	s.log.Warn("S3 denies a client's request to this node's credentials", "method", w.Method, "message", message,
		"cure", "allow the credentials "+rights+", unless a lock or the bucket's policy is meant to forbid it")
}
