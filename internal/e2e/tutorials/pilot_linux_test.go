package tutorials

import (
	"net/http"
	"net/http/httputil"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/stores"
)

const (
	rootKey, rootSecret   = "ROOTKEY", "the-secret-of-root"
	nodeKey, nodeSecret   = "NODEKEY", "the-secret-of-the-node"
	pilotKey, pilotSecret = "AKIAPILOT", "the/secret+of/the+pilot"

	throughNode = " --endpoint-url http://127.0.0.1:8080"
)

// pilot is a machine that follows docs/start/pilot.md, and the MinIO that stands in for AWS.
type pilot struct {
	*machine
	tools, minio string
	downloads    atomic.Int64 // GETs of the job's objects at MinIO
}

func newPilot(t *testing.T) *pilot {
	w := newNetwork(t)
	p := &pilot{tools: testkit.Env(t, "ROOKERY_TUTORIALS_TOOLS", "test-tutorials")}
	p.minio = stores.Start(t, stores.Options{
		Program: stores.MinIO, Tools: p.tools, AccessKey: rootKey, SecretKey: rootSecret,
		Region: "eu-central-1", Domain: "s3.eu-central-1.amazonaws.com",
	})
	w.serveAWS(func(r *httputil.ProxyRequest) { // keeps the Host header, which is signed
		r.Out.URL.Scheme, r.Out.URL.Host = "http", p.minio
		if r.In.Method == http.MethodGet && strings.HasPrefix(r.In.URL.Path, "/img/") {
			p.downloads.Add(1)
		}
	})
	p.machine = w.boot(1)
	p.env = append(p.env, "AWS_ACCESS_KEY_ID="+rootKey, "AWS_SECRET_ACCESS_KEY="+rootSecret, "AWS_CA_BUNDLE="+w.cert)
	p.mc("", "ready", "store")
	p.mc("", "mb", "--region", "eu-central-1", "store/acme-products", "store/my-logs")
	p.mc(accessLog, "pipe", "store/my-logs/products/1")
	p.mc("first", "pipe", "store/acme-products/img/a.jpg")
	p.mc("other", "pipe", "store/acme-products/img/b.jpg")
	return p
}

// mc runs MinIO's client as the store's administrator.
func (p *pilot) mc(input string, args ...string) {
	p.t.Helper()
	cmd := exec.CommandContext(p.t.Context(), filepath.Join(p.tools, "mc"), args...)
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + p.home, "MC_HOST_store=http://" + rootKey + ":" + rootSecret + "@" + p.minio}
	cmd.Stdin = strings.NewReader(input)
	_, err := testkit.Output(cmd)
	testkit.Must(p.t, err)
}

// createKeys does what the tutorial asks for in IAM, and saves the keys.
func (p *pilot) createKeys() {
	p.mc("", "admin", "policy", "create", "store", "read", filepath.Join(p.home, "iam-policy.json"))
	for key, secret := range map[string]string{nodeKey: nodeSecret, pilotKey: pilotSecret} {
		p.mc("", "admin", "user", "add", "store", key, secret)
		p.mc("", "admin", "policy", "attach", "store", "read", "--user", key)
	}
	p.write("/etc/rookery/environment", "AWS_ACCESS_KEY_ID="+nodeKey+"\nAWS_SECRET_ACCESS_KEY="+nodeSecret+"\n")
	p.must(`printf '%s\n' ` + pilotKey + " " + pilotSecret + " eu-central-1 json | aws configure --profile pilot")
}

// expect runs "aws s3 cp" with the pilot's key, and checks that its output or its error contains a text.
func (p *pilot) expect(when, args, want string) {
	p.t.Helper()
	if got, _ := p.run("AWS_MAX_ATTEMPTS=1 aws --profile pilot s3 cp " + args); !strings.Contains(got, want) {
		p.t.Errorf("%s, aws s3 cp %s prints %q, want %q", when, args, got, want)
	}
}

func TestPilot(t *testing.T) {
	const read, write = "s3://acme-products/img/a.jpg -", "iam-policy.json s3://acme-products/new"
	p, text := newPilot(t), page(t, "docs/start/pilot.md")
	steps := blocks(text, "console")
	next := func() {
		t.Helper()
		testkit.Must(t, p.follow(steps[0]))
		steps = steps[1:]
	}
	next() // estimate
	next() // init
	p.createKeys()
	entry := strings.NewReplacer("PILOT_KEY", pilotKey, "PILOT_SECRET", pilotSecret).Replace(blocks(text, "yaml")[0])
	p.write("rookery.yaml", p.must("cat rookery.yaml")+entry)
	next() // start
	p.expect("with the read-only key", write, "AccessDenied")
	p.expect("with the read-only bucket", write+throughNode, "MethodNotAllowed")

	next() // the job, three times
	if got := p.downloads.Load(); got != 4 {
		t.Errorf("MinIO got %d GETs, want 4: two objects, for the direct run and the first one through the node", got)
	}
	if bill := p.must("rookery savings"); !strings.Contains(bill, "S3 ALONE") || !strings.Contains(bill, "PAID") {
		t.Errorf("the bill is %q, want the columns that the tutorial compares", bill)
	}

	p.must("systemctl kill --signal STOP rookery")
	p.expect("while the node hangs", "--cli-read-timeout 1 "+read+throughNode, "Read timeout")
	next() // the way back
	p.must("diff -r direct fallback")
	next() // kill and restart

	p.expect("after the restart", read+throughNode, "first")
	p.mc("second", "pipe", "store/acme-products/img/a.jpg")
	p.expect("before the purge", read+throughNode, "first")
	purge, job, _ := strings.Cut(steps[0], "\n") // the job's list would hide a purge that does nothing
	steps[0] = job
	testkit.Must(t, p.follow(purge+"\n"))
	p.expect("after the purge", read+throughNode, "second")
	next()
	p.must("grep -x second back/a.jpg")

	p.mc("", "admin", "user", "remove", "store", pilotKey)
	p.expect("with the key revoked at S3", read, "Forbidden")
	p.expect("with the key revoked only at S3", read+throughNode, "second")
	p.must("sed -i /" + pilotKey + "/d /etc/rookery/rookery.yaml")
	next() // reload
	p.expect("with the key revoked in both places", read+throughNode, "Forbidden")
	next() // stop
	if len(steps) > 0 {
		t.Errorf("the test has not followed %q", steps)
	}
}
