// Package sigv4 authenticates clients by AWS Signature Version 4: in a header, in a presigned URL or
// in a form. It owns the keys that the proxy has issued, caches open sessions, and decodes bodies with the
// encoding "aws-chunked". It also parses signatures that only S3 can verify. It signs no requests to S3.
//
// A signature must cover host and every x-amz-* header, and name the service s3. The last X-Forwarded-Host of a trusted
// proxy counts as the host. It also selects the bucket of a virtual host, so a URL that is signed for one bucket's host
// opens no other bucket.
package sigv4
