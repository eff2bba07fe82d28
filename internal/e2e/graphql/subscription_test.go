package graphql

import (
	"bufio"
	"context"
	"encoding/json"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"rookery/internal/testkit"
	"rookery/internal/testkit/web"
)

const live = `
  - name: photos
    s3: {S3, bucket: photos}
    events: true
    writes: true
    cors: [{allowed_origins: "https://app.test", allowed_methods: GET}]
    auth:
      enabled: true
      jwt:
        algorithm: HS256
        secret: SECRET
        claims: [{path: "/users/${sub}/**"}]
        write_claims: [{path: "/users/${sub}/**"}]
    graphql: {enabled: true}`

const annsChanges = `subscription($p: String = "users/ann/"){changes(prefix:$p, cursors:true){id type key size}}`

// events returns a function that reads the data of the next Server-Sent Event that is no later cursor.
func (w *world) events(query string, client web.Option) (next func() string) {
	ctx, cancel := context.WithTimeout(w.T.Context(), time.Minute)
	r := w.NewRequest("POST", "/photos?graphql", web.Body(bodyOf(query)), web.Header("Accept", "text/event-stream"), client)
	res, err := http.DefaultTransport.RoundTrip(r.WithContext(ctx))
	w.T.Cleanup(cancel)
	testkit.Must(w.T, err)
	lines, isFirst := bufio.NewScanner(res.Body), true
	return func() string {
		for lines.Scan() {
			if data, ok := strings.CutPrefix(lines.Text(), "data:"); ok && (isFirst || !strings.Contains(data, "CURSOR")) {
				isFirst = false
				return data
			}
		}
		return "the end"
	}
}

func expect(t *testing.T, got string, texts ...string) {
	t.Helper()
	if !testkit.ContainsAll(got, texts) {
		t.Fatalf("got %s, want %q", got, texts)
	}
}

func TestSubscriptionOverSSE(t *testing.T) {
	w, ann := start(t, live), token("ann")
	w.query(annsChanges, web.Header("Accept", "text/event-stream"), token("bob")).RequireStatus(403).RequireInBody("AccessDenied")
	next := w.events(annsChanges, ann)
	var first struct {
		Data struct{ Changes struct{ ID string } }
	}
	testkit.Must(t, json.Unmarshal([]byte(next()), &first))
	w.Do("PUT", "/photos/users/bob/1", web.Body("hello"), token("bob")).RequireStatus(200)
	w.Do("PUT", "/photos/users/ann/1", web.Body("hello"), ann).RequireStatus(200)
	expect(t, next(), `"type":"CREATED","key":"users/ann/1","size":5`)
	w.query(`{object(key:"users/ann/1"){size}}`, ann).RequireStatus(200).RequireInBody(`"size":5`)
	w.Do("PUT", "/photos/users/ann/1", web.Body("longer"), ann).RequireStatus(200)
	expect(t, next(), `"size":6`)
	w.query(`{object(key:"users/ann/1"){size}}`, ann).RequireStatus(200).RequireInBody(`"size":6`)

	resumed := w.events(`subscription{changes(prefix:"users/ann/", after:"`+first.Data.Changes.ID+`"){size}}`, ann)
	expect(t, resumed()+resumed(), `"size":5`, `"size":6`)

	w.buckets.Store(strings.ReplaceAll(live, "/users/", "/others/"))
	w.Reload()
	expect(t, next(), "AccessDenied")
}

// socket is a client of graphql-ws.
type socket struct {
	t    *testing.T
	conn *websocket.Conn
}

func (w *world) dial(origin string) (s *socket, status int) {
	options := &websocket.DialOptions{Subprotocols: []string{"graphql-transport-ws"}, HTTPHeader: http.Header{"Origin": {origin}}}
	conn, res, err := websocket.Dial(w.T.Context(), w.URL+"/photos?graphql", options)
	if err == nil {
		w.T.Cleanup(func() { _ = conn.CloseNow() })
	}
	return &socket{w.T, conn}, res.StatusCode
}

// ask sends a message, unless it is empty, and returns the next one, or the status with which the socket is closed.
func (s *socket) ask(message string) string {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	if message != "" {
		testkit.Must(s.t, s.conn.Write(ctx, websocket.MessageText, []byte(message)))
	}
	_, text, err := s.conn.Read(ctx)
	if err != nil {
		return encode(websocket.CloseStatus(err))
	}
	return string(text)
}

func subscribe(id, query string) string {
	return `{"type":"subscribe","id":"` + id + `","payload":` + bodyOf(query) + `}`
}

func TestOperationsOverWebSocket(t *testing.T) {
	w := start(t, live)
	w.putPicture("users/ann/a")
	if _, status := w.dial("https://other.test"); status != http.StatusForbidden {
		t.Errorf("another origin gets %d", status)
	}
	dial := func() *socket { s, _ := w.dial("https://app.test"); return s }
	hello := `{"type":"connection_init","payload":{"authorization":"` + bearer("ann", time.Now().Add(time.Hour)) + `"}}`
	expect(t, dial().ask(subscribe("1", annsChanges)), "4401")
	expect(t, dial().ask(`{"type":"connection_init"}`), "4403")
	expect(t, dial().ask(`[]`), "4400")
	s := dial()
	expect(t, s.ask(hello), "connection_ack")
	expect(t, s.ask(hello), "4429")

	s = dial()
	expect(t, s.ask(hello), "connection_ack")
	expect(t, s.ask(`{"type":"ping"}`), "pong")
	const size = `{object(key:"users/ann/a"){size}}`
	expect(t, s.ask(subscribe("1", size)), `"next"`, `"size":19`, `"cost":1`)
	expect(t, s.ask(""), `"complete"`)
	expect(t, s.ask(subscribe("1", "{nothing}")), `"error"`, "Cannot query field")
	expect(t, s.ask(subscribe("1", `subscription{changes(prefix:"users/bob/"){id}}`)), `"error"`, "AccessDenied")
	expect(t, s.ask(subscribe("1", "subscription{changes{"+repeat(501, "a#:id")+"}}")), `"error"`, "too many selections")
	expect(t, s.ask(subscribe("1", annsChanges)), "CURSOR")
	w.Do("PUT", "/photos/users/ann/1", web.Body("hello"), token("ann")).RequireStatus(200)
	got := s.ask("")
	for strings.Contains(got, "CURSOR") {
		got = s.ask("")
	}
	expect(t, got, `"key":"users/ann/1"`)
	expect(t, s.ask(subscribe("1", size)), "4409")

	s = dial()
	expect(t, s.ask(hello), "connection_ack")
	w.buckets.Store(strings.ReplaceAll(live, "/users/", "/others/"))
	w.Reload()
	expect(t, s.ask(subscribe("1", size)), "AccessDenied")
}

func TestClientsFromNPM(t *testing.T) {
	modules := testkit.Env(t, "ROOKERY_GRAPHQL_JS", "test-graphql")
	w := start(t, live+strings.Replace(open, "name: photos", "name: open", 1))
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	node := exec.CommandContext(ctx, "node", "testdata/clients.cjs", w.URL, bearer("ann", time.Now().Add(time.Hour)))
	node.Env = append(os.Environ(), "NODE_PATH="+modules+"/node_modules")
	out, err := node.CombinedOutput()
	t.Logf("%s", out)
	testkit.Must(t, err)
}
