// Package redis tests the third tier with real processes: nodes, and servers of Redis and of Valkey. make test-redis
// runs it.
package redis
