package session

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"errors"
	"io"
	"sync"

	"rookery/internal/auth/authn"
	"rookery/internal/auth/jwt"
)

// maxClaimBytes limits a session's claims as JSON, and so their decompression. The claims of every JWT fit: encoding
// them again at most doubles their length.
const maxClaimBytes = 2 * jwt.MaxTokenBytes

// dictionary has the usual texts in the claims of Kubernetes. It is part of the tokens' format.
//
// Claims are compressed because each request carries its token, and the node hashes it. The length of a token tells its
// holder nothing new, since the claims are those of the holder's own JWT.
const dictionary = `.compute.internal","sub":"system:serviceaccount:default{"aud":["rookery"],"exp":1,"iat":1,` +
	`"iss":"https://kubernetes.default.svc.cluster.local","jti":"","kubernetes.io":{"namespace":"",` +
	`"node":{"name":"","uid":""},"pod":{"name":"","uid":""},"serviceaccount":{"name":"","uid":""}},"nbf":1`

var errLargeClaims = errors.New("the claims are too large")

// compressors has idle writers, because each has a megabyte of tables.
var compressors = sync.Pool{New: func() any {
	w, _ := flate.NewWriterDict(io.Discard, flate.BestCompression, []byte(dictionary)) // the level is valid
	return w
}}

// appendClaims appends the compressed JSON of the claims.
func appendClaims(b []byte, claims map[string]any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(claims); err != nil {
		return nil, err
	}
	if text.Truncate(text.Len() - len("\n")); text.Len() > maxClaimBytes {
		return nil, errLargeClaims
	}
	packed, w := bytes.NewBuffer(b), compressors.Get().(*flate.Writer)
	defer compressors.Put(w)
	w.Reset(packed)
	_, err := text.WriteTo(w)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
}

// parseClaims returns the claims that appendClaims has written. Longer ones are cut, and so are no valid JSON.
func parseClaims(packed []byte) (map[string]any, error) {
	unpacked := flate.NewReaderDict(bytes.NewReader(packed), []byte(dictionary))
	text, err := io.ReadAll(io.LimitReader(unpacked, maxClaimBytes))
	if err != nil {
		return nil, err
	}
	return authn.ParseObject(text)
}
