// Package certificates tests the certificates of clients through whole nodes: on every kind of connection, with every
// way to a bucket, and with real clients. It has only tests.
package certificates
