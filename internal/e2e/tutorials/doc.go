// Package tutorials follows the README and the tutorials for machines as they are printed: make test-tutorials.
//
// The test has a network namespace of its own, without a route out. Each machine has further ones, and its own /etc,
// /var/lib and /usr/local with the package's files. AWS's host names lead to an S3 in the test, and a script stands
// in for systemctl. It runs the unit's command with the unit's variables, as root.
//
// The tutorial is also followed with a real MinIO, which checks keys and policies. For the pilot, AWS's names lead to
// that MinIO, and SIGSTOP makes the node hang.
//
// The suite needs iproute2, openssl, curl and aws-cli.
package tutorials
