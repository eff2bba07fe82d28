// Package estimate predicts from access logs what a cluster would save.
//
// Run reads the logs once (intake.go), and sorts their requests by time in a temporary file (spool.go). Then it replays
// them for each layout (replay.go) through a model of the nodes (cluster.go), with their disks (disk.go) and with
// the caches of package forecast for their memory.
// The results are the counts of a ledger, and package savings turns them into money (report.go).
//
// What clients read is counted exactly. If a log has many objects, what the nodes request from S3 is simulated for a
// sample of the chunks (sample.go).
//
// Without a range in the log, a part of 1 MiB or more is taken to follow the object's last part, and a smaller part to
// be anywhere in the object. docs/features/estimate.md lists how each kind of request is simulated.
package estimate
