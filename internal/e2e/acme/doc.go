// Package acme tests server.tls.acme with real processes, and with Pebble, the test CA of Let's Encrypt. Everything
// runs on loopback. make test-acme runs it.
package acme
