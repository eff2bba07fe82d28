//go:build linux

package speed

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"rookery/internal/testkit/sigtest"
)

// The key of the bucket "signed".
const accessKey, secretKey = "AKBENCH", "a-secret-of-thirty-two-bytes-or-more"

const (
	// emptyPayload is the SHA-256 of an empty body.
	emptyPayload = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	amzDate      = "20060102T150405Z"
	boto3Agent   = "Boto3/1.43.65 md/Botocore#1.43.75 ua/2.1 os/linux#6.1.0-28-amd64 md/arch#x86_64 " +
		"lang/python#3.12.15 md/pyimpl#CPython m/N,e,Z,D,b cfg/retry-mode#legacy Botocore/1.43.75"
)

// invocations makes every request differ, as the SDKs' ids do.
var invocations atomic.Uint64

// newSigned returns a request with only the header fields that AWS's SDK for Go signs.
func newSigned(path string, _ *rand.Rand) *target {
	return newSignedBy(&sigtest.Signer{AccessKey: accessKey, Secret: secretKey}, path)
}

// newSignedBy works like newSigned, but uses other credentials, which may be those of a session.
func newSignedBy(keys *sigtest.Signer, path string) *target {
	names := "amz-sdk-invocation-id;amz-sdk-request;host;x-amz-content-sha256;x-amz-date"
	var signedToken, sentToken string
	if keys.Token != "" {
		names += ";x-amz-security-token"
		signedToken, sentToken = "x-amz-security-token:"+keys.Token+"\n", "X-Amz-Security-Token: "+keys.Token+"\r\n"
	}
	now, id := time.Now().UTC().Format(amzDate), fmt.Sprintf("%036d", invocations.Add(1))
	signed := fmt.Sprintf("amz-sdk-invocation-id:%s\namz-sdk-request:attempt=1\nhost:bench\n"+
		"x-amz-content-sha256:%s\nx-amz-date:%s\n%s", id, emptyPayload, now, signedToken)
	return withFields(path, fmt.Sprintf("Amz-Sdk-Invocation-Id: %s\r\nAmz-Sdk-Request: attempt=1\r\n"+
		"X-Amz-Content-Sha256: %s\r\nX-Amz-Date: %s\r\n%sAuthorization: %s\r\n",
		id, emptyPayload, now, sentToken, authorization(keys, path, now, signed, names)))
}

// newFromBoto3 returns a request with all header fields of boto3's GetObject, in their order and spelling.
func newFromBoto3(path string, _ *rand.Rand) *target { return withFields(path, boto3Fields(path, "")) }

// newRangeFromBoto3 works like newRange, but with the header fields of boto3.
func newRangeFromBoto3(path string, random *rand.Rand) *target {
	t := newRange(path, random)
	t.request = requestFor(path, boto3Fields(path, fmt.Sprintf("bytes=%d-%d", t.from, t.from+t.length-1)))
	return t
}

// boto3Fields returns the header lines of boto3's GetObject. byteRange is the value of Range, or empty.
func boto3Fields(path, byteRange string) string {
	names := "host;x-amz-checksum-mode;x-amz-content-sha256;x-amz-date"
	var signedRange, sentRange string
	if byteRange != "" {
		names = "host;range;x-amz-checksum-mode;x-amz-content-sha256;x-amz-date"
		signedRange, sentRange = "range:"+byteRange+"\n", "Range: "+byteRange+"\r\n"
	}
	keys, now := &sigtest.Signer{AccessKey: accessKey, Secret: secretKey}, time.Now().UTC().Format(amzDate)
	signed := fmt.Sprintf("host:bench\n%sx-amz-checksum-mode:ENABLED\nx-amz-content-sha256:%s\nx-amz-date:%s\n",
		signedRange, emptyPayload, now)
	return fmt.Sprintf("Accept-Encoding: identity\r\n%sx-amz-checksum-mode: ENABLED\r\n"+
		"User-Agent: %s\r\nX-Amz-Date: %s\r\nX-Amz-Content-SHA256: %s\r\nAuthorization: %s\r\n"+
		"amz-sdk-invocation-id: %036d\r\namz-sdk-request: attempt=1\r\n",
		sentRange, boto3Agent, now, emptyPayload, authorization(keys, path, now, signed, names), invocations.Add(1))
}

// authorization returns the Authorization field of a GET without a query. fields has the canonical lines of the signed
// header fields, and names lists their names.
func authorization(keys *sigtest.Signer, path, now, fields, names string) string {
	scope := now[:8] + "/us-east-1/s3/aws4_request"
	canonical := sha256.Sum256(fmt.Appendf(nil, "GET\n%s\n\n%s\n%s\n%s", path, fields, names, emptyPayload))
	signature := []byte("AWS4" + keys.Secret)
	toSign := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", now, scope, canonical)
	for _, text := range []string{now[:8], "us-east-1", "s3", "aws4_request", toSign} {
		mac := hmac.New(sha256.New, signature)
		mac.Write([]byte(text))
		signature = mac.Sum(nil)
	}
	return fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x",
		keys.AccessKey, scope, names, signature)
}
