package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/lib/cafile"
	"rookery/internal/lib/savedtext"
)

const (
	// requestTimeout bounds one request to a node, including the answer.
	requestTimeout = 10 * time.Second
	// leaseTimeout bounds a request that the council answers only after leases have expired.
	// cluster.lease is at most a minute.
	leaseTimeout = 2 * time.Minute
	// maxAnswerBytes is the most that is read of an answer.
	maxAnswerBytes = 16 << 20
)

// nodeFlags are the flags of commands that send requests to a node.
type nodeFlags struct {
	Config     string  `help:"The file of a node on this machine, for its address and token. The default is /etc/rookery/rookery.yaml, if it can be read." placeholder:"FILE"`
	Admin      baseURL `help:"The URL of a node's admin port. The default is the address in the node's file, or http://127.0.0.1:9080. Also $$ROOKERY_ADMIN." placeholder:"URL"`
	CA         string  `name:"ca" help:"PEM file of the CAs to trust for the admin port's certificate, instead of the system's. Also $$ROOKERY_ADMIN_CA." placeholder:"FILE"`
	Token      string  `help:"The node's admin token. Also $$ROOKERY_TOKEN, which other users of the machine cannot see." xor:"token" placeholder:"TOKEN"`
	TokenFile  string  `help:"A file with the admin token alone. Also $$ROOKERY_TOKEN_FILE." xor:"token" placeholder:"FILE"`
	ClientCert string  `help:"PEM file of a client certificate, if the admin port requires one (admin.tls.client_ca). Needs --client-key." placeholder:"FILE"`
	ClientKey  string  `help:"PEM file of the client certificate's key." placeholder:"FILE"`
	JSON       bool    `name:"json" help:"Print JSON instead of tables."`

	local localAdmin // from the node's file, if Admin is its address
}

// flagsFromEnvironment sets nodeFlags that are not on the command line from the environment. Kong's
// own env tags would not use getenv.
func flagsFromEnvironment(getenv func(string) (string, bool)) kong.Resolver {
	names := map[string]string{
		"admin": "ROOKERY_ADMIN", "token": "ROOKERY_TOKEN",
		"token-file": "ROOKERY_TOKEN_FILE", "ca": "ROOKERY_ADMIN_CA",
	}
	other := map[string]string{"token": "token-file", "token-file": "token"}
	return kong.ResolverFunc(func(c *kong.Context, _ *kong.Path, flag *kong.Flag) (any, error) {
		value, _ := getenv(names[flag.Name])
		if value == "" || isGiven(c, other[flag.Name]) {
			return nil, nil
		}
		if also, _ := getenv(names[other[flag.Name]]); also != "" {
			return nil, errors.New("ROOKERY_TOKEN and ROOKERY_TOKEN_FILE are both set: set one of them")
		}
		return value, nil
	})
}

// isGiven reports whether a flag is on the command line.
func isGiven(c *kong.Context, flag string) bool {
	return slices.ContainsFunc(c.Path, func(p *kong.Path) bool { return p.Flag != nil && p.Flag.Name == flag })
}

// baseURL is the URL of an admin listener, without a slash at its end.
type baseURL string

// UnmarshalText refuses an invalid URL, as a usage error.
func (b *baseURL) UnmarshalText(text []byte) error {
	u, err := url.Parse(string(text))
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.RawQuery != "" || u.User != nil {
		return fmt.Errorf("the admin address must be a URL like http://127.0.0.1:9080, not %q", text)
	}
	*b = baseURL(strings.TrimRight(string(text), "/"))
	return nil
}

// client sends requests to one node's admin listener.
type client struct {
	base  string
	token string
	http  http.Client
	// fault is an error in the files of the flags. Every request fails with it.
	fault error
	// fileErrors are those of the node's file. They may be why the address or the token is wrong.
	fileErrors config.Errors
}

// client returns a client for the node of the flags. It uses no proxy and follows no redirects, so
// that only the node receives the token.
func (f *nodeFlags) client() *client {
	secure, err := f.tls()
	token := cmp.Or(strings.TrimSpace(f.Token), f.local.token) // a variable from a Secret often ends with a line break
	if f.TokenFile != "" && err == nil {
		if token, err = readSecret(f.TokenFile); err != nil {
			err = fmt.Errorf("--token-file or ROOKERY_TOKEN_FILE: %w", err)
		}
	}
	if strings.ContainsAny(token, "\r\n") && err == nil {
		err = errors.New("the token has several lines: give the admin token alone")
	}
	return &client{
		base: string(f.Admin), token: token, fault: cmp.Or(f.local.fault, err), fileErrors: f.local.fileErrors,
		http: http.Client{
			Timeout:       requestTimeout,
			Transport:     &http.Transport{TLSClientConfig: secure},
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
}

// withFileErrors adds the errors in the node's file to an error that they may have caused.
func (c *client) withFileErrors(err error) error {
	if len(c.fileErrors) == 0 {
		return err
	}
	return fmt.Errorf("%w. The node's file has a fault: %s", err, c.fileErrors[0].Error())
}

func loadPair(certFile, keyFile string) (pair tls.Certificate, err error) {
	cert, err := os.ReadFile(certFile)
	if err != nil {
		return pair, err
	}
	key, err := os.ReadFile(keyFile)
	if err != nil {
		return pair, err
	}
	return tls.X509KeyPair(savedtext.PEM(cert), savedtext.PEM(key))
}

// tls returns the TLS configuration of the flags.
func (f *nodeFlags) tls() (*tls.Config, error) {
	roots, err := cafile.Read(f.CA)
	if err != nil {
		return nil, fmt.Errorf("--ca or ROOKERY_ADMIN_CA: %w", err)
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	if f.CA == "" {
		f.local.trust(c)
	}
	if f.ClientCert != "" || f.ClientKey != "" {
		pair, err := loadPair(f.ClientCert, f.ClientKey)
		if err != nil {
			return nil, fmt.Errorf("--client-cert and --client-key: %w", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// withLeaseTimeout sets a timeout that is longer than any lease, and returns the client.
func (c *client) withLeaseTimeout() *client {
	c.http.Timeout = leaseTimeout
	return c
}

func (c *client) close() { c.http.CloseIdleConnections() }

// errNoAnswer means that no server answers at the address.
var errNoAnswer = errors.New("no answer")

// get sends a GET for path and decodes the answer into v. A status other than 200 and those in also
// is an error.
func (c *client) get(ctx context.Context, path string, v any, also ...int) error {
	return c.do(ctx, http.MethodGet, path, nil, v, also...)
}

// post sends a POST with body as JSON, or without a body if it is nil. Otherwise it is like get.
func (c *client) post(ctx context.Context, path string, body, v any, also ...int) error {
	if body == nil {
		return c.do(ctx, http.MethodPost, path, nil, v, also...)
	}
	text, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("request to %s: %w", c.base, err)
	}
	return c.do(ctx, http.MethodPost, path, bytes.NewReader(text), v, also...)
}

// send sends a request with the token. The caller closes the body of the response.
func (c *client) send(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	if c.fault != nil {
		return nil, c.fault
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err != nil {
		return nil, fmt.Errorf("request to %s: %w", c.base, err)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return nil, c.withFileErrors(fmt.Errorf("%w from the admin port at %s (is the node running, "+
			"and is --admin or ROOKERY_ADMIN correct?): %w", errNoAnswer, c.base, cause(err)))
	}
	return res, nil
}

func (c *client) do(ctx context.Context, method, path string, send io.Reader, v any, also ...int) error {
	res, err := c.send(ctx, method, path, send)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(io.LimitReader(res.Body, maxAnswerBytes))
	if err != nil {
		return fmt.Errorf("read the answer of %s%s: %w", c.base, path, err)
	}
	if res.StatusCode != http.StatusOK && !slices.Contains(also, res.StatusCode) {
		return c.answerError(path, res, body)
	}
	if err := json.Unmarshal(body, v); err != nil {
		return c.notAdminError(path, res)
	}
	return nil
}

// answerError returns the error of an answer that is not successful, for the user of the command.
func (c *client) answerError(path string, res *http.Response, body []byte) error {
	var failure admin.Failure
	if err := json.Unmarshal(body, &failure); err != nil || failure.Error.Code == "" {
		return c.notAdminError(path, res)
	}
	if res.StatusCode != http.StatusUnauthorized {
		return fmt.Errorf("%s: %s", c.base, failure.Error.Message)
	}
	if len(c.fileErrors) > 0 {
		return c.withFileErrors(fmt.Errorf("%s requires the node's admin token: set --token-file, ROOKERY_TOKEN_FILE "+
			"or ROOKERY_TOKEN, or correct the file", c.base))
	}
	if c.token == "" {
		return fmt.Errorf("%s requires the node's admin token: set --token-file, ROOKERY_TOKEN_FILE or ROOKERY_TOKEN; "+
			"on the node's machine, use sudo or --config", c.base)
	}
	return fmt.Errorf("%s refused the token: it must be the node's admin.token, or one of admin.tokens", c.base)
}

// notAdminError returns the error for an answer that is not from an admin listener.
func (c *client) notAdminError(path string, res *http.Response) error {
	return fmt.Errorf("%s%s does not answer like a rookery admin API (status %d, %q); "+
		"use the admin port, not the port for clients",
		c.base, path, res.StatusCode, res.Header.Get("Content-Type"))
}

// cause returns err without the method and URL that net/http adds, because the caller's message has
// them.
func cause(err error) error {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		return wrapped.Err
	}
	return err
}
