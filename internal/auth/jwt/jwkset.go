package jwt

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/MicahParks/jwkset"

	"rookery/internal/auth/authn"
)

// parseSet reads a JSON Web Key Set (RFC 7517 §5). It returns the keys that an issuer with the
// named algorithms may sign with. Keys of other types or for other uses are ignored, and so are
// weak and malformed keys. A set that contains a secret or private key, or two keys with the
// same id for one algorithm, is refused as a whole.
func parseSet(text []byte, names []string) ([]*key, error) {
	object, err := authn.ParseObject(text)
	if err != nil {
		return nil, fmt.Errorf("the set is %w", err)
	}
	if _, ok := object["keys"].([]any); !ok {
		return nil, errors.New("the set has no keys")
	}
	var set struct{ Keys []json.RawMessage }
	if err := json.Unmarshal(text, &set); err != nil {
		return nil, errors.New("the set has malformed keys")
	}
	if len(set.Keys) > maxSetKeys {
		return nil, fmt.Errorf("the set has more than %d keys", maxSetKeys)
	}
	var keys []*key
	for _, one := range set.Keys {
		var published jwkset.JWKMarshal
		malformed := json.Unmarshal(one, &published) // it still sets the fields that have the right type
		if published.KTY == jwkset.KtyOct || published.K != "" || published.D != "" {
			return nil, errors.New("the set publishes a secret or a private key")
		}
		k := publishedKey(published, names)
		if k == nil || malformed != nil {
			continue
		}
		if slices.ContainsFunc(keys, k.ambiguous) {
			return nil, fmt.Errorf("the set has two keys with the id %q for one algorithm", k.id)
		}
		keys = append(keys, k)
	}
	return keys, nil
}

// publishedKey returns nil for a key that cannot be used. It neither reads nor fetches
// certificates.
func publishedKey(m jwkset.JWKMarshal, names []string) *key {
	verifies := len(m.KEYOPS) == 0 || slices.Contains(m.KEYOPS, jwkset.KeyOpVerify)
	if m.USE != "" && m.USE != jwkset.UseSig || !verifies {
		return nil
	}
	m.X5U, m.X5C, m.X5T, m.X5TS256 = "", nil, "", ""
	jwk, err := jwkset.NewJWKFromMarshal(m, jwkset.JWKReadOptions{})
	if err != nil {
		return nil
	}
	k, err := newKey(Key{ID: m.KID, Algorithm: string(m.ALG), Value: jwk.Key()}, names)
	if err != nil {
		return nil
	}
	return k
}
