package main

import (
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
)

// asNewUser gives the test's processes an empty cache folder and no settings of AWS, and returns the folder.
func asNewUser(t *testing.T) string {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	folder := filepath.Join(t.TempDir(), "Ann's ${cache}")
	t.Setenv("XDG_CACHE_HOME", folder)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	return folder
}

// servingBucket starts serve, and waits until it has printed everything.
func servingBucket(t *testing.T, s3 *s3test.Server, bucket string, flags ...string) *child {
	t.Helper()
	c := begin(t, append([]string{"serve", bucket, "--endpoint", s3.URL, "--port", "0"}, flags...)...)
	testkit.Until(t, "the hints", func() bool { c.mustRun(); return strings.Contains(c.stdout.String(), "Ctrl-C") })
	return c
}

// printed returns the first group of a pattern in the output.
func (c *child) printed(pattern string) string {
	c.t.Helper()
	found := regexp.MustCompile(pattern).FindStringSubmatch(c.stdout.String())
	if found == nil {
		c.t.Fatalf("no %s in:\n%s", pattern, c.stdout)
	}
	return found[1]
}

// pasted runs a printed command in a shell.
func (c *child) pasted(command string) string {
	c.t.Helper()
	shell := exec.Command("sh", "-c", c.printed(`(?m)^  (.*`+command+` .*)$`))
	shell.Env = c.Cmd.Env
	out, err := shell.CombinedOutput()
	if err != nil {
		c.t.Fatalf("%v: %v: %s", shell.Args, err, out)
	}
	return string(out)
}

// answered returns the status and the X-Cache of a request. host is "" for that of the URL.
func answered(t *testing.T, method, url, host string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host, req.Close = host, true
	return outcomeOf(t, req)
}

// outcomeOf sends a request, and returns the response's status and X-Cache.
func outcomeOf(t *testing.T, req *http.Request) string {
	t.Helper()
	res, err := new(http.Transport).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	io.Copy(io.Discard, res.Body)
	return strings.TrimSpace(strconv.Itoa(res.StatusCode) + " " + res.Header.Get("X-Cache"))
}

func TestServeABucket(t *testing.T) {
	asNewUser(t)
	s3 := s3test.Start(t)
	s3.Put(pattern.Object{Bucket: "acme", Key: "img/", Version: "1"}, s3test.Meta{})
	s3.Put(pattern.Object{Bucket: "acme", Key: "img/a b+$(c)&'ü.jpg", Version: "1", Size: 100}, s3test.Meta{})
	c := servingBucket(t, s3, "s3://acme", "--ttl", "1h")
	c.printed(`(because no AWS credentials were found)`)
	object, page := c.printed(`curl .* (http://127\.0\.0\.1:\d+/acme/img/[\w%.]+)\n`), c.printed(`web UI at (\S+)`)
	for i, exchange := range [][4]string{
		{"GET", object, "", "200 MISS"},
		{"GET", object, "localhost", "200 HIT"},
		{"GET", object, "page.test", "403"},
		{"DELETE", object, "", "405"},
		{"GET", page, "", "200"},
		{"POST", page + "admin/cache/purge/acme", "", "401"},
	} {
		if got := answered(t, exchange[0], exchange[1], exchange[2]); got != exchange[3] {
			t.Errorf("step %d: %q gave %s", i, exchange, got)
		}
	}
	if file, err := os.Stat(filepath.Join(c.printed(`cache  up to .* in (.*)`), "admin-token")); err != nil || file.Mode().Perm() != 0o600 {
		t.Errorf("the token's file: %v, %v", file, err)
	}

	// A second node for the same bucket is refused, and leaves the token of the first alone.
	token := c.pasted("cat")
	second := begin(t, "serve", "s3://acme/", "--endpoint", s3.URL+"/", "--port", "0")
	second.exits(exitFailed)
	if want := "process " + strconv.Itoa(c.Cmd.Process.Pid) +
		" already serves s3://acme/"; !strings.Contains(second.stderr.String(), want) || c.pasted("cat") != token {
		t.Errorf("the second node: %s", second.stderr)
	}
	second = begin(t, "serve", "s3://other", "--endpoint", s3.URL, "--port", c.printed(`at http://127\.0\.0\.1:(\d+)`))
	second.exits(exitFailed)
	if !strings.Contains(second.stderr.String(), "address already in use: choose another port with --port") {
		t.Errorf("a port in use: %s", second.stderr)
	}

	flags := []string{"reload", "--admin", c.printed(`--admin (\S+)`), "--token", strings.TrimSpace(token)}
	if r := rookery(t, nil, flags...); r.code != exitDone {
		t.Errorf("a reload without a file: %+v", r)
	}
	for command, want := range map[string]string{"status": "ready    yes", "savings": "acme", "purge": "complete"} {
		if out := c.pasted(command); !strings.Contains(out, want) {
			t.Errorf("%s: %s", command, out)
		}
	}
	if got := answered(t, "GET", object, ""); got == "200 HIT" {
		t.Errorf("after the purge: %s", got)
	}
	c.signal(syscall.SIGINT)
	c.exits(exitDone)

	c = servingBucket(t, s3, "s3://acme", "--anonymous", "--ttl", "1h")
	if got := answered(t, "GET", c.printed(`curl .* (http\S+)`), ""); got != "200 HIT" || c.pasted("cat") == token {
		t.Errorf("after a restart: %s, or the same token", got)
	}
}

func TestServeAFolderWithCredentials(t *testing.T) {
	asNewUser(t)
	hup := make(chan os.Signal, 1)
	signal.Notify(hup, syscall.SIGHUP) // under nohup, the node would inherit that the signal is ignored
	defer signal.Stop(hup)
	t.Setenv("AWS_ACCESS_KEY_ID", "AKID")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "SECRET")
	t.Setenv("AWS_REGION", "eu-west-1")
	s3 := s3test.Start(t)
	for _, key := range []string{"team-a/x", "team-ab"} {
		s3.Put(pattern.Object{Bucket: "acme", Key: key, Version: "1", Size: 100}, s3test.Meta{})
	}
	c := servingBucket(t, s3, "s3://acme/team-a")
	object := c.printed(`curl .* (http\S+/acme/x)\n`)
	got, outside := answered(t, "GET", object, ""), answered(t, "GET", strings.TrimSuffix(object, "x")+"team-ab", "")
	if got != "200 MISS" || !strings.HasPrefix(outside, "404") {
		t.Errorf("%s, and outside of the folder %s", got, outside)
	}
	for _, r := range s3.Requests() {
		signature := r.Header.Get("Authorization")
		if !strings.Contains(signature, "AKID/") || !strings.Contains(signature, "/eu-west-1/") {
			t.Errorf("%v is signed with %q", r, signature)
		}
	}
	c.signal(syscall.SIGHUP)
	c.exits(-1)
}

func TestServeUsage(t *testing.T) {
	const s3 = " --endpoint http://127.0.0.1:1"
	for args, want := range map[string]string{
		"":                                            "s3://BUCKET, or --config",
		"rookery.yaml":                                "goes after --config",
		"s3://" + s3:                                  "want s3://BUCKET",
		"s3://* --anonymous" + s3:                     "only for credentials",
		"s3://b/img/*" + s3:                           "without wildcards",
		"s3://a:b" + s3:                               `the bucket: "a:b"`,
		"s3://b/../x" + s3:                            "the prefix: has a .. segment",
		"s3://b --port 65536" + s3:                    "--port",
		"s3://b --endpoint 127.0.0.1:9000":            "--endpoint: want a URL",
		"s3://b --config f" + s3:                      "--config goes without",
		"--config f --profile p":                      "--config goes without",
		"hf:// --profile p" + s3:                      "no --profile",
		"--config f --ttl 1h":                         "--config goes without",
		"hf:// --ttl 1h" + s3:                         "no --ttl",
		"s3://b --ttl 60" + s3:                        "--ttl: want a duration",
		"s3://b --cache-profile exclusive" + s3:       "want followed, immutable, lakehouse or strict",
		"s3://b --ttl 1h --cache-profile strict" + s3: "--ttl goes without",
		"--config f --port 1":                         "--config goes without",
	} {
		if r := rookery(t, nil, strings.Fields("serve "+args)...); r.code != exitUsage || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: %+v", args, r)
		}
	}
	if err := (&bucketFlags{Bucket: &bucketURL{name: "b"}, Endpoint: new("")}).check(); err == nil {
		t.Error("an empty endpoint is accepted")
	}
}

func TestCacheTakesAQuarterOfTheDisk(t *testing.T) {
	for free, want := range map[int64]int64{0: 512 << 20, 9 << 30: 2 << 30, 1 << 40: 10 << 30} {
		if got := shareOf(free, mostDiskBytes); got != want {
			t.Errorf("%d bytes are free: %d, want %d", free, got, want)
		}
	}
}

func TestAdminPortAvoidsOneInUse(t *testing.T) {
	taken, port, err := listenLoopback(0)
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	requested := port - adminOffset
	clients, admin, err := choosePorts(&requested)
	if err != nil {
		t.Skipf("another program has the port: %v", err)
	}
	if clients != requested || admin == port || admin == 0 {
		t.Errorf("ports %d and %d, and %d is in use", clients, admin, port)
	}
}
