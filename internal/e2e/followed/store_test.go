package followed

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sqstest"
)

// store is an S3 with one bucket, which sends events to a queue or in streams like MinIO's. Safe for concurrent use.
type store struct {
	*s3test.Server
	queue *sqstest.Server // nil for streams
	// hidesFromHeads makes each HEAD get 404, as behind some proxies.
	hidesFromHeads atomic.Bool

	mu       sync.Mutex
	streams  map[chan string]bool
	state    streamState
	requests int
	lateness time.Duration // of the events for uploads
	// notifications are the elements of the bucket's NotificationConfiguration.
	notifications string
}

// streamState is what the store does with subscriptions.
type streamState int

const (
	live    streamState = iota
	silent              // it keeps the connections, but sends nothing
	down                // it ends the streams, and responds to new ones with 503
	refused             // it responds with 403
	unknown             // it has no streams, and takes the request for a list
)

func startStore(ln net.Listener, queue *sqstest.Server) *store {
	s := &store{queue: queue, streams: map[chan string]bool{}, notifications: toQueue("events", allEvents)}
	s.Server = s3test.ServeBehind(ln, func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Query().Has("events") && s.streamState() != unknown:
				s.listen(w, r)
			case r.URL.Query().Has("notification"):
				s.describeNotifications(w)
			case r.Method == http.MethodHead && s.hidesFromHeads.Load():
				w.WriteHeader(http.StatusNotFound)
			case r.Method == http.MethodPut:
				s.upload(w, r)
			default:
				next.ServeHTTP(w, r)
			}
		})
	})
	return s
}

const (
	allEvents = "ObjectCreated:* ObjectRemoved:* LifecycleExpiration:*"
	// In place of notifications, these make the store respond with 403, 503, 501 and 400.
	denied, failing, unsupported, expired = "denied", "failing", "unsupported", "expired"
)

// toQueue returns the notifications that send some kinds of events to a queue.
func toQueue(name, kinds string) string {
	text := "<QueueConfiguration><Queue>arn:aws:sqs:" + sqstest.Region + ":111122223333:" + name + "</Queue>"
	for kind := range strings.FieldsSeq(kinds) {
		text += "<Event>s3:" + kind + "</Event>"
	}
	return text + "</QueueConfiguration>"
}

func (s *store) setNotifications(elements string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.notifications = elements
}

func (s *store) describeNotifications(w http.ResponseWriter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if status := map[string]int{denied: 403, failing: 503, unsupported: 501, expired: 400}[s.notifications]; status != 0 {
		w.WriteHeader(status)
		return
	}
	fmt.Fprint(w, "<NotificationConfiguration>", s.notifications, "</NotificationConfiguration>")
}

func (s *store) streamState() streamState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.state
}

func (s *store) setStreams(state streamState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state = state
}

func (s *store) listen(w http.ResponseWriter, r *http.Request) {
	if status := map[streamState]int{down: 503, refused: 403}[s.streamState()]; status != 0 {
		w.WriteHeader(status)
		return
	}
	lines, pings := make(chan string, 1000), time.Tick(time.Second)
	s.mu.Lock()
	s.streams[lines] = true
	s.mu.Unlock()
	for {
		line := `{"Records":null}`
		select {
		case line = <-lines:
		case <-pings:
		case <-r.Context().Done():
			return
		}
		switch s.streamState() {
		case live:
			fmt.Fprintln(w, line)
			_ = http.NewResponseController(w).Flush() // fails if the node has left
		case silent:
		default:
			return
		}
	}
}

// upload responds to a PUT. Like MinIO, it may send the event before the response.
func (s *store) upload(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	name, request := strings.TrimPrefix(r.URL.Path, "/"+bucket+"/"), s.newRequest()
	w.Header().Set("ETag", s.putUnseen(name, string(body)))
	w.Header().Set("X-Amz-Request-Id", request)
	s.mu.Lock()
	time.AfterFunc(s.lateness, func() { s.sendOf(r.UserAgent(), name, request) })
	s.mu.Unlock()
	<-time.After(time.Millisecond)
}

func (s *store) delayUploadEvents(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lateness = d
}

func (s *store) newRequest() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	return fmt.Sprintf("%016X", s.requests)
}

// putUnseen stores an object without an event, and returns its ETag.
func (s *store) putUnseen(name, text string) string {
	return s.PutText(bucket+"/"+name, text, s3test.Meta{})
}

// put stores an object, as a writer does that bypasses the cluster.
func (s *store) put(name, text string) {
	s.putUnseen(name, text)
	s.send(name, s.newRequest())
}

// send sends the event of a new object.
func (s *store) send(name, request string) { s.sendOf("a direct writer", name, request) }

func (s *store) sendOf(agent, name, request string) {
	const form = `{"Records":[{"eventName":"ObjectCreated:Put","responseElements":{"x-amz-request-id":%[1]q},` +
		`"s3":{"bucket":{"name":%[2]q},"object":{"key":%[3]q,"sequencer":%[1]q}},"source":{"userAgent":%[4]q}}]}`
	if s.queue != nil {
		s.queue.Send(fmt.Sprintf(form, request, bucket, url.QueryEscape(name), agent))
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for lines := range s.streams {
		select {
		case lines <- fmt.Sprintf(form, request, bucket, name, agent):
		default: // the stream has ended
		}
	}
}
