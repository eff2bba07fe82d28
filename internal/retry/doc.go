// Package retry sends a node's HEADs and GETs to the origin, and decides whether a read sends a further request.
// Package origin chooses the replica and limits the requests. The callers pass their durations as arguments.
//
// Retries.Send makes one attempt, a Request (request.go). A Watch times it (watch.go), compares it with the bucket's
// latencies (latencies.go), and hedges it if a rule applies (hedge.go, race.go). A request has no timer of its own: the
// bucket's watchdog calls the Watch when a check is due (watchdog.go). After a failure the caller asks Retries.Retry
// whether to make another attempt (retries.go, stall.go).
//
// A retry follows a failure. A hedge runs beside a slow request, and the first success or final error ends the other.
// Until four requests have measured S3's usual time, a Watch hedges only if a reader joins.
// A throttle is a 503 or 429 from S3. The budget allows a bucket 10 retries, plus 20 % of its other requests of the
// last 10 to 20 s. If s3.hedge is on, each request earns its replica a credit of 0.05 hedges, and up to 5 are saved.
// A throttled read waits for a turn, which up to three successes pay for. All figures are the defaults.
//
//	reason for a further request     decided by  its budget                  ended by
//	a temporary failure              Retry       the budget                  3 attempts; Retry-After above 3 s
//	a throttle, and no retry is left Queue       a turn; without successes,  12 attempts in all; 10 s; S3 is down;
//	                                             one each 25 to 200 ms       no client is left; Retry-After above 3 s
//	a throttle, and no turn is given Retry       once, at another replica    there is no healthy one
//	the client's response has begun, Resume      unlimited, with a backoff   30 s of waiting that bring less than
//	and its body fails                           of up to 2 s                64 KiB
//	a reader joins a fetch that was  RetryFetch  at once, and not counted    no reader waits any more
//	just ended for lack of readers
//	a fetch fails a reader that is   IsFinal     a new fetch                 that fetch had the reader's priority;
//	more urgent, or has waited less                                          the reader itself has waited 30 s
//	8 times the usual time plus 3 s, Watch       the budget; if all are      the first request ends; the 3 s or 1 s
//	or plus 1 s if a reader joins                slow, one each 2 to 120 s   double with each hedge
//	a late reader of the same bytes  Watch.Join  as in the row above         the fetch has had a hedge
//	s3.hedge: a header is later than Watch       the credit, and a free slot the header or body has had a hedge
//	most, or a small body pauses
//
// So a fetch counts at most 3 attempts before its response begins, 12 if S3 throttles it, and 13 with replicas. A chunk
// that arrives without a failure resets the count. A MaxAttempts that is set also replaces the 12, unless
// MaxRefusedAttempts is set too. Each attempt and each hedge is one call of the origin, which can add these:
//
//	further request of one call      at most                why it is decided elsewhere
//	failover                         one per other replica  origin has the breakers, and knows which replica may lag
//	HEAD beside a near replica's GET one, and another GET   origin needs the first replica's version
//	HEAD after a GET's 412           one, and another GET   only s3client knows which stores refuse their own ETags
//	GET after a HEAD's 400, 401, 403 one, and another HEAD  s3client needs the error code, which a HEAD lacks
//	another region or encoding       one each               s3client builds the request, and has no usable response
//	a lost connection                until the timeout      only the transport sees that no response has begun
//
//	further request of one read      at most                why it is decided elsewhere
//	a paused GET was closed          one for each pause     nothing has failed; flight continues at the next byte
//	replaced version; evicted chunk  2 restarts; 8 tries    node needs other bytes, so this is a new fetch
//	an info that node cannot use     one for each reason    node decides which version is current
//
// The origin gets one object.Attempt with each call. It implements Throttle, with the limit of 10 s, because its
// breaker and its failover end that wait.
package retry
