package yatagarasu

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/web"
)

// program names the environment variable that holds the program's path.
const program = "ROOKERY_YATAGARASU"

// secret is the value of all variables in the files.
const secret = "0123456789abcdef0123456789abcdef"

// process is a node that runs on an old file.
type process struct {
	t       *testing.T
	testbed testbed
	config  string
	*nodes.Process
}

// start starts the program on a file, as Yatagarasu was started, and waits until it is ready.
func start(t *testing.T, p testbed, file string) *process {
	t.Helper()
	config, environment := p.file(t, file)
	cmd := exec.Command(os.Getenv(program), "--config", config)
	cmd.Env = slices.Concat(environment, []string{
		"AWS_EC2_METADATA_DISABLED=true", "TMPDIR=" + p.dir, "GOCOVERDIR=" + os.Getenv("GOCOVERDIR"),
	})
	node := nodes.Custom(t, filepath.Base(file), fmt.Sprint("127.0.0.1:", p.port), fmt.Sprint("127.0.0.1:", p.admin))
	testkit.Must(t, node.Exec(cmd))
	s := &process{t: t, testbed: p, config: config, Process: node}
	s.Until(t, "ready", func() bool { return s.send("GET", "/ready", "", "").Status == 200 })
	return s
}

var client = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// send sends a request to the clients' port. header is "Name: value", or "". The status is 0 if there is no answer.
func (s *process) send(method, path, header, body string) web.Response {
	options := []web.Option{web.Body(body)}
	if name, value, ok := strings.Cut(header, ": "); ok {
		options = append(options, web.Header(name, value))
	}
	return web.Try(s.t.Context(), client.Do, method, "http://"+s.Client+path, options...).In(s.t)
}

// want checks an answer's status and that its body has a text.
func (s *process) want(method, path, header string, status int, has string) {
	s.t.Helper()
	s.send(method, path, header, "").StatusIs(status).BodyContains(has)
}

// token signs a token with claims, which are pairs of names and values.
func token(claims ...string) string {
	all := web.Claims{"sub": "ann", "exp": time.Now().Add(time.Hour).Unix()}
	for i := 0; i < len(claims); i += 2 {
		all[claims[i]] = claims[i+1]
	}
	return web.Token(secret, all)
}
