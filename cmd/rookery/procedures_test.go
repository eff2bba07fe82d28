package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/manual"
	"rookery/internal/testkit/s3test"
)

// procedures are three nodes on which the commands of the manual are run.
type procedures struct {
	*machines
	dir  string          // where the commands run
	done map[string]bool // the commands of the sections; true for those that have run
}

// The sections whose procedures TestProcedures follows.
var procedureSections = []string{"Purge after a deployment", "Plan capacity", "When S3 fails", "When nodes are away"}

// exampleAdmin is the address in the manual, which the test replaces by a node's.
const exampleAdmin = "https://rookery-admin.example.com:9080"

func newProcedures(t *testing.T) *procedures {
	t.Helper()
	var page manual.Text
	for _, name := range []string{"operations.md", "capacity.md", "purge.md"} {
		text, err := manual.Read("../../docs/guide/" + name)
		if err != nil {
			t.Fatal(err)
		}
		page += text
	}
	p := &procedures{dir: t.TempDir(), done: map[string]bool{}}
	for _, title := range procedureSections {
		section, err := page.Section(title)
		if err != nil {
			t.Fatal(err)
		}
		for _, command := range append(section.Commands(), section.Mentioned()...) {
			p.done[command] = false
		}
	}
	program := fmt.Sprintf("#!/bin/sh\n%s=1 exec '%s' \"$@\"\n", asRookery, os.Args[0])
	for name, text := range map[string]string{"rookery": program, "admin-token": token, "ci-token": "of-ci"} {
		if err := os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	p.machines = (&machines{t: t, buckets: `
  - {name: products, s3: {bucket: products, endpoint: "S3", anonymous: true}, auth: {enabled: false}}
  - {name: waived, s3: {bucket: b, endpoint: "S3", anonymous: true}, auth: {enabled: false}, cache: {stale_without_lease: true}}
`}).start()
	return p
}

// run runs commands of the manual in one shell, for one node. They read input, and NAME is the first node.
func (p *procedures) run(t *testing.T, n *machine, input string, commands ...string) (output string, err error) {
	t.Helper()
	for _, command := range commands {
		if _, known := p.done[command]; !known {
			t.Fatalf("the manual lacks %q", command)
		}
		p.done[command] = true
	}
	script := strings.NewReplacer(exampleAdmin, n.operators, "NAME", p.nodes[0].name).Replace(strings.Join(commands, "\n"))
	c := exec.CommandContext(t.Context(), "bash", "-ec", script)
	c.Dir, c.Stdin = p.dir, strings.NewReader(input)
	c.Env = append(os.Environ(), "PATH="+p.dir+":"+os.Getenv("PATH"), "CI_JOB_ID=17",
		"ROOKERY_ADMIN="+n.operators, "ROOKERY_TOKEN_FILE=admin-token")
	text, err := c.CombinedOutput()
	return string(text), err
}

// must is run for commands that have to succeed and print a text.
func (p *procedures) must(t *testing.T, n *machine, input, want string, commands ...string) {
	t.Helper()
	if output, err := p.run(t, n, input, commands...); err != nil || !strings.Contains(output, want) {
		t.Fatalf("%s: %v, want %q in\n%s", commands, err, want, output)
	}
}

const allVoters = "voters rook-0, rook-1, rook-2"

// awaitStatus waits until a node's status has a text.
func (p *procedures) awaitStatus(t *testing.T, n *machine, want string) {
	t.Helper()
	testkit.Until(t, "the status has "+want, func() bool {
		output, err := p.run(t, n, "", "rookery status")
		return err == nil && strings.Contains(output, want)
	})
}

// code returns the status of an answer to a client.
func (p *procedures) code(t *testing.T, n *machine, path string) int {
	t.Helper()
	response, err := p.client.Get(n.publicURL + path)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	return response.StatusCode
}

// TestProcedures follows the manual when there is a deployment, when disks are to be changed, and while S3, a
// node or the quorum is away.
func TestProcedures(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	p := newProcedures(t)
	cached := p.put("cached", 5000)
	p.readAll([]pattern.Object{cached})
	for _, procedure := range []struct {
		name string
		do   func(*testing.T, pattern.Object)
	}{
		{"purge after a deployment", p.deploy},
		{"plan capacity", p.planCapacity},
		{"S3 is away", p.loseS3},
		{"a node is away", p.loseNode},
		{"the quorum is away", p.loseQuorum},
	} {
		if !t.Run(procedure.name, func(t *testing.T) { procedure.do(t, cached) }) {
			return
		}
	}
	for command, done := range p.done {
		if !done {
			t.Errorf("the test lacks %q of the manual", command)
		}
	}
}

func (p *procedures) deploy(t *testing.T, _ pattern.Object) {
	o := pattern.Object{Bucket: "products", Key: "img/a", Size: 1000, Version: "1"}
	p.s3.Put(o, s3test.Meta{})
	p.readAll([]pattern.Object{o})
	now := o
	now.Version = "2"
	p.s3.Put(now, s3test.Meta{})
	p.readAll([]pattern.Object{o}) // still the old one
	for range 2 {                  // the second purge is the same one
		p.must(t, p.nodes[0], "", "complete", "export ROOKERY_ADMIN="+exampleAdmin+" ROOKERY_TOKEN_FILE=ci-token",
			`rookery purge --bucket products --prefix img/ --id "deploy-$CI_JOB_ID"`)
		p.readAll([]pattern.Object{now})
	}
}

func (p *procedures) planCapacity(t *testing.T, cached pattern.Object) {
	n := p.nodes[2]
	p.must(t, n, "", "SAVED PER MONTH", "rookery savings --what-if")
	n.disk = "2GiB"
	p.configure(n, strings.Repeat("k", 32))
	n.signal(syscall.SIGTERM)
	n.exits(exitDone)
	n.child = begin(p.t, "serve", "--config", n.file)
	p.awaitReady()
	p.must(t, n, "", "of 2.0 GiB", "rookery status")
	p.s3.Forget()
	p.readAll([]pattern.Object{cached})
	if requests := p.s3.Requests(); len(requests) > 0 {
		t.Errorf("cached objects were fetched again: %v", requests)
	}
}

func (p *procedures) loseS3(t *testing.T, cached pattern.Object) {
	p.s3.Everything(&s3test.Stub{Drop: true})
	p.readAll([]pattern.Object{cached})
	n := p.nodes[0]
	for i := range 10 {
		if code := p.code(t, n, fmt.Sprint("/products/new", i)); code < http.StatusInternalServerError {
			t.Errorf("an object that is not cached: %d", code)
		}
	}
	p.s3.Everything(nil)
	testkit.Until(t, "S3 is asked again", func() bool {
		return p.code(t, n, "/products/img/a") == http.StatusOK && p.code(t, n, "/products/none") == http.StatusNotFound
	})
}

// loseNode kills a node for good, and then starts it again as a new one.
func (p *procedures) loseNode(t *testing.T, cached pattern.Object) {
	lost, others := p.nodes[0], p.nodes[1:]
	p.awaitStatus(t, lost, allVoters) // a restart of one of three nodes leaves one voter for some seconds
	lost.signal(syscall.SIGKILL)
	<-lost.Ended
	fresh := p.put("fresh", 1000)
	for _, n := range others {
		for _, o := range []pattern.Object{cached, fresh} {
			if err := p.read(n, o); err != nil {
				t.Errorf("%s: %v", n.name, err)
			}
		}
	}
	p.must(t, others[0], "", "complete", `rookery purge --bucket products --prefix img/ --id "deploy-$CI_JOB_ID"`)
	testkit.Until(t, "the node can be forgotten", func() bool {
		output, err := p.run(t, others[0], "", "rookery forget NAME")
		return err == nil && strings.Contains(output, lost.name+" is removed")
	})
	lost.child = begin(p.t, "serve", "--config", lost.file)
	p.awaitReady()
}

// loseQuorum kills two of three voters for good.
func (p *procedures) loseQuorum(t *testing.T, cached pattern.Object) {
	n := p.nodes[2]
	status := func(want string) { p.awaitStatus(t, n, want) }
	status(allVoters)
	waived := p.ownedBy(t, n)
	if code := p.code(t, n, waived); code != http.StatusOK {
		t.Fatal(code)
	}
	for _, lost := range p.nodes[:2] {
		lost.signal(syscall.SIGKILL)
		<-lost.Ended
	}
	status("lease    none")
	status("leader -, " + allVoters)
	p.confirms(t, n, cached, 3)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, n.operators+"/admin/cache/purge/products?wait=0s", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", "Bearer "+token)
	response, err := p.client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	response.Body.Close()
	if response.StatusCode != http.StatusAccepted {
		t.Errorf("a purge: %s", response.Status)
	}
	p.s3.Everything(&s3test.Stub{Drop: true})
	if strict, lax := p.code(t, n, "/b/cached"), p.code(t, n, waived); strict != http.StatusServiceUnavailable || lax != http.StatusOK {
		t.Errorf("without S3 too: %d, and %d with stale_without_lease", strict, lax)
	}
	p.s3.Everything(nil)

	p.must(t, n, "yes\n", "voters rook-2;", "rookery council new")
	status("lease    held")
	p.confirms(t, n, cached, 0)
}

// ownedBy returns the path of an object in the bucket that serves hits without a lease. The node owns it.
func (p *procedures) ownedBy(t *testing.T, n *machine) string {
	t.Helper()
	for i := range 1000 {
		var ring admin.Ring
		if key := fmt.Sprint("own", i); p.get(n, "/admin/ring?key=waived:"+key, &ring) && ring.Owner == n.name {
			p.put(key, 1000)
			return "/waived/" + key
		}
	}
	t.Fatalf("%s owns nothing", n.name)
	return ""
}

// confirms reads an object until the node has it. Then it reads it three times, and checks that S3 gets so many
// requests and sends no bytes.
func (p *procedures) confirms(t *testing.T, n *machine, cached pattern.Object, want int) {
	t.Helper()
	testkit.Until(t, "the object is cached", func() bool { return p.read(n, cached) == nil })
	p.s3.Forget()
	for range 3 {
		if err := p.read(n, cached); err != nil {
			t.Error(err)
		}
	}
	if _, sent := p.s3.Bytes("", ""); len(p.s3.Requests()) != want || sent != 0 {
		t.Errorf("S3 got %d requests for 3 hits, want %d, and sent %d bytes", len(p.s3.Requests()), want, sent)
	}
}
