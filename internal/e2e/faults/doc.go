// Package faults checks that a cluster serves correct data during failures. Each node is a process in its own
// network namespace. Nodes are killed, paused, partitioned and given a lossy network while clients read through
// them, and every byte of every answer is verified.
//
// The package has only tests, because it needs the scripted S3. `make test-cluster` runs them, and requires root,
// iproute2 and nft. Otherwise TestFaults is skipped and says why. The test prints a table with the criteria that
// the nodes must meet. `make test-purge` runs TestPurge, and `make soak` runs TestSoak.
package faults
