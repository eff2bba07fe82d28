// Package audit writes the audit log: a JSON line for each request of an operator, each refused
// read, and each read of a bucket with auditing enabled.
//
// It owns the format of the entries, a buffer in front of each output, the files with their
// rotation, the messages for syslog, and the names of objects with entries. An entry contains no
// secret, no signature and no query. Entries that cannot be written are buffered, and when the
// buffer is full they are dropped, counted and logged. A slow disk delays a request by at most
// Wait; a disk that has stalled and other outputs delay none.
//
// An entry reaches the file within about 10 ms. The node's own log still has the operators' calls that the audit log
// has lost.
//
// The package does not use natefinch/lumberjack, which leaks a goroutine, rotates only by size, and keeps writing to a
// log that was moved away.
package audit
