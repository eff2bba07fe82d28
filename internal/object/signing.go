package object

import "strings"

// HasSpecialSigning reports whether a bucket at S3 is a directory bucket, its access point, or an ARN. Only the SDK's
// client signs for these, so a node can read and list them but passes no other request on.
func HasSpecialSigning(bucket string) bool {
	return strings.HasPrefix(bucket, "arn:") || IsDirectoryName(bucket)
}

// IsDirectoryName reports whether SDKs take a name for that of a directory bucket or of its access point.
func IsDirectoryName(bucket string) bool {
	return strings.HasSuffix(bucket, "--x-s3") || strings.HasSuffix(bucket, "--xa-s3")
}
