package harm

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
)

// character is how a store behaves. A limit of 0 is no limit.
type character struct {
	// distance is the time of a round trip, which a refusal takes too. takes is the time for which the store works on
	// a request before it responds; it varies by 30 % each way, or by 90 % if isUneven.
	distance, takes time.Duration
	isUneven        bool
	bandwidth       int64 // bytes a second of each response

	atOnce     int           // the store refuses further requests; each counts until its body has ended
	retryAfter time.Duration // which the store sends with each refusal; 0 for none

	// The store accepts rate requests a second within scope, in bursts of half as many. It also refuses a share of the
	// requests within scope at random.
	scope       scope
	rate, share float64
	anyShare    float64 // of all requests, which the store refuses at random too

	outage span // the store refuses everything

	// workers serve the requests in their order of arrival, also those whose sender has given up, unless the store
	// dropsAbandoned ones from its queue.
	workers        int
	dropsAbandoned bool
	collapse       collapse

	oneIn100   fate    // what happens to one request in a hundred
	stragglers float64 // the share of the requests that take stragglerTime
}

const stragglerTime = 2 * time.Second

// scope selects the requests that a store may refuse. The zero value selects all.
type scope struct {
	prefix    string // of the key, or of a list's prefix
	operation string // reads, uploads or lists
	user      string // the access key
	gets429   bool   // instead of 503
}

// The operations of a scope. Reads include lists.
const reads, uploads, lists = "reads", "uploads", "lists"

func (s scope) has(q *request) bool {
	isOperation := s.operation == "" || s.operation == q.operation() || s.operation == reads && q.isList
	isUser := s.user == "" || s.user == q.user
	return isOperation && isUser && strings.HasPrefix(q.key, s.prefix)
}

// hasRandomFaults reports whether chance decides which requests fail.
func (c *character) hasRandomFaults() bool {
	return c.oneIn100 != served || 0 < c.share && c.share < 1 || c.anyShare > 0
}

// collapse is a time in which the store has fewer workers.
type collapse struct {
	from, to time.Duration
	workers  int
}

// fate is what has become of a request at the store.
type fate int

const (
	served  fate = iota
	refused      // with 503 SlowDown or 429
	failed       // with 500
	hung         // until the sender gave up
	wasted       // the store worked on it for a sender that had given up
	dropped      // from the queue, because the sender had given up
)

// request is the store's record of a request. Its times count from the start of the clients.
type request struct {
	arrived        time.Duration
	answered       time.Duration // when the response began; a long body that follows is no backlog
	finished       time.Duration // when the body ended; 0 if the store has not worked on the request
	isFurtherRange bool          // its range begins after the first byte
	wasQueued      bool
	method         string
	key            string // or the prefix of a list
	isList         bool
	sender, user   string // the IP address and the access key
	fate           fate
	atOnce         int // how many requests the store had with this one
	bytes          int64
}

func (q *request) isRead() bool { return q.method != http.MethodPut }

func (q *request) operation() string {
	switch {
	case q.isList:
		return lists
	case q.isRead():
		return reads
	}
	return uploads
}

// weakStore is an S3 with a character. It is safe for concurrent use.
type weakStore struct {
	character
	seed uint64
	s3   *s3test.Server

	mu       sync.Mutex
	began    time.Time // zero while the nodes start
	requests []*request
	asked    map[string]uint64 // counts equal requests
	exists   map[string]bool
	open     int
	busy     int
	queue    []chan struct{}
	tokens   float64
	refilled time.Duration
}

func startStore(t *testing.T, h inproc.Host, w *world) *weakStore {
	s := &weakStore{character: w.store, seed: w.random, asked: map[string]uint64{}, exists: map[string]bool{}}
	s.s3 = s3test.ServeBehind(h.Listen(":80"), func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, next) })
	})
	t.Cleanup(s.s3.Close)
	s.s3.Limit(s.bandwidth)
	s.s3.Accept(func(r *s3test.Request, body []byte) string {
		o := objectOf(r.Key, int64(len(body)))
		if err := o.Check(body, 0); err != nil {
			t.Errorf("the store got a wrong upload: %v", err)
		}
		s.create(o)
		return s3test.ETag(o)
	})
	s.create(objectOf("first", 1)) // a bucket without objects does not exist
	return s
}

func objectOf(key string, size int64) pattern.Object {
	return pattern.Object{Bucket: bucket, Key: key, Size: size}
}

// create adds an object, unless it exists.
func (s *weakStore) create(o pattern.Object) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.exists[o.Key] {
		s.exists[o.Key] = true
		s.s3.Put(o, s3test.Meta{})
	}
}

// begin starts the clock of the run. Until then the store is perfect, and records nothing.
func (s *weakStore) begin() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.began, s.tokens = time.Now(), s.burst()
	time.AfterFunc(s.collapse.to, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.startWaiting()
	})
}

func (s *weakStore) now() time.Duration { return time.Since(s.began) }

// end returns the records, when the store has had a second to get the nodes' last requests, and has finished them.
func (s *weakStore) end() (all []request) {
	for isOpen, limit := true, s.now()+2*time.Minute; isOpen && s.now() < limit; {
		time.Sleep(time.Second)
		s.mu.Lock()
		isOpen, all = s.open > 0, all[:0]
		for _, q := range s.requests {
			all = append(all, *q)
		}
		s.mu.Unlock()
	}
	return all
}

func (s *weakStore) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	body, err := io.ReadAll(r.Body) // net/http reports a closed connection only after the body
	if err != nil {
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	time.Sleep(s.distance / 2)
	q, takes := s.admit(r)
	if q == nil {
		next.ServeHTTP(w, r)
		return
	}
	counted := &countingWriter{ResponseWriter: w}
	defer time.Sleep(s.distance / 2) // net/http sends a short response when the handler returns
	switch q.fate {
	case refused:
		if s.retryAfter > 0 {
			w.Header().Set("Retry-After", strconv.Itoa(int(s.retryAfter.Seconds())))
		}
		if s.scope.gets429 {
			refuse(w, http.StatusTooManyRequests, "TooManyRequests")
			return
		}
		refuse(w, http.StatusServiceUnavailable, "SlowDown")
	case failed:
		refuse(w, http.StatusInternalServerError, "InternalError")
	case hung:
		<-r.Context().Done()
		s.mu.Lock()
		defer s.mu.Unlock()
		q.answered = s.now()
	default:
		defer s.finish(q, counted)
		s.work(r.Context(), q, takes)
		next.ServeHTTP(counted, r)
	}
}

// admit records a request, and decides its fate and how long it takes. Chance depends only on the seed, the request
// and the number of equal ones before it, so that both ways meet the same store.
func (s *weakStore) admit(r *http.Request) (q *request, takes time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.began.IsZero() {
		return nil, 0
	}
	q = newRequest(r, s.now())
	s.requests = append(s.requests, q)
	s.asked[q.key]++
	chance := xxh3.HashStringSeed(q.key, s.seed<<20+s.asked[q.key])
	isFull := s.atOnce > 0 && s.open >= s.atOnce
	isUnlucky := float64(chance>>32) < s.share*(1<<32)
	switch {
	case isFull, s.outage.has(q.arrived), float64(chance>>32) < s.anyShare*(1<<32):
		q.fate = refused
	case s.scope.has(q) && (isUnlucky || !s.takeToken()):
		q.fate = refused
	case chance%100 == 0:
		q.fate = s.oneIn100
	}
	if q.fate == served {
		s.open++
		q.answered = math.MaxInt64
	}
	q.atOnce = s.open
	if float64(chance>>32) < s.stragglers*(1<<32) {
		return q, stragglerTime
	}
	if s.isUneven {
		return q, s.takes * time.Duration(95+chance/100%1811) / 1000
	}
	return q, s.takes * time.Duration(700+chance/100%601) / 1000
}

func newRequest(r *http.Request, now time.Duration) *request {
	q := &request{arrived: now, answered: now, method: r.Method}
	q.key = strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/"+bucket), "/")
	if q.isList = q.key == "" && r.Method == http.MethodGet; q.isList {
		q.key = r.URL.Query().Get("prefix")
	}
	ranges := r.Header.Get("Range")
	q.isFurtherRange = ranges != "" && !strings.HasPrefix(ranges, "bytes=0-")
	q.sender, _, _ = strings.Cut(r.RemoteAddr, ":")
	_, credential, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
	q.user, _, _ = strings.Cut(credential, "/")
	return q
}

func (s *weakStore) burst() float64 { return max(4, s.rate/2) }

// takeToken reports whether the rate allows a request. The caller holds mu.
func (s *weakStore) takeToken() bool {
	if s.rate == 0 {
		return true
	}
	s.tokens, s.refilled = min(s.burst(), s.tokens+(s.now()-s.refilled).Seconds()*s.rate), s.now()
	if s.tokens < 1 {
		return false
	}
	s.tokens--
	return true
}

// work waits for a worker, and then for the time that the request takes.
func (s *weakStore) work(ctx context.Context, q *request, takes time.Duration) {
	turn := make(chan struct{})
	s.mu.Lock()
	s.queue = append(s.queue, turn)
	s.startWaiting()
	q.wasQueued = len(s.queue) > 0
	s.mu.Unlock()
	<-turn
	isDropped := s.dropsAbandoned && ctx.Err() != nil
	if !isDropped {
		time.Sleep(takes)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	q.answered = s.now()
	if isDropped {
		q.fate = dropped
	} else if ctx.Err() != nil {
		q.fate = wasted
	}
}

func (s *weakStore) finish(q *request, sent *countingWriter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	q.bytes, q.finished = sent.bytes, s.now()
	s.open--
	s.busy--
	s.startWaiting()
}

// startWaiting gives the free workers to the first requests of the queue. The caller holds mu.
func (s *weakStore) startWaiting() {
	workers := cmp.Or(s.workers, math.MaxInt)
	if c, now := s.collapse, s.now(); c.from <= now && now < c.to {
		workers = c.workers
	}
	for ; s.busy < workers && len(s.queue) > 0; s.queue = s.queue[1:] {
		s.busy++
		close(s.queue[0])
	}
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, "<Error><Code>"+code+"</Code><Message>"+code+"</Message></Error>") // the sender may have left
}

// countingWriter counts the bytes of a body.
type countingWriter struct {
	http.ResponseWriter
	bytes int64
}

func (w *countingWriter) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p)
	w.bytes += int64(n)
	return n, err
}

func (w *countingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
