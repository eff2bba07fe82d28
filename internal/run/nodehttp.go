package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"rookery/cluster"
	"rookery/internal/listings"
	"rookery/internal/peer"
)

// nodeListener passes the connections that other nodes open for HTTP requests to an http.Server.
// The peer server has checked their certificates.
type nodeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newNodeListener() *nodeListener {
	return &nodeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (l *nodeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *nodeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener. Connections come from the peer port, so there is no address.
func (l *nodeListener) Addr() net.Addr { return &net.TCPAddr{} }

// serve passes a connection on, and returns when it is closed.
func (l *nodeListener) serve(conn net.Conn) {
	passed := &passedConn{Conn: conn, closed: make(chan struct{})}
	select {
	case l.conns <- passed:
		<-passed.closed
	case <-l.closed:
		conn.Close()
	}
}

// passedConn tells when it is closed.
type passedConn struct {
	net.Conn
	closed chan struct{}
	once   sync.Once
}

// Close implements net.Conn.
func (c *passedConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

// serveNodes starts the HTTP server for other nodes, and creates the client for requests to them.
func (n *Node) serveNodes() {
	n.nodeListener = newNodeListener()
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+savingsPath, n.answerSavings)
	mux.HandleFunc("GET "+forecastPath, n.answerForecast)
	mux.HandleFunc("POST "+ledgerPath, n.keepCopy)
	mux.HandleFunc("DELETE "+ledgerPath, n.dropCopy)
	n.answerViews(mux)
	n.answerPrewarm(mux)
	listings.Handle(mux, n.node)
	server := &http.Server{
		Handler: mux, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute,
		ErrorLog: slog.NewLogLogger(n.log.Handler(), slog.LevelDebug),
	}
	n.serve("requests of other nodes", server, func() error { return server.Serve(n.nodeListener) })
	transport := &http.Transport{DialContext: n.dialNode, IdleConnTimeout: time.Minute, MaxIdleConnsPerHost: 1}
	n.nodeClient = &http.Client{Transport: transport}
	n.onClose("connections for requests to other nodes", func(context.Context) error {
		transport.CloseIdleConnections()
		return nil
	})
}

// serveNode serves a connection of another node, and returns when it is closed.
func (n *Node) serveNode(conn net.Conn, node string) {
	if !n.isMember(node) {
		conn.Close()
		return
	}
	n.nodeListener.serve(conn)
}

// dialNode opens a connection to the node that is named in address, in place of a host.
func (n *Node) dialNode(ctx context.Context, _, address string) (net.Conn, error) {
	node, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	to, ok := n.members.address(node)
	if !ok {
		return nil, errNoAddress
	}
	return peer.DialHTTP(ctx, n.self, node, to)
}

// maxNodeAnswer is the most that is read of another node's answer.
const maxNodeAnswer = 16 << 20

// askNode sends a GET to another node, and returns the body of its answer.
func (n *Node) askNode(ctx context.Context, node, path string, query url.Values) ([]byte, error) {
	return n.requestNode(ctx, http.MethodGet, node, path, query, nil)
}

// requestNode sends a request with any method to another node, and returns the body of its answer.
func (n *Node) requestNode(ctx context.Context, method, node, path string, query url.Values, sent io.Reader) ([]byte, error) {
	u := url.URL{Scheme: "http", Host: node, Path: path, RawQuery: query.Encode()}
	request, err := http.NewRequestWithContext(ctx, method, u.String(), sent)
	if err != nil {
		return nil, err
	}
	response, err := n.nodeClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxNodeAnswer))
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %.200s", response.Status, body)
	}
	return body, nil
}

// askOthers sends a GET to all other nodes at the same time, and passes each answer to use, one after the
// other. It returns the nodes whose answers were used, and why the others are missing.
func (n *Node) askOthers(ctx context.Context, path string, query url.Values, use func(node string, body []byte) error) (answered []string, missing map[string]string) {
	ctx, cancel := context.WithTimeout(ctx, othersTimeout)
	defer cancel()
	var mu sync.Mutex
	var others sync.WaitGroup
	missing = map[string]string{}
	members, _ := n.members.all()
	for _, m := range members {
		if m.Name == n.cfg.Node.Name {
			continue
		}
		others.Go(func() {
			body, err := []byte(nil), errNodeFailed
			if m.State != cluster.Failed {
				body, err = n.askNode(ctx, m.Name, path, query)
			}
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				err = use(m.Name, body)
			}
			if err != nil {
				missing[m.Name] = err.Error()
				return
			}
			answered = append(answered, m.Name)
		})
	}
	others.Wait()
	return answered, missing
}

// othersTimeout is how long a node waits for the answers of the others.
const othersTimeout = 5 * time.Second

var errNodeFailed = errors.New("the node has failed")
