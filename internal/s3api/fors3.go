package s3api

import (
	"net/http"
	"slices"
	"strings"

	"golang.org/x/net/http/httpguts"

	"rookery/internal/object"
)

// readForS3 parses the query of an operation that S3 answers, and encodes the query that S3 gets. A listed operation
// keeps the parameters in its rule, any other one all but the client's credentials.
func (o *Operation) readForS3(r *Request, rule *rule, listed bool) {
	var kept []object.Field
	values, isV2Link := map[string]string{}, r.isV2Link()
	for p := range Parameters(r.Query) {
		value, ok := p.Value()
		_, again := values[p.Name]
		switch {
		case !ok:
			o.fail(ErrInvalidURI)
		// SDKs name the operation in x-id.
		case p.Name == "", p.Name == "x-id", isCredential(p.Name), slices.Contains(r.Tokens, p.Name):
		case isHeaderField(p.Name, isV2Link):
			o.addSetting(p.Name, value)
		case again:
			o.fail(errRepeatedParameter)
		case isResource(p.Name) && !rule.takes(p.Name) && listed:
			values[p.Name], kept = "", append(kept, object.Field{Name: p.Name})
		case listed && !rule.takes(p.Name):
			values[p.Name], o.HasUnknown = value, true
		default:
			values[p.Name], kept = value, append(kept, object.Field{Name: p.Name, Value: value})
		}
	}
	o.Query, o.Version = EncodeQuery(kept), values["versionId"]
	o.require(rule, values)
	o.checkIDs(values)
	o.ForWriters = isForWriters(r, values)
	if _, isPart := values["partNumber"]; isPart && r.Method == put && o.Name != "" {
		o.readPart(values)
	}
	if rule.takes("prefix") {
		o.readPrefix(values["prefix"])
		o.List.Delimiter, o.HasDelimiter = values["delimiter"]
	}
}

// isHeaderField reports whether a parameter stands for a header field. Links with Signature Version 2 have two more of
// them.
func isHeaderField(name string, isV2Link bool) bool {
	if strings.EqualFold(name, "content-type") || strings.EqualFold(name, "content-md5") {
		return isV2Link
	}
	return IsAmz(name)
}

// isV2Link reports whether the query is signed with Signature Version 2.
func (r *Request) isV2Link() bool {
	for p := range Parameters(r.Query) {
		if p.Name == "AWSAccessKeyId" {
			return true
		}
	}
	return false
}

// isForWriters reports whether a request has exactly the parameters that read an object's ACL or one of its locks, or
// those of GetBucketVersioning.
func isForWriters(r *Request, values map[string]string) bool {
	resources, count := []string{"versioning"}, 1
	if r.Name != "" {
		resources = []string{"acl", "retention", "legal-hold"}
		if isVersionID(values["versionId"]) {
			count++
		}
	}
	isGiven := func(resource string) bool {
		value, ok := values[resource]
		return ok && value == ""
	}
	return r.Method == get && slices.ContainsFunc(resources, isGiven) && len(values) == count
}

// require refuses an operation without its required parameters.
func (o *Operation) require(rule *rule, values map[string]string) {
	for name := range strings.FieldsSeq(rule.required) {
		if values[name] == "" {
			o.fail(missing(name))
		}
	}
}

// checkIDs refuses ids with a ".." segment. Stores that keep versions and uploads in folders would follow it.
func (o *Operation) checkIDs(values map[string]string) {
	for _, name := range [...]string{"versionId", "uploadId"} {
		if object.HasParent(values[name]) {
			o.fail(InvalidArgument("The id must not have a segment \"..\".", name, values[name]))
		}
	}
}

func missing(name string) *Error {
	return InvalidArgument("This operation requires the query string parameter "+name+".", name, "")
}

// readPart parses the number of an uploaded part. Without its upload, stores would replace the object by the part.
func (o *Operation) readPart(values map[string]string) {
	part, ok := parsePart(values["partNumber"])
	switch {
	case values["uploadId"] == "":
		o.fail(missing("uploadId"))
	case !ok:
		o.fail(errInvalidPart)
	default:
		o.Part = part
	}
}

func (o *Operation) readPrefix(prefix string) {
	if err := checkOfList("prefix", prefix); err != nil {
		o.fail(err)
	}
	o.List.Prefix = prefix
	if o.Right.Action == List {
		o.Right.Name = prefix
	}
}

// isCredential reports whether a parameter belongs to a signature: one of AWS, or that of the node's signed URLs.
func isCredential(name string) bool {
	switch strings.ToLower(name) {
	case "x-amz-algorithm", "x-amz-credential", "x-amz-date", "x-amz-expires", "x-amz-signedheaders", "x-amz-signature",
		"x-amz-security-token", "x-amz-content-sha256", "x-amz-region-set", "x-amz-s3session-token",
		"awsaccesskeyid", "signature", "expires",
		"rk-key", "rk-expires", "rk-ip", "rk-signature":
		return true
	}
	return false
}

// addSetting stores an x-amz-* parameter as a header field. SDKs presign an upload before they have its body, and add
// the checksum of an empty one. S3 ignores it in a query, and would refuse the upload for it in a header.
func (o *Operation) addSetting(name, value string) {
	switch name = strings.ToLower(name); {
	case !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value):
		o.fail(errInvalidSetting)
	case name == "x-amz-sdk-checksum-algorithm", name == "x-amz-user-agent", isChecksumOfNothing(name, value):
	default:
		o.Settings = append(o.Settings, object.Field{Name: http.CanonicalHeaderKey(name), Value: value})
	}
}

// ParseCopySource parses the value of x-amz-copy-source. isSpaced reports whether a plus is a space in the names of a
// bucket. The error is an *Error.
func ParseCopySource(values []string, isSpaced func(bucket string) bool) (object.Key, error) {
	const field = "x-amz-copy-source"
	raw, rawVersion, _ := strings.Cut(values[0], "?versionId=")
	source := Target{RawPath: raw}
	path, ok := unescape(strings.TrimPrefix(raw, "/"))
	version, isEscaped := unescape(rawVersion)
	bucket, name, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	switch {
	case len(values) > 1 || !ok:
		return object.Key{}, InvalidArgument("Invalid copy source encoding", field, values[0])
	case name == "":
		return object.Key{}, InvalidArgument("Invalid copy source object key", field, name)
	case rawVersion != "" && (!isEscaped || !isVersionID(version)):
		return object.Key{}, errInvalidVersionID
	case isSpaced(bucket):
		name = source.WithSpaces(name)
	}
	return object.Key{Bucket: bucket, Name: name, Version: version}, nil
}
