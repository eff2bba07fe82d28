package sigv4

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"hash"
	"strings"
	"sync"

	"rookery/internal/auth/authn"
	"rookery/internal/lib/cache"
)

const (
	serviceS3  = "s3"
	serviceSTS = "sts"
	terminator = "aws4_request"
	// maxDerived is the largest number of cached signing keys. There is one for each access key, day and region.
	maxDerived = 1024
)

type scopeOfKey struct{ accessKey, date, region string }

// signingKey is a secret's key for a day and a region. Safe for concurrent use.
type signingKey struct {
	scope   scopeOfKey
	key     [sha256.Size]byte
	signers sync.Pool // of *signer
}

// signer computes signatures with one key. Its HMAC keeps the state after the key, which saves two of SHA-256's blocks
// for each signature.
type signer struct {
	mac  hash.Hash
	text []byte
}

// newSigningKey derives the key for a request's scope. It copies the scope, so that it does not keep the request's
// head.
func newSigningKey(secret string, q *signedRequest) *signingKey {
	k := &signingKey{scope: scopeOfKey{strings.Clone(q.accessKey), strings.Clone(q.date), strings.Clone(q.region)}}
	k.key = hmacSHA256([]byte("AWS4"+secret), q.date)
	for _, part := range [...]string{q.region, q.service, terminator} {
		k.key = hmacSHA256(k.key[:], part)
	}
	k.signers.New = func() any { return &signer{mac: hmac.New(sha256.New, k.key[:])} }
	return k
}

// verify reports whether the request has this key's signature. The error says that a signed header is missing.
func (k *signingKey) verify(r *authn.Request, q *signedRequest) (matches bool, err error) {
	if len(q.tokens) > 0 {
		return k.verifyShared(r, q)
	}
	s := k.signers.Get().(*signer)
	defer k.signers.Put(s)
	return s.verifyAnyForm(r, q)
}

// verifyAnyForm tries both ways to sign a tab in metadata: unchanged like the SDK for Go, and as a space like boto3.
func (s *signer) verifyAnyForm(r *authn.Request, q *signedRequest) (matches bool, err error) {
	if matches, err = s.verifyAnyOrder(r, q); matches || err != nil || !q.signsTab(r.Header) {
		return matches, err
	}
	other := *q
	other.tabsAsSpaces = true
	return s.verifyAnyOrder(r, &other)
}

// verifyAnyOrder also tries the order in which MinIO's clients sign a repeated parameter.
func (s *signer) verifyAnyOrder(r *authn.Request, q *signedRequest) (matches bool, err error) {
	if matches, err = s.verify(r, q); matches || err != nil {
		return matches, err
	}
	other := *q
	if other.query = queryOfMinIO(r.Target); other.query == q.query {
		return false, nil
	}
	return s.verify(r, &other)
}

func (s *signer) verify(r *authn.Request, q *signedRequest) (matches bool, err error) {
	// S3 signs the path after decoding and encoding it again; some clients sign it as they send it. Both mean the same
	// object.
	for _, asSent := range [...]bool{false, true} {
		want, err := s.sign(r, q, asSent)
		if err != nil || subtle.ConstantTimeCompare(want[:], []byte(q.given)) == 1 {
			return err == nil, err
		}
	}
	return false, nil
}

// sign returns the signature of a request in hexadecimal.
func (s *signer) sign(r *authn.Request, q *signedRequest, pathAsSent bool) (
	signature [2 * sha256.Size]byte, err error,
) {
	request, err := hashRequest(r, q, pathAsSent)
	if err != nil {
		return signature, err
	}
	s.text = q.appendScope(appendLines(s.text[:0], algorithmSigV4, q.timestamp))
	s.text = hex.AppendEncode(append(s.text, '\n'), request[:])
	s.mac.Reset()
	s.mac.Write(s.text)
	hex.Encode(signature[:], s.mac.Sum(s.text[:0]))
	return signature, nil
}

// requestTexts has the buffers for canonical requests. All keys share them, so that they stay in the processor's cache
// when many keys are in use.
var requestTexts = sync.Pool{New: func() any { return new([]byte) }}

// hashRequest returns the hash of the canonical request.
func hashRequest(r *authn.Request, q *signedRequest, pathAsSent bool) (sum [sha256.Size]byte, err error) {
	buffer := requestTexts.Get().(*[]byte)
	defer requestTexts.Put(buffer)
	text := appendLines((*buffer)[:0], r.Method)
	if pathAsSent {
		text = append(text, q.rawPath...)
	} else {
		text = appendPath(text, q.path)
	}
	if *buffer, err = q.appendRequest(text, r.Header); err != nil {
		return sum, err
	}
	return sha256.Sum256(*buffer), nil
}

func (q *signedRequest) appendScope(b []byte) []byte {
	for _, part := range [...]string{q.date, q.region, q.service} {
		b = append(append(b, part...), '/')
	}
	return append(b, terminator...)
}

func hmacSHA256(key []byte, text string) (sum [sha256.Size]byte) {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(text))
	return [sha256.Size]byte(mac.Sum(sum[:0]))
}

// signingKeys caches the keys that have verified a signature, so strangers cannot displace them. The zero value is
// empty. Safe for concurrent use.
type signingKeys struct {
	mu  sync.Mutex
	all cache.LRU[scopeOfKey, *signingKey]
}

// of returns the signing key for a request: from the cache, or a new one.
func (c *signingKeys) of(key *storedKey, q *signedRequest) *signingKey {
	if last := key.last.Load(); last != nil && last.scope.date == q.date && last.scope.region == q.region {
		return last
	}
	c.mu.Lock()
	cached, ok := c.all.Get(scopeOfKey{q.accessKey, q.date, q.region})
	c.mu.Unlock()
	if ok {
		return cached
	}
	return newSigningKey(key.secret, q)
}

// keep caches a key that has verified a signature.
func (c *signingKeys) keep(key *storedKey, signing *signingKey) {
	if key.last.Load() == signing {
		return
	}
	key.last.Store(signing)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.all.Max = maxDerived
	c.all.Add(signing.scope, signing)
}
