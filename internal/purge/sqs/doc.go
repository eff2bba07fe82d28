// Package sqs purges the objects that S3's notifications in a queue of SQS name. A message is deleted only after the
// council has committed its purges. After any failure it stays in the queue, and SQS delivers it again to some node.
// The package therefore stores nothing, and the nodes do not coordinate.
//
// Parsing is left to package s3event. A failing queue shows in the log and the metrics, and affects nothing else.
// An unreadable message makes the buckets that follow the queue fall back (unreadable.go).
//
// A reader works in rounds: receive, commit, delete. While all its polls are full, their number doubles up to eight, so
// a backlog costs one commit for 80 messages. Nothing is retried within a round: a message returns after the visibility
// timeout. A purge that is only queued on the node's disk does not count as committed, because that disk may be lost.
//
// The client of SQS is created in the first round. So a broken credential chain is a failing queue, and fails neither
// the start nor a reload. A stop cancels the poll, and gives received messages two seconds.
//
// With the setting warm, a node warms four objects at a time for each queue. It skips new ones while 1,000 wait, and
// does not retry.
package sqs
