package sigv4

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"strings"
	"sync"

	"rookery/internal/auth/authn"
	"rookery/internal/lib/cache"
	"rookery/internal/s3api"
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
	scope scopeOfKey
	key   [sha256.Size]byte
	mac   macKey
}

// newSigningKey derives the key for a request's scope. It copies the scope, so that it does not keep the request's
// head.
func newSigningKey(secret string, q *signedRequest) *signingKey {
	k := &signingKey{scope: scopeOfKey{strings.Clone(q.accessKey), strings.Clone(q.date), strings.Clone(q.region)}}
	k.key = hmacSHA256([]byte("AWS4"+secret), q.date)
	for _, part := range [...]string{q.region, q.service, terminator} {
		k.key = hmacSHA256(k.key[:], part)
	}
	k.mac = newMACKey(k.key)
	return k
}

// verify reports whether the request has this key's signature. The error says that a signed header is missing. It tries
// both ways to sign a tab in metadata: unchanged like the SDK for Go, and as a space like boto3.
func (k *signingKey) verify(r *authn.Request, q *signedRequest) (matches bool, err error) {
	if matches, err = k.verifyAnyOrder(r, q); matches || err != nil || !q.signsTab(r.Header) {
		return matches, err
	}
	other := *q
	other.tabsAsSpaces = true
	return k.verifyAnyOrder(r, &other)
}

// verifyAnyOrder also tries the order in which MinIO's clients sign a repeated parameter.
func (k *signingKey) verifyAnyOrder(r *authn.Request, q *signedRequest) (matches bool, err error) {
	if matches, err = k.verifyAnyPath(r, q); matches || err != nil {
		return matches, err
	}
	other := *q
	if other.query = queryOfMinIO(r.Target); other.query == q.query {
		return false, nil
	}
	return k.verifyAnyPath(r, &other)
}

// verifyAnyPath tries both ways to sign a path. S3 decodes and encodes it again, and some clients sign it as they send
// it. Both mean the same object.
func (k *signingKey) verifyAnyPath(r *authn.Request, q *signedRequest) (matches bool, err error) {
	for _, asSent := range [...]bool{false, true} {
		want, err := k.sign(r, q, asSent)
		if err != nil || subtle.ConstantTimeCompare(want[:], []byte(q.given)) == 1 {
			return err == nil, err
		}
	}
	return false, nil
}

// sign returns the signature of a request in hexadecimal.
func (k *signingKey) sign(r *authn.Request, q *signedRequest, pathAsSent bool) (
	signature [2 * sha256.Size]byte, err error,
) {
	h := hashers.Get().(*hasher)
	defer hashers.Put(h)
	text := appendLines(h.text[:0], r.Method)
	if pathAsSent {
		text = append(text, q.rawPath...)
	} else {
		text = s3api.AppendPath(text, q.path)
	}
	if h.text, err = q.appendRequest(text, r.Header); err != nil {
		return signature, err
	}
	request := h.sum(h.text)
	text = q.appendScope(appendLines(h.text[:0], algorithmSigV4, q.timestamp))
	h.text = hex.AppendEncode(append(text, '\n'), request)
	hex.Encode(signature[:], h.mac(&k.mac, h.text))
	return signature, nil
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
