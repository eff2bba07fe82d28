package mesh

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"rookery/cluster"
)

// gatherTimeout is how long a node waits for the responses of all other nodes.
const gatherTimeout = 5 * time.Second

// ErrNodeFailed is the reason why a failed member has given no response.
var ErrNodeFailed = errors.New("the node has failed")

var errNodeSilent = errors.New("the node has not responded in time")

// GetFromOthers sends a GET to all other nodes concurrently. It passes each response body to the given callback, one
// call at a time. It returns the nodes for which the callback succeeded, and an error message for each remaining node.
func (m *Mesh) GetFromOthers(
	ctx context.Context, path string, query url.Values, use func(node string, body []byte) error,
) (used []string, missing map[string]string) {
	used, errs := m.sendToOthers(ctx, Request{Method: http.MethodGet, Path: path, Query: query}, use)
	missing = map[string]string{}
	for node, err := range errs {
		missing[node] = err.Error()
	}
	return used, missing
}

// PostToOthers sends a POST without a body to all other nodes concurrently. It waits until each has responded or
// failed.
func (m *Mesh) PostToOthers(ctx context.Context, path string, query url.Values) {
	post := Request{Method: http.MethodPost, Path: path, Query: query}
	m.sendToOthers(ctx, post, func(string, []byte) error { return nil })
}

// sendToOthers sends a request without a body to all other nodes.
func (m *Mesh) sendToOthers(
	ctx context.Context, r Request, use func(node string, body []byte) error,
) (used []string, missing map[string]error) {
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	var mu sync.Mutex
	var others sync.WaitGroup
	missing = map[string]error{}
	members, _ := m.Members().All()
	for _, member := range members {
		if member.Name == m.Self() {
			continue
		}
		others.Go(func() {
			body, err := []byte(nil), ErrNodeFailed
			if member.State != cluster.Failed {
				body, err = m.Do(ctx, Request{Method: r.Method, Node: member.Name, Path: r.Path, Query: r.Query})
			}
			if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
				err = errNodeSilent
			}
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				err = use(member.Name, body)
			}
			if err != nil {
				missing[member.Name] = err
				return
			}
			used = append(used, member.Name)
		})
	}
	others.Wait()
	return used, missing
}

// Reply is one node's value, or the reason why there is none.
type Reply[T any] struct {
	Node  string
	Value T // zero if Err is not nil
	Err   error
}

// Gather requests a value from all other nodes, and returns the replies together with this node's own value, sorted by
// node name. The other nodes must serve the path with HandleJSON.
func Gather[T any](ctx context.Context, m *Mesh, path string, query url.Values, own T) []Reply[T] {
	all := []Reply[T]{{Node: m.Self(), Value: own}}
	get := Request{Method: http.MethodGet, Path: path, Query: query}
	_, missing := m.sendToOthers(ctx, get, func(node string, body []byte) error {
		r := Reply[T]{Node: node}
		err := json.Unmarshal(body, &r.Value)
		if err == nil {
			all = append(all, r)
		}
		return err
	})
	for node, reason := range missing {
		all = append(all, Reply[T]{Node: node, Err: reason})
	}
	slices.SortFunc(all, func(a, b Reply[T]) int { return strings.Compare(a.Node, b.Node) })
	return all
}
