package s3client

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// readSigner signs reads with Signature Version 4. The SDK's signer gives the same result, but is slower because it
// needs an http.Request. Safe for concurrent use.
type readSigner struct {
	last atomic.Pointer[signingKey]
}

// signingScope holds the inputs from which a signing key is derived.
type signingScope struct{ secret, date, region, service string }

// signingKey signs the requests of one second.
type signingKey struct {
	of              signingScope
	second          int64      // in Unix time
	timestamp       string     // the same second, as it appears in X-Amz-Date
	credentialScope string     // as it appears in the Authorization header
	macs            *sync.Pool // HMACs (hash.Hash) that are initialized with the key
}

// signedParts holds the parts of a read, other than header fields, that its signature covers.
type signedParts struct {
	method, payloadHash string
	target              []byte // the path and the query, in canonical form
}

// signedField is a header field with its name in lower case.
type signedField struct{ name, value string }

// keyFor returns the key for a request at a given time. It sets scope.date itself.
func (s *readSigner) keyFor(scope signingScope, now time.Time) *signingKey {
	last := s.last.Load()
	if last != nil && last.second == now.Unix() {
		if scope.date = last.of.date; scope == last.of {
			return last
		}
	}
	k := &signingKey{of: scope, second: now.Unix(), timestamp: now.UTC().Format("20060102T150405Z")}
	if k.of.date = k.timestamp[:8]; last != nil && last.of == k.of {
		k.credentialScope, k.macs = last.credentialScope, last.macs
	} else {
		k.derive()
	}
	s.last.Store(k)
	return k
}

// derive sets k.credentialScope and k.macs for the key's scope.
func (k *signingKey) derive() {
	parts, key := []string{k.of.date, k.of.region, k.of.service, "aws4_request"}, []byte("AWS4"+k.of.secret)
	for _, part := range parts {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	k.credentialScope = strings.Join(parts, "/")
	k.macs = &sync.Pool{New: func() any { return hmac.New(sha256.New, key) }}
}

// appendSigned signs a read. It appends the signed header fields and the Authorization field to head, which holds the
// request as encoded so far. It changes the slice fields.
func (k *signingKey) appendSigned(head []byte, r signedParts, fields []signedField, keys *Credentials) []byte {
	fields = append(fields, signedField{"x-amz-date", k.timestamp})
	if keys.SessionToken != "" {
		fields = append(fields, signedField{"x-amz-security-token", keys.SessionToken})
	}
	slices.SortFunc(fields, func(a, b signedField) int { return strings.Compare(a.name, b.name) })
	head = appendFields(head, fields)

	// The texts that are hashed are built at the end of head, and then cut off again, so that they need no buffer.
	end := len(head)
	head = r.appendCanonical(head, fields)
	sum := sha256.Sum256(head[end:])
	head = appendAll(head[:end], "AWS4-HMAC-SHA256\n", k.timestamp, "\n", k.credentialScope, "\n")
	head = hex.AppendEncode(head, sum[:])
	mac := k.macs.Get().(hash.Hash)
	defer k.macs.Put(mac)
	mac.Reset()
	mac.Write(head[end:])
	signature := [sha256.Size]byte(mac.Sum(head[end:end]))

	head = appendAll(head[:end], "Authorization: AWS4-HMAC-SHA256 Credential=", keys.AccessKey, "/", k.credentialScope)
	head = append(appendNames(append(head, ", SignedHeaders="...), fields), ", Signature="...)
	return append(hex.AppendEncode(head, signature[:]), "\r\n"...)
}

// appendCanonical appends the canonical request of Signature Version 4. fields must be sorted by name.
func (r *signedParts) appendCanonical(text []byte, fields []signedField) []byte {
	path, query, _ := bytes.Cut(r.target, []byte("?"))
	text = append(append(appendAll(text, r.method, "\n"), path...), '\n')
	text = append(append(text, query...), '\n')
	for _, f := range fields {
		text = appendAll(text, f.name, ":", canonicalValue(f.value), "\n")
	}
	return appendAll(appendNames(append(text, '\n'), fields), "\n", r.payloadHash)
}

// appendNames appends the names of one or more fields, separated by semicolons.
func appendNames(text []byte, fields []signedField) []byte {
	for _, f := range fields {
		text = append(append(text, f.name...), ';')
	}
	return text[:len(text)-1]
}

// canonicalValue returns a header value as it is signed: trimmed, and with each run of spaces reduced to one space.
func canonicalValue(value string) string {
	for strings.Contains(value, "  ") {
		value = strings.ReplaceAll(value, "  ", " ")
	}
	return strings.TrimSpace(value)
}

func appendAll(dst []byte, texts ...string) []byte {
	for _, text := range texts {
		dst = append(dst, text...)
	}
	return dst
}
