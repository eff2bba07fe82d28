package jwt

import (
	"fmt"
	"io"
	"os"
	"strings"

	"rookery/internal/lib/savedtext"
)

// maxTokenFileBytes limits the file with the token for an issuer's server.
const maxTokenFileBytes = 64 << 10

// readTokenFile returns the token in a file, as any editor saved it. Errors have nothing of the file's text.
func readTokenFile(path string) (string, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe could block
		return "", fmt.Errorf("the token for the issuer's keys: %s is not a regular file", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("the token for the issuer's keys: %w", err)
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxTokenFileBytes+1))
	if err != nil {
		return "", fmt.Errorf("the token for the issuer's keys: %w", err)
	}
	token := strings.TrimSpace(string(savedtext.UTF8(text)))
	isOdd := func(r rune) bool { return r <= ' ' || r > '~' }
	if token == "" || len(text) > maxTokenFileBytes || strings.ContainsFunc(token, isOdd) {
		return "", fmt.Errorf("the token for the issuer's keys: %s must have one token alone, in at most %d bytes",
			path, maxTokenFileBytes)
	}
	return token, nil
}
