// Package clients checks that unmodified S3 clients work with Rookery. Stock builds of aws-cli, boto3, rclone,
// s3cmd, mc and the Go SDK run the same commands against a real S3 (a versitygw process) and against three nodes
// in front of it. Their output, the files that they write and their exit codes must be the same.
//
// The package has only tests. `make test-clients` runs them. Otherwise TestClients is skipped and says why.
// With STORE=ceph, Ceph replaces versitygw. ceph_test.go and each use of atCeph have its known differences.
//
// Signed requests must also get the same headers, except those about the server (Date, Server, request ids) and
// Rookery's own (Age, Cache-Status, X-Cache, X-Request-ID). Two headers that versitygw omits are not compared: the ETag
// of a 304 and the Content-Range of a 416. The clients request:
//
//   - objects of 0 bytes to 100 MiB, the largest uploaded in parts. Their names have spaces, Unicode, +, %2F, %20, ..,
//     // and a trailing slash, as far as an S3 on a file system can store them. TestWhatClientsSee in package inprocess
//     has the other names.
//   - whole objects, ranges, parts and many ranges at once, with and without checksums and conditions
//   - lists of both versions, in pages and with delimiters, and a sync whose second run does nothing
//   - an unknown key or bucket, a range beyond the end, a failed precondition, wrong credentials, and forbidden writes.
//     A client must understand each refusal, and not retry for more than 10 s.
//
// They sign in the header and in presigned URLs, or read an open bucket unsigned, in path style and at virtual hosts.
// One of the nodes has TLS and HTTP/2. The open bucket and the main one for writes have a TTL of an hour. The
// others have none, so each of their reads is revalidated.
//
// Programs that write upload, copy, move and delete files through each node, with keys of the nodes and with
// credentials of S3. restic makes, checks, prunes and restores backups. Images that are pushed to a docker-registry
// behind one node are pulled behind all.
//
// The suite runs aws-cli 2.9.19, boto3 1.26.27, rclone 1.60.1, s3cmd 2.3.0, mc of March 2025, restic, docker-registry,
// and the SDKs for Go and JavaScript. It needs the clients' Debian packages and npm, and Debian's Ceph for STORE=ceph.
package clients
