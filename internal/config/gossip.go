package config

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"rookery/internal/lib/savedtext"
)

// gossipSecret is a secret in base64.
func gossipSecret(to *[]byte) value {
	var text Secret
	v := secret(&text, func(text string) string {
		key, err := gossipKey(text)
		if err != nil {
			return err.Error()
		}
		*to = key
		return ""
	}).as("secret, base64 of 16, 24 or 32 bytes", "")
	v.field, v.shown = to, func() any { return orMask(len(*to) > 0) }
	return v
}

func gossipKey(text string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	if err != nil {
		return nil, errors.New("not base64: make one with: openssl rand -base64 32")
	}
	switch n := len(key); n {
	case 16, 24, 32:
		return key, nil
	default:
		return nil, fmt.Errorf("%d bytes long: want base64 of 16, 24 or 32 bytes", n)
	}
}

// maxGossipKeys bounds how often a node tries to decrypt a message.
const maxGossipKeys = 8

// ParseGossipKeys reads a file of gossip keys: one in base64 on each line. The first encrypts, all
// decrypt. It skips empty lines and comments (#). Errors contain no part of a key.
func ParseGossipKeys(text []byte) ([][]byte, error) {
	var keys [][]byte
	number := 0
	for line := range strings.Lines(savedtext.Text(text)) {
		number++
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		key, err := gossipKey(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		for _, other := range keys {
			if bytes.Equal(other, key) {
				return nil, fmt.Errorf("line %d: the key is given twice", number)
			}
		}
		keys = append(keys, key)
	}
	switch {
	case len(keys) == 0:
		return nil, errors.New("no key in it: make one with: openssl rand -base64 32")
	case len(keys) > maxGossipKeys:
		return nil, fmt.Errorf("%d keys: at most %d are wanted", len(keys), maxGossipKeys)
	}
	return keys, nil
}

// checkEncrypted refuses several nodes without a key, because gossip would not be encrypted.
func checkEncrypted(s *section, k *Cluster) {
	if s.has("gossip_key") || s.has("gossip_key_file") { // errors in them are reported already
		return
	}
	const missing = "several nodes need cluster.gossip_key or cluster.gossip_key_file (gossip is never sent in " +
		"clear, and without cluster.peer_tls the peers' certificates derive from it): " +
		"make one with: openssl rand -base64 32"
	switch {
	case len(k.Join) > 0:
		s.doc.fail(s.keyAt("join"), "%s: %s", s.key("join"), missing)
	case k.Expect > 1:
		s.doc.fail(s.keyAt("expect"), "%s: %s", s.key("expect"), missing)
	}
}
