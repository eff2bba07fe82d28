// Package harm looks for worlds in which nodes are worse than no cache. A world is a store with a character
// (worlds_test.go, faults_test.go) and a kind of client (teams_test.go), with one node or three. A second team always
// reads steadily in a folder of its own.
//
// The package has only tests. A few fixed worlds are part of every test run (fixed_test.go, peaks_test.go, and
// stragglers_test.go with clients that hedge). `make test-harm` runs generated ones too.
//
// # Stores
//
//   - near and far are healthy, and respond in 1 ms or 50 ms.
//   - limit-4, limit-80 and limit-1000 refuse further requests at once. bucket-rate and prefix-rate refuse beyond a
//     rate.
//   - queue queues beyond its capacity, and also finishes requests that were given up. collapse does the same, and
//     loses most of its capacity for 30 s.
//   - errors fails one request in a hundred, and hangs never responds to it.
//   - refuses-reads and refuses-uploads refuse between 1 % and 50 % of them at random.
//   - hot-key allows one write a second to one key, and responds to further ones with 429. damaged always responds with
//     503 for two objects. quota throttles one user (the nodes use auth.s3), list-rate throttles lists, and tree-rate a
//     tree of folders. At these five stores, a further team of up to 100 clients sends between 1 % and 50 % of the
//     calls, and meets the fault.
//   - outage refuses everything for a second.
//   - uneven takes from a tenth to nearly twice its usual time, such as 10 to 200 ms.
//
// # Clients
//
//   - one-reader, eight-workers and shuffled list folders, and read their objects in order or shuffled. manifest,
//     small-folders, every-fourth and backwards read in other orders that prefetching follows.
//   - crowd has 400 clients that read new objects. In herd, they all read the same one.
//   - parquet reads footers and columns, and downloads reads objects of 24 MiB.
//   - uploaders has 200 clients that upload. In mixed, 40 upload while 120 read.
//   - some-readers and some-writers have 16 clients, and small-crowd has 48 readers. They occur only in the first 40
//     seeds.
//   - working-set has 16 clients that read the same 40 objects again and again. In hot-object, they share one.
//   - In warm, the nodes prewarm 24 objects at once, and 24 clients read them straight. Its store is always uneven.
//
// # The three ways
//
// The same S3 clients run once straight at the store, and twice through nodes. The nodes are those of run.Start, with
// the files of `rookery init --writes --memory 1GiB`. In the subtest confirmed, the files have no TTL, so each read
// is revalidated. In the subtest lifetime, they have `--ttl 1h`. Both have the same checks and margins.
//
// The clock is simulated (testing/synctest), and the network and the disks are in memory and take no time. So all ways
// have equal hops, and the test measures what nodes decide, not how fast they are.
//
// A client makes three attempts with full jitter, waits a minute for a response, and checks every byte. It has a pace,
// which bounds the processor time. For the same reason most stores take longer the more clients there are, up to 0.5 s.
//
// # Checks
//
//   - Failures: no greater share of a team's attempts fails than straight, and no greater share of its calls.
//   - Rate: at least 0.9 times as many calls succeed each second, or 0.8 times for prewarming. This holds from 3 s
//     after the start and after each change of the store. It holds for all clients together, and for each team unless
//     the store refuses it straight because of a limit. Each MiB of a long body counts as a call.
//   - Errors and latency: a team that gets no error straight gets none. Its 99th percentile is at most twice the
//     straight one, plus the usual time of a request to the store.
//   - First attempts: each upload and the first read of each key reach the store within 10 ms, except during an outage
//     and the 3 s after it. The store gets no more PUTs than the clients send.
//   - Further attempts: the store gets no more reads than the manual's price of the misses, the budgets for prefetching
//     and retries, one for each success, and those that a node sends while it has no read running. It refuses a key at
//     most a dozen times for each attempt of a client.
//   - Bill: the store serves no more GETs and bytes than the price of the misses and the budget for prefetching. A
//     confirmed hit or a client's hedge costs one request and no bytes, and confirmed reads start no prefetching.
//   - Waste: at most one in twenty of the requests that the store works on has been given up.
//
// # Peaks
//
// The clients above wait for each response, so they slow down when the store does. In the worlds of peaks_test.go,
// clients arrive at a fixed mean rate or all at once, and most have no retries. These worlds have their own seeds and
// checks, and no second team.
//
//   - uploads: reads and uploads ask for 1.3 times the capacity of a store that refuses. The share of uploads that fail
//     five attempts exceeds the straight one by at most 15 points, and no more reads fail.
//   - straight-uploads is the same, but the uploaders bypass the nodes.
//   - no-waiting is uploads with max_refused_attempts: 1. No more uploads fail than straight.
//   - leavers give up after 5 s at a store that queues. After their peak, at least 0.9 times as many reads succeed.
//   - long-retry-after has downloads of 96 MiB at a store that counts a request until its body ends, and refuses with a
//     Retry-After of a minute. No download fails, and at most 5 % of the small reads beside them do.
//   - impatient has 100 clients that always give up before the first byte, and try again. All get their objects.
//     This needs a lifetime, because a confirmed read never uses a request that was sent before it arrived.
//
// # Margins
//
// A seed fixes the world, the clients' jitter and the store's chance, but neither the order of goroutines nor the
// nodes' jitter. No run is repeated, and all worlds have the same margins:
//
//   - A count of failures may exceed the straight one by three standard deviations of their difference, plus five
//     failures or one in 500.
//   - A rate may lack two calls, one at each end of its time.
//   - At a store with random faults, errors and latency are compared for the calls that both runs have made.
//   - Each node may give up five more requests: while all requests are slow, it hedges one as a test.
//
// # Exceptions
//
// An exception may concern only a full pool, optional work or the uploads of a peak, and must stand in
// docs/reference/limits.md. Besides the margins of the peaks, exceptions_test.go has these:
//
//   - A read may take 0.5 s longer if the store refuses or queues it while it works on an optional request.
//   - It may also wait until such requests of other nodes have ended. At a store that queues, a team with such
//     reads needs only half of its straight rate.
//   - A read of an object whose prefetch the store has just refused may wait for the retry of that prefetch.
//
// At 1.3 times the origin's capacity, waiting reads make 9 % of uploads fail five attempts instead of under 1 %, while
// 27 % of reads without retries fail instead of 34 %. With s3.retry.max_refused_attempts: 1, 1.6 % of uploads fail.
//
// While the origin keeps refusing a prefix's changing keys, prewarming has only one request. A read that joins a
// refused prefetch waits up to 200 ms for its retry.
//
// # Running
//
// "make test-harm" runs the seeds from 1 to 340. SEEDS=40 has each store on one node and on three; the other seeds have
// each store with each client. A failure prints its seed, the figures of both runs, and a line with HARM for each
// failed check. TESTARGS takes these flags:
//
//   - "-run Peaks" runs only the 34 peaks.
//   - "-figures" shows the figures of worlds that pass.
//   - "-timeline 1s" shows the load on the store over time, and "-log" the nodes' logs.
//
// # Adding a feature
//
// Give a feature that sends requests of its own a row in kinds in teams_test.go, with clients that set the feature off.
// If "rookery init" leaves the feature off, turn it on in configure. Add what the manual says that it costs to
// bill_test.go.
package harm
