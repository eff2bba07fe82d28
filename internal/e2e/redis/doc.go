// Package redis tests the third tier with real processes: nodes, and servers of Redis and of Valkey. make test-redis
// runs it.
//
// Each test runs with both servers, and checks every byte:
//
//   - After three nodes are replaced by empty ones, S3 sends no bytes of objects up to max_size.
//   - After Redis is restored from before a purge, nothing old is served, by the same council or by a new one. An
//     unchanged object still comes from Redis.
//   - A value that is changed, cut, lengthened or swapped is a miss and is written again, with and without a secret.
//   - No read fails while Redis is absent, killed, stopped, paused or full, or while Sentinel or a Redis Cluster
//     replaces a master. Afterwards hits return, and the new master gets the writes.
//   - TLS, an ACL user with the documented rights, and a new password work. A bucket that a reload closes sends no more
//     requests to an unsealed Redis.
//
// The suite needs micromamba.
package redis
