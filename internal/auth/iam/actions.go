package iam

import (
	"math/bits"
	"path"
	"strings"
)

// actions is a set of S3's actions.
type actions uint32

// The actions that the operations of a node need. Policies may name others, which allow nothing.
const (
	getObject actions = 1 << iota
	getObjectVersion
	getAttributes
	getVersionAttributes
	getTagging
	getVersionTagging
	getACL
	getVersionACL
	getRetention
	getLegalHold
	putObject
	putTagging
	putVersionTagging
	putACL
	putVersionACL
	putRetention
	putLegalHold
	bypassRetention
	deleteObject
	deleteVersion
	deleteTagging
	deleteVersionTagging
	restoreObject
	abortUpload
	listParts
	listBucket
	listVersions
	listUploads
	getLocation
	getVersioning
	listAllBuckets

	// ofBuckets apply to the bucket's ARN, and all others to an object's.
	ofBuckets = listBucket | listVersions | listUploads | getLocation | getVersioning
	// withKeys are the actions for which AWS documents the condition keys s3:prefix and s3:delimiter.
	withKeys = listBucket | listVersions
	// lists are the actions that a Deny with a condition can cover.
	lists = withKeys | listUploads
)

var actionNames = map[actions]string{
	getObject: "GetObject", getObjectVersion: "GetObjectVersion",
	getAttributes: "GetObjectAttributes", getVersionAttributes: "GetObjectVersionAttributes",
	getTagging: "GetObjectTagging", getVersionTagging: "GetObjectVersionTagging",
	getACL: "GetObjectAcl", getVersionACL: "GetObjectVersionAcl",
	getRetention: "GetObjectRetention", getLegalHold: "GetObjectLegalHold",
	putObject: "PutObject", putTagging: "PutObjectTagging", putVersionTagging: "PutObjectVersionTagging",
	putACL: "PutObjectAcl", putVersionACL: "PutObjectVersionAcl",
	putRetention: "PutObjectRetention", putLegalHold: "PutObjectLegalHold",
	bypassRetention: "BypassGovernanceRetention", restoreObject: "RestoreObject",
	deleteObject: "DeleteObject", deleteVersion: "DeleteObjectVersion",
	deleteTagging: "DeleteObjectTagging", deleteVersionTagging: "DeleteObjectVersionTagging",
	abortUpload: "AbortMultipartUpload", listParts: "ListMultipartUploadParts",
	listBucket: "ListBucket", listVersions: "ListBucketVersions", listUploads: "ListBucketMultipartUploads",
	getLocation: "GetBucketLocation", getVersioning: "GetBucketVersioning", listAllBuckets: "ListAllMyBuckets",
}

// actionsLike returns the actions whose names match a pattern of letters, digits and wildcards, in any case.
func actionsLike(pattern string) (all actions) {
	pattern = strings.ToLower(pattern)
	for action, name := range actionNames {
		if isMatch, _ := path.Match(pattern, strings.ToLower(name)); isMatch { // such a pattern is well-formed
			all |= action
		}
	}
	return all
}

// first returns the name of one action in a set that is not empty.
func (a actions) first() string { return "s3:" + actionNames[1<<bits.TrailingZeros32(uint32(a))] }
