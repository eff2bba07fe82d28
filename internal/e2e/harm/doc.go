// Package harm looks for worlds in which nodes are worse than no cache. A world is a store with a character
// (worlds_test.go) and a kind of client (teams_test.go), with one node or three. A second team always reads steadily in
// a folder of its own.
//
// The package has only tests. Five fixed worlds are part of every test run (fixed_test.go), and `make test-harm` runs
// generated ones.
//
// # The three ways
//
// The same clients run straight at the store, through nodes with a fixed pool of 50 and without prefetching, and
// through default nodes. The nodes are those of run.Start, with the files of `rookery init --writes --memory 1GiB`. The
// clock is simulated (testing/synctest), and the network and the disks are in memory and take no time. So all ways have
// equal hops, and the test measures what nodes decide, not how fast they are.
//
// A client makes three attempts with full jitter, waits a minute for a response, and checks every byte. It has a pace,
// which bounds the processor time. For the same reason most stores take longer the more clients there are, up to 0.5 s.
//
// # Checks
//
// Each check compares the default nodes with the better of the other two ways.
//
//   - Failures: no greater share of a team's attempts fails, and no greater share of its calls after retries.
//   - Rate: at least 0.9 times as many calls succeed each second, or 0.8 times if the store refuses or queues straight
//     clients. This holds for all clients together, and for each team that has no failure on the better way; at a
//     saturated store, a team without failures straight needs only its straight rate. It holds from 5 s after the
//     start, and from 5 s after a store whose capacity has changed has answered the earlier requests. Each MiB of a
//     long body counts as a call.
//   - Errors: a team that gets no error straight gets none.
//   - Bill: the store gets no more PUTs than the clients send, and no more GETs and bytes than the manual's price of
//     the misses, with its budgets for prefetching and for retries. At most one in twenty of the requests that the
//     store works on has been given up.
//
// # Allowances
//
// A seed fixes the world, the clients' jitter and the store's chance, but neither the order of goroutines nor the
// nodes' jitter. The checks therefore allow the following, and nothing else:
//
//   - A 503 after the documented wait of 10 s is no failure.
//   - A node cannot notice a collapse until a response is overdue, which is after twice the usual time. Requests from
//     before then count as earlier requests. They may be given up, and their clients may get an error after 10 s.
//   - Finding a limit may cost five failures, or one in 500. In the first 5 s it may also cost one attempt for each
//     client that uploads, because a node cannot repeat an upload.
//   - A count of failures may exceed that of the other way by three standard deviations of their difference. Uploads to
//     a store with random faults are exempt from the check of errors, since they may have been lucky straight.
//   - A rate may lack two calls, one at each end of its time. It is not compared if that time is shorter than 3 s, but
//     after a collapse that is a failure.
//   - Five more requests may be retried, and five more given up for each node: while all requests are slow, a node
//     hedges one as a test at growing intervals.
//   - A world that shows harm runs again, and two of three runs decide. The log marks an outvoted run with ONCE.
//
// # Known limits
//
// At the smallest stores, nodes miss some checks for reasons that the manual explains. limits_test.go gives those
// worlds lower bars, and the log marks each use of one with KNOWN.
package harm
