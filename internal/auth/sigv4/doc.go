// Package sigv4 authenticates clients by AWS Signature Version 4: in a header, in a presigned URL or
// in a form. It owns the keys that the proxy has issued, and decodes bodies with the encoding
// "aws-chunked". It also parses signatures that only S3 can verify. It signs no requests to S3.
package sigv4
