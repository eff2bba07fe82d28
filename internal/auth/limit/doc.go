// Package limit enforces rate limits on requests and bytes: in total, for each address, and for
// each subject.
//
// It owns the token buckets and the sliding windows, and bounds how many clients it tracks. It
// refuses requests at once and never delays them. Its bound on clients cannot be used to exceed a
// limit: it drops only clients that have their full rate available, and when it has no room, all
// further clients share one meter.
//
// Each limit tracks 65,536 addresses and as many subjects, at about 150 bytes each, in 64 groups with one shared meter
// each. So during a flood of addresses, honest new clients share their allowance with the flood.
//
// The package does not use golang.org/x/time/rate, because bytes cannot overdraw its buckets, and it takes ten times
// the memory for each address.
package limit
