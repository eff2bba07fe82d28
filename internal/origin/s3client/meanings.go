package s3client

import (
	"regexp"

	"rookery/internal/object"
)

// meaning is a row of the table of errors. It says what a store's error shows about the node's settings. The table only
// covers requests that the node makes in its own name, and never those that a client has signed.
type meaning struct {
	code    string
	status  int            // 0 matches any status
	message *regexp.Regexp // nil matches any message
	scope   scope
	cause   Cause
	// refusesNode says that the error concerns the node and not the object. Such an error becomes a 502, which evicts
	// nothing and allows stale copies. Every other error reaches the client as it is, so a denial stays a denial.
	refusesNode bool
	// cure is the advice, in which "s3." stands for the replica's section. It is "" for the credentials and the clock,
	// whose advice depends on the node.
	cure string
}

// scope is the kind of origin at which a row applies.
type scope int

const (
	anyOrigin scope = iota // also a web server or the Hub, which may pass on the errors of a store behind it
	anyS3
	signedS3 // an S3 that gets the node's signature
)

// beginning returns a pattern for the beginning of a message. The rest of a message may quote an object's key, which a
// client chooses.
func beginning(pattern string) *regexp.Regexp { return regexp.MustCompile("^(?:" + pattern + ")") }

const (
	malformedHeader = "AuthorizationHeaderMalformed"

	bucketCure    = "correct s3.bucket, or create the bucket"
	accountCure   = "check s3.bucket, and whether the account that owns the bucket is disabled or suspended"
	pathStyleCure = "set s3.path_style to false"
)

// garageScope matches the message with which Garage refuses a signature for another region. Version 0.8.0 says
// "expected scope".
var garageScope = beginning(`Authorization header malformed, (un)?expected scope: `)

// meanings is the table of errors. The first row that matches applies. Rows without a comment are from AWS's API
// reference, "Error responses".
var meanings = []meaning{
	{ // R2
		code: "InvalidRegionName", status: 400, scope: signedS3,
		cause: WrongRegion, refusesNode: true, cure: "set s3.region to auto",
	},
	{ // Oracle, which looks for the access key in the signature's region
		code: "SignatureDoesNotMatch", status: 403, scope: signedS3,
		message: beginning(`The secret key required to complete authentication could not be found\. The region must`),
		cause:   WrongRegion, refusesNode: true, cure: "set s3.region to the bucket's region, or correct the keys",
	},
	{ // Garage
		code: malformedHeader, message: garageScope,
		cause: WrongRegion, refusesNode: true, cure: "set s3.region to the s3_region of Garage's configuration",
	},
	{code: malformedHeader, cause: WrongCredentials, refusesNode: true}, // or the region: see advisor.ofTable
	{code: "ExpiredToken", cause: WrongCredentials, refusesNode: true},
	{code: "InvalidAccessKeyId", cause: WrongCredentials, refusesNode: true},
	{code: "InvalidSecurity", cause: WrongCredentials, refusesNode: true},
	{code: "InvalidSessionException", scope: signedS3, cause: WrongCredentials, refusesNode: true},
	{code: "InvalidSignature", scope: signedS3, cause: WrongCredentials, refusesNode: true},
	{code: "InvalidToken", cause: WrongCredentials, refusesNode: true},
	{code: "NotSignedUp", cause: WrongCredentials, refusesNode: true},
	{code: "SignatureDoesNotMatch", cause: WrongCredentials, refusesNode: true},
	{code: "TokenRefreshRequired", cause: WrongCredentials, refusesNode: true},
	{code: "UnsupportedSignature", scope: signedS3, cause: WrongCredentials, refusesNode: true},
	{code: "InvalidTokenId", scope: signedS3, cause: WrongCredentials, refusesNode: true}, // MinIO
	{code: "XAdminUserNotFound", cause: WrongCredentials, refusesNode: true},              // versitygw
	{ // R2. A gateway may use the same code for one object
		code: "Unauthorized", status: 401, scope: signedS3, cause: WrongCredentials, refusesNode: true,
		message: beginning(`Unauthorized$`),
	},
	{ // Garage
		code: "AccessDenied", status: 403, scope: signedS3, cause: WrongCredentials, refusesNode: true,
		message: beginning(`Forbidden: (Invalid signature|No such key|Access key \S+ has expired)`),
	},
	{code: "RequestExpired", cause: WrongClock, refusesNode: true},
	{code: "RequestTimeTooSkewed", cause: WrongClock, refusesNode: true},
	{ // B2
		code: "AccessDenied", status: 403, scope: anyS3,
		message: beginning(`Cannot download file, download bandwidth or transaction \(Class B\) cap exceeded`),
		cause:   SpentCap, refusesNode: true, cure: "raise the account's download cap at B2, or wait for its reset",
	},

	{code: "AccessDenied", message: beginning(`Forbidden: Garage does not support anonymous`), cause: WrongCredentials},
	{code: "NoSuchBucket", cause: WrongBucket, cure: bucketCure},
	{code: "InvalidBucketName", cause: WrongBucket, cure: bucketCure},
	{code: "AllAccessDisabled", cause: WrongBucket, cure: accountCure}, // may concern one bucket of an account
	{code: "AccountProblem", cause: BlockedAccount, cure: accountCure},
	{code: "UserSuspended", scope: anyS3, cause: BlockedAccount, cure: accountCure},               // Ceph
	{code: "SecondLevelDomainForbidden", scope: anyS3, cause: WrongEndpoint, cure: pathStyleCure}, // Alibaba
	{code: "PathStyleDomainForbidden", scope: anyS3, cause: WrongEndpoint, cure: pathStyleCure},   // Tencent
}

// meaningOf returns the row for an error response, or nil if the table has none.
func (a advisor) meaningOf(e *object.OriginError) *meaning {
	origin := signedS3
	switch {
	case a.o.WebServer, a.o.Dialect != nil:
		origin = anyOrigin
	case a.o.Anonymous:
		origin = anyS3
	}
	for i := range meanings {
		m := &meanings[i]
		if m.code != e.Code || m.scope > origin || m.status != 0 && m.status != e.Status {
			continue
		}
		if m.message == nil || m.message.MatchString(e.Message) {
			return m
		}
	}
	return nil
}

// refusesNode reports whether an error response concerns the node itself, as opposed to the node lacking a permission.
func (a advisor) refusesNode(e *object.OriginError) bool {
	m := a.meaningOf(e)
	return m != nil && m.refusesNode
}
