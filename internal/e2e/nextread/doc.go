// Package nextread compares what the admin API says about an object with the reads that follow. The package has only
// tests. They run three nodes on a simulated clock, so that objects expire and nodes hang without any real wait.
package nextread
