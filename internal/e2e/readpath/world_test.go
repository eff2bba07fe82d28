package readpath

import (
	"bufio"
	"bytes"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/sigtest"
)

// readKind is a kind of read that reaches S3.
type readKind struct {
	name      string
	size      int
	freshness string // the value of cache.freshness
	isMiss    bool   // each request is for a new object
	// maxAllocations is the bound for one request, summed over all goroutines of the node.
	maxAllocations float64
}

var kinds = []readKind{
	{name: "revalidated", size: 4 << 10, freshness: "{}", maxAllocations: 30},
	{name: "miss", size: 2 << 10, freshness: "{default: 1h}", isMiss: true, maxAllocations: 45},
}

const configuration = `
node: {name: rook, data_dir: %q}
server: {address: 127.0.0.1}
admin: {address: 127.0.0.1}
cache: {memory: 512MiB, disk: 1GiB, freshness: %s}
log: {access: false}
buckets:
  - name: bkt
    s3: {bucket: bkt, region: us-east-1, endpoint: %q, path_style: true, access_key: NODE, secret_key: %[4]s}
    auth: {enabled: true, sigv4: {keys: [{access_key: CLIENT, secret_key: %[4]s}]}}
`

// world is a node, its S3, and a client with one connection. Both the client and the node sign their requests.
type world struct {
	t    *testing.T
	kind readKind
	s3   *fixedS3
	conn net.Conn
	in   *bufio.Reader
	next [][]byte // the requests that are still to be sent
}

// warmUp is how many requests newWorld sends, to open the connection to S3 and to fill the node's pools.
const warmUp = 200

// newWorld returns a world that is warmed up, and has prepared a number of further requests.
func newWorld(t *testing.T, kind readKind, requests int) *world {
	w := &world{t: t, kind: kind, s3: startS3(t, kind.size)}
	text := fmt.Sprintf(configuration, t.TempDir(), kind.freshness, w.s3.url, inproc.Secret)
	cfg := inproc.Config(t, text)
	cfg.Server.Port, cfg.Admin.Port = 0, 0
	node := inproc.Start(t, cfg, run.Options{})
	inproc.AwaitReady(t, node)
	address := node.PublicAddr().String()
	for n := range warmUp + requests {
		if !kind.isMiss {
			n %= 64
		}
		w.next = append(w.next, signedGet(t, fmt.Sprintf("http://%s/bkt/folder/object-%d", address, n)))
	}
	var err error
	w.conn, err = net.Dial("tcp", address)
	testkit.Must(t, err)
	t.Cleanup(func() { w.conn.Close() })
	w.in = bufio.NewReader(w.conn)
	for range warmUp {
		w.send()
		w.receive()
	}
	return w
}

func signedGet(t *testing.T, url string) []byte {
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	testkit.Must(t, err)
	sigtest.Signer{AccessKey: "CLIENT", Secret: inproc.Secret}.Sign(r)
	var text bytes.Buffer
	testkit.Must(t, r.Write(&text))
	return text.Bytes()
}

// send sends the next request. It does not allocate.
func (w *world) send() {
	w.must(w.conn.SetDeadline(time.Now().Add(testkit.Patience)))
	_, err := w.conn.Write(w.next[0])
	w.must(err)
	w.next = w.next[1:]
}

// receive reads a response, which must have the object. It does not allocate.
func (w *world) receive() {
	line, err := w.in.ReadSlice('\n')
	if !hasPrefixFold(line, "HTTP/1.1 200 ") {
		w.t.Fatalf("got %q and the error %v, want the status 200", line, err)
	}
	for len(line) > len("\r\n") {
		line, err = w.in.ReadSlice('\n')
		w.must(err)
	}
	_, err = w.in.Discard(w.kind.size)
	w.must(err)
}

// must is like testkit.Must, but does not allocate.
func (w *world) must(err error) {
	if err != nil {
		w.t.Fatal(err)
	}
}
