package jwt

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"rookery/internal/auth/authn"
)

// MaxTokenBytes is the longest accepted token. Most servers accept headers of up to 8 KiB.
const MaxTokenBytes = 16 << 10

// jws is a parsed token in compact serialization (RFC 7515 §7.1). Nothing of it is verified
// yet.
type jws struct {
	algorithm, kid string
	signed         string // the signed part of the token
	payload        []byte
	signature      []byte
}

// base64url decodes strictly: it accepts only one encoding of the same bytes.
var base64url = base64.RawURLEncoding.Strict()

// parseJWS parses a token. Of the header it uses only alg and kid. It ignores keys and URLs of
// keys in the token (jwk, jku, x5c, x5u). It refuses a header with crit (RFC 7515 §4.1.11),
// since no extension is supported.
func parseJWS(token string) (*jws, error) {
	if len(token) > MaxTokenBytes {
		return nil, fmt.Errorf("it has more than %d bytes", MaxTokenBytes)
	}
	if strings.ContainsAny(token, "\r\n") { // encoding/base64 would ignore them
		return nil, errors.New("it has line breaks")
	}
	head, rest, ok := strings.Cut(token, ".")
	body, signature, ok2 := strings.Cut(rest, ".")
	if !ok || !ok2 || strings.Contains(signature, ".") {
		return nil, errors.New("it does not have three parts")
	}
	t := &jws{signed: token[:len(head)+1+len(body)]}
	text, err := base64url.DecodeString(head)
	if err != nil {
		return nil, errors.New("its header is not base64url")
	}
	if t.payload, err = base64url.DecodeString(body); err != nil {
		return nil, errors.New("its payload is not base64url")
	}
	if t.signature, err = base64url.DecodeString(signature); err != nil {
		return nil, errors.New("its signature is not base64url")
	}
	header, err := authn.ParseObject(text)
	if err != nil {
		return nil, fmt.Errorf("its header: %w", err)
	}
	return t, t.readHeader(header)
}

func (t *jws) readHeader(header map[string]any) error {
	var ok bool
	if t.algorithm, ok = header["alg"].(string); !ok {
		return errors.New("its header has no alg")
	}
	if kid, there := header["kid"]; there {
		if t.kid, ok = kid.(string); !ok || t.kid == "" {
			return errors.New("its kid is not a non-empty string")
		}
	}
	for _, name := range []string{"crit", "b64"} {
		if _, there := header[name]; there {
			return fmt.Errorf("its header has %s", name)
		}
	}
	return nil
}
