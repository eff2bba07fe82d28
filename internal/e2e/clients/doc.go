// Package clients checks that unmodified S3 clients work with Rookery. Stock builds of aws-cli, boto3, rclone,
// s3cmd, mc and the Go SDK run the same commands against a real S3 (a versitygw process) and against three nodes
// in front of it. Their output, the files that they write and their exit codes must be the same.
//
// The package has only tests. `make test-clients` runs them. Otherwise TestClients is skipped and says why.
package clients
