package s3api

import (
	"net/http"
	"slices"
	"strings"

	"rookery/internal/object"
)

// Request is the part of a request that selects its operation.
type Request struct {
	Method string
	Name   string // the object's; "" for the bucket
	Query  string // raw
	// Tokens are the names of the parameters in which clients may send a token. They belong to no operation.
	Tokens []string
}

// Operation is a parsed request.
type Operation struct {
	Kind Kind
	Name string // the object's; "" for the bucket
	// Resource is the sub-resource in the query, such as tagging or uploadId; "" for none.
	Resource string
	// Right is what the client must be allowed. For DeleteObjects its name is "", and each name in the body needs it.
	Right Right
	// Also are further actions that the client must be allowed on the same name.
	Also []Action
	// Changes says that the object may be another one afterwards.
	Changes bool
	// Replaces says that the operation creates or deletes versions. Other changes may affect only an object's headers.
	Replaces bool
	// HasUnknown says that the query has parameters that the operation does not take.
	HasUnknown bool
	// Err is the first fault in the request, an *Error. Only authorised clients may learn of it, so the fields above
	// are valid even then.
	Err error

	Version   string         // versionId; "" for none
	Part      int            // partNumber; 0 for none
	Overrides []object.Field // response-*, by the header field that each replaces
	List      object.List    // for ListObjects; the other lists only have a Prefix and a Delimiter
	ListV2    bool
	// HasDelimiter says that the query of a list has the parameter delimiter, which may be empty.
	HasDelimiter bool

	// The following are set if Kind.IsForS3.

	// Query is the query for S3: the operation's own parameters in canonical form, without any credentials.
	Query string
	// ForWriters says that the request reads an object's ACL or lock, or the bucket's versioning, with no parameter
	// that could make it another operation. Its Kind is Other.
	ForWriters bool
	// Settings are the x-amz-* parameters, which stand for header fields in presigned URLs. The names are canonical.
	Settings []object.Field
}

// Parse returns the operation of a request with the method GET, HEAD, PUT, POST or DELETE. A read of an object without
// a query allocates nothing.
func Parse(r *Request) Operation {
	if r.Query == "" && r.Name != "" && (r.Method == get || r.Method == http.MethodHead) {
		return ReadOf(r.Name)
	}
	o := Operation{Name: r.Name}
	resource, isForeign := o.findResource(r)
	rule, listed := ruleFor(r.Method, resource, r.Name != "")
	if isForeign && resource == "" && rule.kind != PostObject {
		rule, listed = unlisted(r.Method, r.Name != ""), false
	}
	o.Resource, o.Replaces = resource, rule.replaces
	o.Kind, o.Right, o.Also, o.Changes = rule.kind, Right{rule.action, r.Name}, rule.also, rule.changes
	if o.Kind.IsForS3() {
		o.readForS3(r, &rule, listed)
	} else {
		o.readForNode(r, resource)
	}
	if len(r.Name) > object.MaxNameBytes {
		o.fail(ErrKeyTooLong)
	}
	return o
}

// readForNode parses the query of an operation that the node answers itself.
func (o *Operation) readForNode(r *Request, resource string) {
	switch {
	case r.Method == http.MethodHead && resource != "":
		o.fail(ErrGetOnly)
	case r.Name != "":
		o.readForObject(r)
	case o.Kind == ListObjects && r.Method == http.MethodHead: // also with a list's query
		o.Kind, o.Right.Action = HeadBucket, Buckets
	case o.Kind == ListObjects:
		o.readList(r)
	}
}

// ReadOf returns the operation that reads the present version of an object.
func ReadOf(name string) Operation {
	o := Operation{Kind: GetObject, Name: name, Right: Right{Read, name}}
	if len(name) > object.MaxNameBytes {
		o.Err = ErrKeyTooLong
	}
	return o
}

// findResource returns the sub-resource in the query; "" for none. isForeign says that a write has a parameter that
// looks like a sub-resource of another store, such as Ceph's ?append. Without it the write would do something else.
func (o *Operation) findResource(r *Request) (resource string, isForeign bool) {
	isWrite := r.Method != get && r.Method != http.MethodHead
	isV2Write := isWrite && r.isV2Link()
	for p := range Parameters(r.Query) {
		switch {
		case slices.Contains(r.Tokens, p.Name):
		case !p.selectsOperation():
			isForeign = isForeign || isWrite && p.isFlag() && isForeignName(p.Name, isV2Write)
		case resource != "":
			o.fail(errTwoResources)
		default:
			resource = p.Name
		}
	}
	return resource, isForeign
}

// selectsOperation reports whether a parameter is a sub-resource. That of GetPart counts only without a value, because
// links often have "?part=2" for their own ends.
func (p Parameter) selectsOperation() bool {
	return isResource(p.Name) || p.Name == "part" && p.isFlag()
}

// isForeignName reports whether no listed write takes a parameter of that name.
func isForeignName(name string, isV2Link bool) bool {
	switch name {
	case "", "versionId", "partNumber", "id", "x-id", "select-type":
		return false
	}
	return !isHeaderField(name, isV2Link) && !isCredential(name)
}

// IsAmz reports whether the name of a parameter or a header field begins with "x-amz-", in any case.
func IsAmz(name string) bool {
	const prefix = "x-amz-"
	return len(name) >= len(prefix) && strings.EqualFold(name[:len(prefix)], prefix)
}

// fail records a fault, unless there is an earlier one.
func (o *Operation) fail(err *Error) {
	if o.Err == nil {
		o.Err = err
	}
}
