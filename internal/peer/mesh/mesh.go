// Package mesh is HTTP between the nodes of a cluster. It owns the server, the client, and the list of members that
// requests go to. The package defines no HTTP paths: each feature registers its own paths and defines their formats.
// The package neither listens nor authenticates: it gets its connections from the peer server, which has already
// checked the other node's certificate.
package mesh

import (
	"context"
	"encoding/json"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"time"
)

// Options are the settings of a Mesh.
type Options struct {
	Self    string // this node's name
	Members *Members
	// Dial opens an authenticated connection to a node at its peer address.
	Dial func(ctx context.Context, node, address string) (net.Conn, error)
	Log  *slog.Logger
}

// Mesh serves the requests of other nodes, and sends requests to them. It is safe for concurrent use.
type Mesh struct {
	options  Options
	mux      *http.ServeMux
	listener *listener
	server   *http.Server
	client   *http.Client
}

// New returns a Mesh without paths. It starts nothing.
func New(o Options) *Mesh {
	m := &Mesh{options: o, mux: http.NewServeMux(), listener: newListener()}
	m.server = &http.Server{
		Handler: m.mux, ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute,
		ErrorLog: slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug),
	}
	m.client = &http.Client{
		Transport: &http.Transport{DialContext: m.DialContext, IdleConnTimeout: time.Minute, MaxIdleConnsPerHost: 1},
	}
	return m
}

// Self returns this node's name.
func (m *Mesh) Self() string { return m.options.Self }

// Members returns the members of the cluster, this node included.
func (m *Mesh) Members() *Members { return m.options.Members }

// Mux returns the router for the requests of other nodes. Register all paths before Serve, because other nodes may
// interpret a 404 to mean that this node's release lacks the feature.
func (m *Mesh) Mux() *http.ServeMux { return m.mux }

// HandleJSON registers a GET handler for path. The handler calls reply with the request's query, and responds with the
// result as JSON.
func (m *Mesh) HandleJSON(path string, reply func(url.Values) any) {
	m.mux.HandleFunc("GET "+path, func(w http.ResponseWriter, r *http.Request) {
		body, err := json.Marshal(reply(r.URL.Query()))
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		_, _ = w.Write(body) // fails only if the other node has disconnected
	})
}

// Serve serves the connections that are passed to ServeConn. It returns http.ErrServerClosed after Shutdown or Close.
func (m *Mesh) Serve() error { return m.server.Serve(m.listener) }

// ServeConn serves a connection of another node, and returns when it is closed. The caller has checked that the
// node is a member.
func (m *Mesh) ServeConn(conn net.Conn) { m.listener.serve(conn) }

// Shutdown closes the idle connections to other nodes, stops serving, and waits until the running requests have
// finished or ctx ends.
func (m *Mesh) Shutdown(ctx context.Context) error {
	m.client.CloseIdleConnections()
	return m.server.Shutdown(ctx)
}

// Close is like Shutdown, but cuts off running requests.
func (m *Mesh) Close() error {
	m.client.CloseIdleConnections()
	return m.server.Close()
}
