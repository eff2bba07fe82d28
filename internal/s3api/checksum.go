package s3api

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"hash"
	"strings"

	"rookery/internal/object"
)

const contentMD5 = "content-md5"

// CanCompute reports whether Checksums verifies the checksum in a field. It skips all others.
func CanCompute(name string) bool { return object.NewSum(strings.ToLower(name)) != nil }

// IsChecksumField reports whether a field has or announces a checksum of the body.
func IsChecksumField(name string) bool {
	name = strings.ToLower(name)
	return name == contentMD5 || name == "x-amz-sdk-checksum-algorithm" || strings.HasPrefix(name, "x-amz-checksum-")
}

func isChecksumOfNothing(name, value string) bool {
	sum := object.NewSum(name)
	return sum != nil && base64.StdEncoding.EncodeToString(sum.Sum(nil)) == value
}

// Checksums computes the checksums of a body that S3 does not get as it was sent, and so cannot verify. The body is
// written to it.
type Checksums struct {
	of   *object.Write
	sums map[string]hash.Hash // by the field's name in lower case
}

// signedSum computes the hash that a client signs.
const signedSum = "x-amz-checksum-sha256"

// NewChecksums returns the Checksums for a write's hash, header and trailer.
func NewChecksums(of *object.Write) *Checksums {
	c := &Checksums{of: of, sums: map[string]hash.Hash{}}
	if len(of.Hash) == hex.EncodedLen(sha256.Size) {
		c.sums[signedSum] = sha256.New()
	}
	for _, f := range append([]object.Field{{Name: of.Trailer}}, of.Header...) {
		name := strings.ToLower(f.Name)
		if sum := object.NewSum(name); sum != nil {
			c.sums[name] = sum
		}
	}
	return c
}

func (c *Checksums) Write(p []byte) (int, error) {
	for _, sum := range c.sums {
		_, _ = sum.Write(p) // a hash accepts everything
	}
	return len(p), nil
}

// Verify returns an *Error unless the body has the hash that its client has signed, and all checksums that came with
// it.
func (c *Checksums) Verify() error {
	hash := c.of.Hash
	if len(hash) == hex.EncodedLen(sha256.Size) && hash != hex.EncodeToString(c.sums[signedSum].Sum(nil)) {
		return errBadDigest
	}
	fields := c.of.Header
	if c.of.Trailer != "" {
		fields = append([]object.Field{{Name: c.of.Trailer, Value: c.of.TrailerValue()}}, fields...)
	}
	for _, f := range fields {
		sum := c.sums[strings.ToLower(f.Name)]
		if sum != nil && base64.StdEncoding.EncodeToString(sum.Sum(nil)) != f.Value {
			return errBadDigest
		}
	}
	return nil
}
