package object

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"hash"
	"hash/crc32"
	"strings"

	"github.com/minio/crc64nvme"
)

// NewSum returns the hash for a header field with a checksum (S3 API reference, "Checking object integrity"); nil for
// other fields. name is in lower case.
func NewSum(name string) hash.Hash {
	switch name {
	case "content-md5", "x-amz-checksum-md5":
		return md5.New()
	case "x-amz-checksum-crc32":
		return crc32.NewIEEE()
	case "x-amz-checksum-crc32c":
		return crc32.New(crc32.MakeTable(crc32.Castagnoli))
	case "x-amz-checksum-crc64nvme":
		return crc64nvme.New()
	case "x-amz-checksum-sha1":
		return sha1.New()
	case "x-amz-checksum-sha256":
		return sha256.New()
	case "x-amz-checksum-sha512":
		return sha512.New()
	}
	return nil
}

// Checksum compares an object's bytes, which are written to it, with the checksum that S3 has sent for them.
type Checksum struct {
	hash.Hash
	Field // the header field with the checksum
}

// Matches reports whether the bytes written so far have the checksum.
func (c *Checksum) Matches() bool { return base64.StdEncoding.EncodeToString(c.Sum(nil)) == c.Value }

// Checksum returns a Checksum for all bytes of the object, or nil if the info has none that can be compared. A
// multipart upload's checksum is that of its parts' checksums unless S3 says otherwise. A proxy that has compressed the
// bytes has also made the ETag weak.
func (i *Info) Checksum() *Checksum {
	for _, f := range i.Header {
		if !strings.HasPrefix(f.Name, "X-Amz-Checksum-") {
			continue
		}
		sum := NewSum(strings.ToLower(f.Name))
		if sum == nil || len(f.Value) != base64.StdEncoding.EncodedLen(sum.Size()) {
			continue
		}
		kind := i.Get("X-Amz-Checksum-Type")
		isOfWhole := kind == "FULL_OBJECT" || kind == "" && !strings.Contains(i.ETag, "-")
		mayBeRecoded := !i.Strong() && i.Get("Content-Encoding") != ""
		if isOfWhole && !mayBeRecoded {
			return &Checksum{sum, f}
		}
	}
	return nil
}
