package jwt

import (
	"hash/maphash"
	"strings"
	"sync"

	"rookery/internal/auth/authn"
)

// The memory limits for cached tokens.
const (
	tokenCacheBytes = 8 << 20
	shards          = 16
	valueBytes      = 768 // of an entry with its results, without its token and claims
)

// TokenCache is the memory for tokens that were verified recently. It evicts those that
// were not used lately. Several Verifiers may share one, and none gets the results of another. Safe for
// concurrent use.
type TokenCache struct{ shards [shards]shard }

// tokenCache is the part of a TokenCache that belongs to one Verifier. Tokens are found by a hash with
// the Verifier's own random seed. Then the Verifier and the whole token are compared.
type tokenCache struct {
	*TokenCache
	seed maphash.Seed
}

// shard evicts by second chance, so a hit changes no list. It is on the path of every read with a token, and is bounded
// by bytes, since tokens differ widely in size. cache.Loading counts only entries, and cache.LRU writes to a list at
// each hit.
type shard struct {
	mu     sync.Mutex
	tokens map[uint64]*cachedToken // by hash
	queue  []uint64                // of the hashes, the oldest first
	bytes  int
}

type cachedToken struct {
	of       *tokenCache
	token    string
	issuer   *issuer
	verified *verified
	bytes    int
	used     bool // since it was last at the front of the queue
}

// NewTokenCache returns an empty cache.
func NewTokenCache() *TokenCache {
	r := new(TokenCache)
	for i := range r.shards {
		r.shards[i].tokens = make(map[uint64]*cachedToken)
	}
	return r
}

// part returns an empty part of the cache for another Verifier.
func (r *TokenCache) part() *tokenCache { return &tokenCache{r, maphash.MakeSeed()} }

func (r *tokenCache) find(token string) (*shard, uint64) {
	hash := maphash.String(r.seed, token)
	return &r.shards[hash%shards], hash
}

// get returns the issuer and the result for a token; nil if it is not cached.
func (r *tokenCache) get(token string) (*issuer, *verified) {
	s, hash := r.find(token)
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.tokens[hash]
	if m == nil {
		return nil, nil
	}
	if m.of != r || m.token != token {
		return nil, nil
	}
	m.used = true
	return m.issuer, m.verified
}

func (r *tokenCache) put(token string, i *issuer, v *verified) {
	// Without Clone, the token would keep the whole request header in memory.
	m := &cachedToken{of: r, token: strings.Clone(token), issuer: i, verified: v}
	m.bytes = valueBytes + authn.MemoryOf(token) + authn.MemoryOf(v.identity.Claims)
	if m.bytes > tokenCacheBytes/shards { // no eviction could make room for it
		return
	}
	s, hash := r.find(token)
	s.mu.Lock()
	defer s.mu.Unlock()
	if former := s.tokens[hash]; former != nil {
		s.bytes -= former.bytes
	} else {
		s.queue = append(s.queue, hash)
	}
	s.tokens[hash] = m
	for s.bytes += m.bytes; s.bytes > tokenCacheBytes/shards; {
		s.evictOldest(m)
	}
}

// evictOldest removes the oldest token, or moves it to the end of the queue if it was used or is the new one. The
// caller holds mu.
func (s *shard) evictOldest(added *cachedToken) {
	hash := s.queue[0]
	s.queue = s.queue[1:]
	m := s.tokens[hash]
	if m.used || m == added {
		m.used, s.queue = false, append(s.queue, hash)
		return
	}
	delete(s.tokens, hash)
	s.bytes -= m.bytes
}
