package prewarm

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"

	"rookery/internal/peer/mesh"
)

// The paths at which nodes tell each other of prewarming tasks.
const (
	recordsPath = "/prewarm"
	listPath    = "/prewarm/list"
)

// MeshPeers implements Peers with requests to the paths that Handle registers on the other nodes.
type MeshPeers struct{ Mesh *mesh.Mesh }

// Records implements Peers.
func (p MeshPeers) Records(ctx context.Context, node string) (records []Record, err error) {
	body, err := p.request(ctx, http.MethodGet, node, recordsPath, nil)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return records, json.NewDecoder(io.LimitReader(body, mesh.MaxBodyBytes)).Decode(&records)
}

// List implements Peers.
func (p MeshPeers) List(ctx context.Context, node, id string) (io.ReadCloser, error) {
	return p.request(ctx, http.MethodGet, node, listPath, url.Values{"id": {id}})
}

// Nudge implements Peers.
func (p MeshPeers) Nudge(ctx context.Context, node string) error {
	body, err := p.request(ctx, http.MethodPost, node, recordsPath, url.Values{"from": {p.Mesh.Self()}})
	if err == nil {
		body.Close()
	}
	return err
}

// request returns the body of another node's response, which the caller closes.
func (p MeshPeers) request(ctx context.Context, method, node, path string, query url.Values) (io.ReadCloser, error) {
	response, err := p.Mesh.Open(ctx, mesh.Request{Method: method, Node: node, Path: path, Query: query})
	if err != nil {
		return nil, err
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	response.Body.Close()
	return nil, fmt.Errorf("%s of %s: %s", path, node, response.Status)
}

// Handle registers the paths that MeshPeers requests. current returns nil until this node has opened its tasks.
func Handle(mux *http.ServeMux, current func() *Tasks) {
	handle := func(pattern string, serve func(*Tasks, http.ResponseWriter, *http.Request)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if tasks := current(); tasks != nil {
				serve(tasks, w, r)
			} else {
				http.Error(w, "the node is starting", http.StatusServiceUnavailable)
			}
		})
	}
	handle("GET "+recordsPath, func(tasks *Tasks, w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(tasks.Records()) // fails only if the other node has disconnected
	})
	handle("POST "+recordsPath, func(tasks *Tasks, w http.ResponseWriter, r *http.Request) {
		if err := tasks.Learn(r.Context(), r.FormValue("from")); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	handle("GET "+zonePath, func(tasks *Tasks, w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(zoneHost{tasks}.views(r.URL.Query())) // as above
	})
	handle("POST "+zonePath, func(tasks *Tasks, w http.ResponseWriter, r *http.Request) {
		if err := (zoneHost{tasks}).receive(r.Body); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	handle("DELETE "+zonePath, func(tasks *Tasks, _ http.ResponseWriter, r *http.Request) {
		tasks.Cancel(r.FormValue("id"))
	})
	handle("GET "+listPath, func(tasks *Tasks, w http.ResponseWriter, r *http.Request) {
		file, err := tasks.OpenList(r.FormValue("id"))
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		defer file.Close()
		if state, err := file.Stat(); err == nil { // so that the other node notices if a part is missing
			w.Header().Set("Content-Length", strconv.FormatInt(state.Size(), 10))
		}
		_, _ = io.Copy(w, file) // fails only if the other node has disconnected
	})
}
