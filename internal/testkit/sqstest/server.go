// Package sqstest is a queue of SQS on loopback, for tests. It follows the API reference: the JSON protocol, long
// polls, visibility timeouts, receipt handles, MD5s and batches. Its clock moves only by Advance, and it delivers
// messages in a seeded random order.
package sqstest

import (
	"encoding/json"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"rookery/internal/lib/pause"
)

// The credentials and the region that the server accepts. It does not verify signatures.
const (
	AccessKey = "AKIDQUEUE"
	SecretKey = "secret-of-the-test-queue"
	Region    = "eu-central-1"
)

// Fault is how the server fails one request.
type Fault int

// The faults.
const (
	None       Fault = iota
	Throttle         // 400 RequestThrottled
	Internal         // 500
	LoseAnswer       // the request takes effect, and the connection is cut
	Damage           // ReceiveMessage: the bodies do not match their MD5s
	Half             // DeleteMessageBatch: every other entry fails, beginning with the first
	Duplicate        // DeleteMessageBatch: reports success, but the messages are delivered again
)

// Server has one queue. Safe for concurrent use.
type Server struct {
	URL string // of the queue
	// Attributes are the settings that the queue reports. They have no effect. Set them before the first request.
	Attributes map[string]string

	mu       sync.Mutex
	now      time.Time
	random   *rand.Rand
	messages []*message
	sent     int
	polls    int // that are waiting
	faults   map[string][]Fault
	requests map[string]int
	onDelete func(body string)
	latency  time.Duration
	changed  chan struct{} // closed and replaced when a message may have become visible
}

// Start starts a server, which ends with the test.
func Start(t testing.TB) *Server { return start(t, "events", nil) }

// StartFIFO starts a FIFO queue with one group: it delivers in order, and nothing while a message is in flight.
func StartFIFO(t testing.TB) *Server { return start(t, "events.fifo", nil) }

// Serve is Start on a listener, which may be in memory.
func Serve(t testing.TB, ln net.Listener) *Server { return start(t, "events", ln) }

// start listens on loopback if ln is nil.
func start(t testing.TB, name string, ln net.Listener) *Server {
	s := &Server{
		now: time.Now(), random: rand.New(rand.NewPCG(1, 2)), changed: make(chan struct{}), //nolint:gosec // repeatable
		faults: map[string][]Fault{}, requests: map[string]int{}, onDelete: func(string) {},
	}
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: http.HandlerFunc(s.serve)}}
	if ln == nil {
		server = httptest.NewUnstartedServer(server.Config.Handler)
	}
	server.Start()
	s.URL = server.URL + "/111122223333/" + name
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return s
}

// Fail sets the faults of an action's next requests.
func (s *Server) Fail(action string, faults ...Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults[action] = faults
}

// Delay makes each later request wait for d before it takes effect.
func (s *Server) Delay(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latency = d
}

// OnDelete sets a function that gets each message before it is deleted. It must not call the server.
func (s *Server) OnDelete(f func(body string)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.onDelete = f
}

// Requests returns how many requests of an action have arrived.
func (s *Server) Requests(action string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests[action]
}

func (s *Server) nextFault(action string) (f Fault, latency time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests[action]++
	if all := s.faults[action]; len(all) > 0 {
		f, s.faults[action] = all[0], all[1:]
	}
	return f, s.latency
}

// request has the fields of all actions.
type request struct {
	QueueURL                             string
	MaxNumberOfMessages, WaitTimeSeconds int
	VisibilityTimeout                    int
	MessageSystemAttributeNames          []string
	Entries                              []struct{ ID, ReceiptHandle string }
}

// refusal is an error of the API.
type refusal struct {
	status int
	code   string
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	action := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AmazonSQS.")
	fault, latency := s.nextFault(action)
	if latency > 0 && pause.For(r.Context(), latency) != nil {
		panic(http.ErrAbortHandler)
	}
	answer := s.answer(r, action, fault)
	if fault == LoseAnswer {
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Content-Type", "application/x-amz-json-1.0")
	if no, ok := answer.(refusal); ok {
		w.WriteHeader(no.status)
		answer = map[string]string{"__type": "com.amazonaws.sqs#" + no.code, "message": no.code}
	}
	_ = json.NewEncoder(w).Encode(answer) //nolint:errchkjson // the client may have left
}

func (s *Server) answer(r *http.Request, action string, fault Fault) any {
	var q request
	signature := r.Header.Get("Authorization")
	switch {
	case !strings.Contains(signature, "Credential="+AccessKey+"/"), !strings.Contains(signature, "/"+Region+"/sqs/"):
		return refusal{http.StatusForbidden, "InvalidSecurity"}
	case r.Method != http.MethodPost, json.NewDecoder(r.Body).Decode(&q) != nil:
		return refusal{http.StatusBadRequest, "InvalidParameterValue"}
	case q.QueueURL != s.URL:
		return refusal{http.StatusBadRequest, "QueueDoesNotExist"}
	case fault == Throttle:
		return refusal{http.StatusBadRequest, "RequestThrottled"}
	case fault == Internal:
		return refusal{http.StatusInternalServerError, "InternalFailure"}
	}
	switch action {
	case "ReceiveMessage":
		return s.receive(r.Context(), &q, fault)
	case "DeleteMessageBatch":
		return s.delete(&q, fault)
	case "GetQueueAttributes":
		return map[string]any{"Attributes": s.Attributes}
	}
	return refusal{http.StatusBadRequest, "InvalidAction"}
}
