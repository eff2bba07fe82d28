// Package followed checks the profile followed on whole nodes, beside a writer that goes straight to the store. The
// package has only tests.
//
// The tests of `make test` run three nodes on a simulated clock. Their S3 sends its events in a stream like MinIO's,
// or to the tests' SQS. They check which reads cost a request, and how old a read can be after each kind of gap.
//
// TestRealMinIO needs `make test-followed`. It runs three processes in front of MinIO, and prints its figures:
//   - Without a fault, 99 % of the changes show on all nodes within 250 ms, and a repeated pass costs no request.
//   - The events of writes through the cluster cause no purge, for each kind of write.
//   - `name: "*"`, `s3.prefix`, and keys with "+", "%" and spaces get their events.
//   - No read is more than 10 s old while the leader is killed or stopped, the stream is cut or silent, MinIO
//     restarts, or 50,000 objects are written at once. Half of the changed objects are not read during the fault, so
//     that only the end of the gap can correct them. Afterwards S3 confirms each unchanged object once, without bytes.
//
// A read's age is the time from S3's response to the write that replaced its version until the read began.
//
// The bounds of TestRealMinIO are in real time, so run it on an idle machine.
package followed
