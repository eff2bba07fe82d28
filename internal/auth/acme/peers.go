package acme

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"rookery/internal/peer/mesh"
)

// The paths between nodes. A node without ACME answers 404, and so never gets a key.
const (
	statePath = "/acme/state"
	// changedPath makes a node fetch the state of the node in the query. It answers when it has stored it.
	changedPath = "/acme/changed"
)

const fetchTimeout = 4 * time.Second

// Register serves this node's state to other nodes. The mesh has authenticated them, and encrypts the keys.
func (m *Manager) Register() {
	m.o.Mesh.HandleJSON(statePath, func(url.Values) any { return m.snapshot() })
	m.o.Mesh.Mux().HandleFunc("GET "+changedPath, func(w http.ResponseWriter, r *http.Request) {
		if _, err := m.fetch(r.Context(), r.URL.Query().Get("node")); err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
		}
	})
}

// Prepare asks the other nodes for the certificate if this node needs one. Call it before the node reports that it is
// ready, so that the clients of a new node do not get the self-signed certificate.
func (m *Manager) Prepare(ctx context.Context) {
	if m.isDue() {
		m.fetchAll(ctx)
	}
}

// fetch merges the state of one node, and reports whether that node has the same subject.
func (m *Manager) fetch(ctx context.Context, node string) (sameSubject bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	response, err := m.o.Mesh.Open(ctx, mesh.Request{Method: http.MethodGet, Node: node, Path: statePath})
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return false, nil
	}
	if response.StatusCode != http.StatusOK {
		return false, fmt.Errorf("%s answers %s", node, response.Status)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, mesh.MaxBodyBytes))
	if err != nil {
		return false, err
	}
	defer m.save()
	return m.receive(node, body)
}

// fetchAll merges the states of all other nodes, and returns those that have the same subject.
func (m *Manager) fetchAll(ctx context.Context) (sameSubject []string) {
	defer m.save()
	m.o.Mesh.GetFromOthers(ctx, statePath, nil, func(node string, body []byte) error {
		same, err := m.receive(node, body)
		if same {
			sameSubject = append(sameSubject, node)
		}
		return err
	})
	return sameSubject
}

func (m *Manager) receive(node string, body []byte) (sameSubject bool, err error) {
	s, err := parseState(body)
	if err != nil {
		return false, fmt.Errorf("the state of %s: %w", node, err)
	}
	if m.merge(s) {
		m.o.Log.Info("a new certificate is in use", "from", node, "expires", s.certificate.Leaf.NotAfter)
	}
	return s.Subject == m.subject, nil
}

// publish stores this node's state, and makes the other nodes fetch it. It returns those that have not, sorted.
func (m *Manager) publish(ctx context.Context) (missed []string) {
	m.save()
	_, missing := m.o.Mesh.GetFromOthers(ctx, changedPath, url.Values{"node": {m.o.Mesh.Self()}},
		func(string, []byte) error { return nil })
	return slices.Sorted(maps.Keys(missing))
}

// isOrderer fetches what other nodes have, and reports whether orders are this node's task.
//
// They are the leader's. A leader with another subject or without ACME would never order what this node needs, so
// then they are the task of the first node by name that has this subject. Without a leader no node orders, because
// this one may be cut off from a node that does.
func (m *Manager) isOrderer(ctx context.Context) bool {
	self, leader := m.o.Mesh.Self(), m.o.Leader()
	if leader != self && leader != "" {
		sameSubject, err := m.fetch(ctx, leader)
		if err != nil {
			m.o.Log.Debug("fetching the certificate from the leader failed", "leader", leader, "err", err)
		}
		if sameSubject || err != nil {
			return false
		}
	}
	others := m.fetchAll(ctx)
	if leader == "" || m.o.Leader() != leader {
		return false
	}
	return leader == self || slices.Min(append(others, self)) == self
}
