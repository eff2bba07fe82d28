package clientcert

import (
	"context"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"strings"
	"time"

	"rookery/internal/auth/authn"
	"rookery/internal/cache"
)

// maxHeaderBytes limits Client-Cert and Client-Cert-Chain together.
const maxHeaderBytes = 16 << 10

// verifyHeader verifies the certificate that a proxy has forwarded. It returns nil without an error if there is none.
func (t *Trust) verifyHeader(h authn.Header, now time.Time) (*result, error) {
	values := h.Values("Client-Cert")
	if len(values) == 0 {
		return nil, nil
	}
	// With two certificates, the proxy has added its own to one that the client has made up (RFC 9440 §2.4).
	if len(values) > 1 || strings.Contains(values[0], ",") {
		return nil, &authn.Denied{Reason: Invalid, Err: errors.New("the header has more than one Client-Cert")}
	}
	text := values[0]
	if issuers := strings.Join(h.Values("Client-Cert-Chain"), ","); issuers != "" {
		text += "," + issuers
	}
	if found, ok := t.forwarded.Get(text, now); ok {
		return found, nil
	}
	load := func(context.Context) (cache.Entry[*result], error) {
		chain, err := parseChain(text)
		if err != nil {
			return cache.Entry[*result]{}, &authn.Denied{Reason: Invalid, Err: err}
		}
		found := t.verify(chain, now)
		return cache.Entry[*result]{Value: found, Until: found.until}, nil
	}
	return t.forwarded.Load(context.Background(), strings.Clone(text), now, load) // load never waits
}

// parseChain parses a list of byte sequences (RFC 9651 §3.3.5), each with a certificate. It returns at least one.
func parseChain(text string) (chain []*x509.Certificate, err error) {
	if len(text) > maxHeaderBytes {
		return nil, errors.New("the certificates in the header are too long")
	}
	for item := range strings.SplitSeq(text, ",") {
		item, begins := strings.CutPrefix(strings.Trim(item, " \t"), ":")
		item, ends := strings.CutSuffix(item, ":")
		der, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(item, "="))
		if !begins || !ends || err != nil {
			return nil, errors.New("a certificate in the header is not base64 between colons")
		}
		c, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, err
		}
		chain = append(chain, c)
	}
	return chain, nil
}
