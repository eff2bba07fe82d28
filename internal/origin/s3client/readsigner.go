package s3client

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// readSigner signs the reads of sendPlain with Signature Version 4. The SDK's signer gives the same result, but is
// slower because it first converts each request into canonical form. Safe for concurrent use.
type readSigner struct {
	last atomic.Pointer[signingKey]
}

// signingScope holds the inputs from which a signing key is derived.
type signingScope struct{ secret, date, region, service string }

type signingKey struct {
	of   signingScope
	text string    // the credential scope, as it appears in the Authorization header
	macs sync.Pool // HMACs (hash.Hash) that are initialized with the key
}

// signedField is a header field with its name in lower case, and without blanks in its value.
type signedField struct{ name, value string }

// appendSigned signs a read. It appends the signed header fields and the Authorization field to head, which holds the
// request as encoded so far.
func (s *readSigner) appendSigned(
	head []byte, r *plainRead, keys *aws.Credentials, scope signingScope, now time.Time,
) []byte {
	stamp := now.UTC().Format("20060102T150405Z")
	fields := append(r.fields, signedField{"x-amz-date", stamp}) //nolint:gocritic // r has room, and is not used again
	if keys.SessionToken != "" {
		fields = append(fields, signedField{"x-amz-security-token", keys.SessionToken})
	}
	slices.SortFunc(fields, func(a, b signedField) int { return strings.Compare(a.name, b.name) })
	head = appendFields(head, fields)

	text, names := make([]byte, 0, 1024), make([]byte, 0, 160)
	text = appendAll(append(appendAll(text, r.method, "\n"), r.path...), "\n\n") // the query string is empty
	for _, f := range fields {
		text, names = appendAll(text, f.name, ":", f.value, "\n"), appendAll(names, ";", f.name)
	}
	sum := sha256.Sum256(appendAll(append(append(text, '\n'), names[1:]...), "\n", r.payloadHash))

	scope.secret, scope.date = keys.SecretAccessKey, stamp[:8]
	key := s.keyFor(scope)
	head = appendAll(head, "Authorization: AWS4-HMAC-SHA256 Credential=", keys.AccessKeyID, "/", key.text)
	head = appendAll(append(appendAll(head, ", SignedHeaders="), names[1:]...), ", Signature=")
	// Use the spare capacity of head as scratch space. A local buffer would escape to the heap through the hash's
	// methods.
	toSign := hex.AppendEncode(appendAll(head[len(head):], "AWS4-HMAC-SHA256\n", stamp, "\n", key.text, "\n"), sum[:])
	mac := key.macs.Get().(hash.Hash)
	defer key.macs.Put(mac)
	mac.Reset()
	mac.Write(toSign)
	signature := [sha256.Size]byte(mac.Sum(toSign[:0]))
	return append(hex.AppendEncode(head, signature[:]), "\r\n"...)
}

func (s *readSigner) keyFor(scope signingScope) *signingKey {
	if last := s.last.Load(); last != nil && last.of == scope {
		return last
	}
	parts, key := []string{scope.date, scope.region, scope.service, "aws4_request"}, []byte("AWS4"+scope.secret)
	for _, part := range parts {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	k := &signingKey{of: scope, text: strings.Join(parts, "/")}
	k.macs.New = func() any { return hmac.New(sha256.New, key) }
	s.last.Store(k)
	return k
}

func appendAll(dst []byte, texts ...string) []byte {
	for _, text := range texts {
		dst = append(dst, text...)
	}
	return dst
}
