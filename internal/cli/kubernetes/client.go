// Package kubernetes does what the Helm chart's init container and Jobs need from Kubernetes' API: it
// reads a machine's zone, and replaces outdated pods one by one. Nodes never use it.
//
// It sends five kinds of requests, so it does without client-go, which would be in every node's binary.
package kubernetes

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"rookery/internal/lib/cafile"
	"rookery/internal/lib/pause"
)

const (
	requestTimeout = 10 * time.Second
	maxAnswerBytes = 64 << 20
)

// Client sends requests to the API server as a pod's service account.
type Client struct {
	// Interval is the pause before a request is repeated.
	Interval time.Duration

	server  string
	account string
	http    *http.Client
}

// InCluster returns a client for the API server in a pod's environment. account is the folder with the
// service account's files token and ca.crt. The caller closes the client.
func InCluster(getenv func(string) (string, bool), account string) (*Client, error) {
	host, _ := getenv("KUBERNETES_SERVICE_HOST")
	port, _ := getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New("KUBERNETES_SERVICE_HOST or KUBERNETES_SERVICE_PORT is not set: " +
			"this command runs in a pod")
	}
	ca, err := os.ReadFile(filepath.Join(account, "ca.crt"))
	if err != nil {
		return nil, fmt.Errorf("read the cluster's CA: %w", err)
	}
	roots, err := cafile.Parse(ca)
	if err != nil {
		return nil, fmt.Errorf("ca.crt in %s %w", account, err)
	}
	return &Client{
		Interval: time.Second, server: "https://" + net.JoinHostPort(host, port), account: account,
		http: &http.Client{
			Timeout: requestTimeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}},
		},
	}, nil
}

// Close closes the client's connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// call sends body as JSON and decodes the answer into result. Both may be nil.
func (c *Client) call(ctx context.Context, method, path string, body, result any) error {
	request, err := c.newRequest(ctx, method, path, body)
	if err != nil {
		return err
	}
	response, err := c.http.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	answer := json.NewDecoder(io.LimitReader(response.Body, maxAnswerBytes))
	if response.StatusCode >= http.StatusMultipleChoices {
		var status struct{ Message string }
		_ = answer.Decode(&status) // a proxy's answer may have no message
		return fmt.Errorf("%s %s: %s: %s", method, path, response.Status, status.Message)
	}
	if result == nil {
		return nil
	}
	if err := answer.Decode(result); err != nil {
		return fmt.Errorf("%s %s: read the answer: %w", method, path, err)
	}
	return nil
}

func (c *Client) newRequest(ctx context.Context, method, path string, body any) (*http.Request, error) {
	token, err := os.ReadFile(filepath.Join(c.account, "token")) // each time: the kubelet renews it
	if err != nil {
		return nil, fmt.Errorf("read the service account's token: %w", err)
	}
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	request, err := http.NewRequestWithContext(ctx, method, c.server+path, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	request.Header.Set("Content-Type", "application/json")
	return request, nil
}

// retry repeats try until it succeeds or the timeout has passed, and returns its last error. Refusals are
// repeated too, because a new role takes a moment to apply.
func (c *Client) retry(ctx context.Context, timeout time.Duration, try func() error) error {
	end := time.Now().Add(timeout)
	for {
		err := try()
		if err == nil || time.Now().After(end) {
			return err
		}
		if err := pause.For(ctx, c.Interval); err != nil {
			return err
		}
	}
}

// metadata has the fields of ObjectMeta that this package reads.
type metadata struct {
	Name              string
	UID               string
	Generation        int64
	Labels            map[string]string
	DeletionTimestamp string
}
