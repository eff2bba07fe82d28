package yatagarasu

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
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
	log     bytes.Buffer // read it once the process has ended
	*nodes.Child
}

// start starts the program on a file, as Yatagarasu was started, and waits until it is ready.
func start(t *testing.T, p testbed, file string) *process {
	t.Helper()
	config, environment := p.file(t, file)
	cmd := exec.Command(os.Getenv(program), "--config", config)
	cmd.Env = slices.Concat(environment, []string{
		"AWS_EC2_METADATA_DISABLED=true", "TMPDIR=" + p.dir, "GOCOVERDIR=" + os.Getenv("GOCOVERDIR"),
	})
	s := &process{t: t, testbed: p, config: config}
	cmd.Stdout, cmd.Stderr = &s.log, &s.log
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s:\n%s", file, s.log.Bytes()[max(0, s.log.Len()-3000):])
		}
	})
	s.Child = nodes.Background(t, cmd)
	s.until("ready", func() bool { return s.send("GET", "/ready", "", "").Status == 200 })
	return s
}

// until waits for something that the process does.
func (s *process) until(what string, is func() bool) {
	s.t.Helper()
	testkit.Wait{Every: 20 * time.Millisecond}.Until(s.t, what, func() bool {
		holds := is()
		if !holds && !s.Running() {
			s.t.Fatalf("it ended: %v", s.Cmd.ProcessState)
		}
		return holds
	})
}

var client = &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// send sends a request to the clients' port. header is "Name: value", or "". The status is 0 if there is no answer.
func (s *process) send(method, path, header, body string) web.Response {
	options := []web.Option{web.Body(body)}
	if name, value, ok := strings.Cut(header, ": "); ok {
		options = append(options, web.Header(name, value))
	}
	return web.Try(s.t.Context(), client.Do, method, fmt.Sprintf("http://127.0.0.1:%d%s", s.testbed.port, path), options...).In(s.t)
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
