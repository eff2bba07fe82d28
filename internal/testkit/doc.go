// Package testkit has what tests of every package repeat: waiting for a condition, failing on an error, collecting a
// log, and running a program. It imports no package of the product, so the tests inside any package can use it.
//
// The packages below it each support one subject, such as a fake S3 (s3test), requests and their responses (web),
// signatures (sigtest), certificates (certtest), or nodes as processes (nodes). The product imports none of them.
package testkit
