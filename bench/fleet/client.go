package fleet

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rookery/admin"
	"rookery/internal/serve/upload"
	"rookery/internal/testkit/nodes"
)

const (
	putBytes       = 100
	requestTimeout = 30 * time.Second
	// adminToken is the token that package nodes configures.
	adminToken = "bench"
)

// client sends requests to the nodes of a cluster over persistent connections. It is safe for concurrent use.
type client struct {
	http  *http.Client
	token string
	puts  atomic.Int64
}

func newClient() *client {
	// Signing with HMAC fails only for a key that is not a []byte.
	token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"sub": "bench"}).SignedString([]byte(secret))
	transport := &http.Transport{MaxIdleConnsPerHost: writers}
	return &client{http: &http.Client{Transport: transport, Timeout: requestTimeout}, token: token}
}

// put writes an object with a new name.
func (c *client) put(ctx context.Context, n *nodes.Process) error {
	url := fmt.Sprintf("http://%s/%s/written/%d", n.Client, bucket, c.puts.Add(1))
	_, err := c.do(ctx, http.MethodPut, url, c.token, strings.Repeat("x", putBytes))
	return err
}

// list lists the unchanged folder, and checks the number of its names.
func (c *client) list(ctx context.Context, n *nodes.Process) error {
	url := fmt.Sprintf("http://%s/%s?list-type=2&prefix=%s", n.Client, bucket, listedFolder)
	page, err := c.do(ctx, http.MethodGet, url, c.token, "")
	if err != nil {
		return err
	}
	if names := bytes.Count(page, []byte("<Key>")); names != listedNames {
		return fmt.Errorf("GET %s: got %d names, want %d", url, names, listedNames)
	}
	return nil
}

// view returns a node's view of its cluster.
func (c *client) view(ctx context.Context, n *nodes.Process) (view admin.Cluster, err error) {
	text, err := c.do(ctx, http.MethodGet, "http://"+n.Admin+"/admin/cluster", adminToken, "")
	if err == nil {
		err = json.Unmarshal(text, &view)
	}
	return view, err
}

// do returns the body of a response with the status 200. It fails for a write whose purge is pending, because such a
// write has not waited for all nodes.
func (c *client) do(ctx context.Context, method, url, token, body string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := c.http.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	switch {
	case response.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s %s: %s: %s", method, url, response.Status, text)
	case response.Header.Get(upload.PurgeField) == "pending":
		return nil, fmt.Errorf("%s %s: the purge is pending", method, url)
	}
	return text, err
}
