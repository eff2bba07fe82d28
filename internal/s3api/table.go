package s3api

import (
	"net/http"
	"slices"
	"strings"
)

// Kind groups operations by the way in which a node answers them.
type Kind uint8

// The kinds that a node answers from its cache or its configuration.
const (
	GetObject Kind = iota // and HeadObject
	GetAttributes
	GetTagging
	ListObjects // in both versions
	HeadBucket
	GetLocation
)

// The kinds that only S3 can answer.
const (
	ChangeObject Kind = iota + GetLocation + 1 // uploads, copies and deletions, tags, ACLs and locks
	DeleteObjects
	PostObject // a form
	ListParts
	ListUploads
	ListVersions
	Other // all further operations, also those that the table does not list
	// The following are never sent to S3.
	CreateBucket
	DeleteBucket
	Refused // may change objects, or the bucket, that the request does not name
)

// IsForS3 reports whether a node cannot answer the operation by itself.
func (k Kind) IsForS3() bool { return k >= ChangeObject }

// rule describes one operation. Lists of parameters are separated by spaces.
type rule struct {
	kind    Kind
	action  Action
	also    []Action // further actions that it needs
	changes bool     // the object may be another one afterwards
	// replaces says that the operation creates or deletes versions. Other changes may affect only an object's headers.
	replaces bool
	// required must have a value. allowed may be there. S3 gets no other parameters, apart from the sub-resource.
	required, allowed string
}

// selector is the part of a request that selects its operation.
type selector struct {
	method, resource string
}

const (
	get  = http.MethodGet
	put  = http.MethodPut
	post = http.MethodPost
	del  = http.MethodDelete
)

// ofObjects are the operations on an object (S3 API reference).
//
// A store that does not know a sub-resource ignores it, and does what the plain method says. So an operation that
// needs less than its plain method is listed only if all stores know it. DeleteObjectAnnotation, for example, is not.
var ofObjects = map[selector]rule{
	{get, ""}:           {kind: GetObject, action: Read},
	{get, "attributes"}: {kind: GetAttributes, action: Read},
	{get, "tagging"}:    {kind: GetTagging, action: Read},
	{get, "uploadId"}: {
		kind: ListParts, action: Write, required: "uploadId", allowed: "max-parts part-number-marker encoding-type",
	},

	{put, ""}:           {kind: ChangeObject, action: Write, changes: true, replaces: true}, // PutObject, CopyObject
	{put, "acl"}:        {kind: ChangeObject, action: Write, changes: true, allowed: "versionId"},
	{put, "legal-hold"}: {kind: ChangeObject, action: Write, changes: true, allowed: "versionId"},
	{put, "retention"}:  {kind: ChangeObject, action: Write, changes: true, allowed: "versionId"},
	{put, "tagging"}:    {kind: ChangeObject, action: Write, changes: true, allowed: "versionId"},
	// UploadPart, UploadPartCopy
	{put, "uploadId"}: {kind: ChangeObject, action: Write, required: "uploadId partNumber"},

	// CreateMultipartUpload
	{post, "uploads"}: {kind: ChangeObject, action: Write},
	// CompleteMultipartUpload
	{post, "uploadId"}: {kind: ChangeObject, action: Write, changes: true, replaces: true, required: "uploadId"},
	{post, "restore"}:  {kind: ChangeObject, action: Write, changes: true, allowed: "versionId"},
	{post, "select"}:   {kind: Other, action: Write, also: []Action{Read}, allowed: "select-type"},

	{del, ""}:         {kind: ChangeObject, action: Delete, changes: true, replaces: true, allowed: "versionId"},
	{del, "tagging"}:  {kind: ChangeObject, action: Write, changes: true, allowed: "versionId"},
	{del, "uploadId"}: {kind: ChangeObject, action: Write, required: "uploadId"}, // AbortMultipartUpload
}

// ofBuckets are the operations on a bucket. A PUT or DELETE that is not listed is refused, since a store may take it
// for CreateBucket or DeleteBucket.
var ofBuckets = withSettings(map[selector]rule{
	{get, ""}:         {kind: ListObjects, action: List},
	{get, "location"}: {kind: GetLocation, action: Buckets},
	{get, "uploads"}: {
		kind: ListUploads, action: Write,
		allowed: "prefix delimiter encoding-type key-marker upload-id-marker max-uploads",
	},
	{get, "versions"}: {
		kind: ListVersions, action: List,
		allowed: "prefix delimiter encoding-type key-marker version-id-marker max-keys",
	},
	{post, ""}:       {kind: PostObject, action: Write, replaces: true},
	{post, "delete"}: {kind: DeleteObjects, action: Delete, replaces: true},
	{put, ""}:        {kind: CreateBucket, action: Write},
	{del, ""}:        {kind: DeleteBucket, action: Delete},
})

// withSettings adds the operations that change a bucket's settings. The DELETE of the others is left out even where AWS
// has one: MinIO deletes the bucket for ?analytics, ?inventory and more.
func withSettings(rules map[selector]rule) map[selector]rule {
	const (
		deletable = "cors encryption lifecycle policy replication tagging website"
		others    = "abac accelerate acl analytics intelligent-tiering inventory logging " +
			"metadataAnnotationTable metadataInventoryTable metadataJournalTable metrics notification object-lock " +
			"ownershipControls publicAccessBlock requestPayment versioning"
	)
	setting := rule{kind: Other, action: Write, allowed: "id"}
	for resource := range strings.FieldsSeq(deletable + " " + others) {
		rules[selector{put, resource}] = setting
	}
	for resource := range strings.FieldsSeq(deletable) {
		rules[selector{del, resource}] = setting
	}
	return rules
}

// ruleFor returns the rule for a request, and whether the table lists it.
func ruleFor(method, resource string, isObject bool) (r rule, listed bool) {
	rules := ofBuckets
	if isObject {
		rules = ofObjects
	}
	if method == http.MethodHead {
		method = get
	}
	if r, listed = rules[selector{method, resource}]; listed {
		return r, true
	}
	if isObject && !isOfObjects(resource) { // MinIO takes POST /bucket/key?delete for DeleteObjects
		return rule{kind: Refused, action: Write}, false
	}
	return unlisted(method, isObject), false
}

// isOfObjects reports whether a sub-resource may be passed on for an object with any method. A store may ignore the
// object's name for the others.
func isOfObjects(resource string) bool {
	switch resource {
	case "", "acl", "annotation", "attributes", "encryption", "legal-hold", "restore", "retention", "select",
		"tagging", "torrent":
		return true
	}
	return false
}

// unlisted returns the rule for an operation that the table does not list. It needs the right for its plain method too.
func unlisted(method string, isObject bool) rule {
	switch {
	case method == get && isObject:
		return rule{kind: Other, action: Read}
	case method == get:
		return rule{kind: Other, action: List}
	case !isObject && method != post:
		return rule{kind: Refused, action: Write}
	case method == del:
		return rule{kind: Other, action: Write, also: []Action{Delete}, changes: true}
	}
	return rule{kind: Other, action: Write, changes: isObject}
}

// takes reports whether S3 gets the parameter.
func (r *rule) takes(name string) bool {
	return slices.Contains(strings.Fields(r.required+" "+r.allowed), name)
}

// isResource reports whether a parameter is a sub-resource.
func isResource(name string) bool { return resources[name] }

// resources are the sub-resources in the S3 API reference.
var resources = setOf(
	"abac", "accelerate", "acl", "analytics", "annotation", "attributes", "cors", "default-storage-class", "delete",
	"encryption", "intelligent-tiering", "inventory", "legal-hold", "lifecycle", "location",
	"logging", "metadataAnnotationTable", "metadataConfiguration", "metadataInventoryTable", "metadataJournalTable",
	"metadataTable", "metrics", "notification",
	"object-lock", "ownershipControls", "policy", "policyStatus",
	"publicAccessBlock", "renameObject", "replication", "requestPayment", "restore",
	"retention", "select", "session", "tagging", "torrent", "uploadId", "uploads",
	"versioning", "versions", "website",
)

func setOf(names ...string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}
