package tutorials

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/manual"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

func page(t *testing.T, path string) manual.Text {
	text, err := manual.Read("../../../" + path)
	testkit.Must(t, err)
	return text
}

// blocks returns the contents of a page's blocks in one language.
func blocks(text manual.Text, language string) (all []string) {
	for _, found := range regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllStringSubmatch(string(text), -1) {
		all = append(all, found[1])
	}
	return all
}

// accessLog is a line of S3's server access log.
const accessLog = `o acme-products [01/Dec/2026:12:00:00 +0000] 192.0.2.3 - ID REST.GET.OBJECT a ` +
	`"GET /a HTTP/1.1" 200 - 9 9 7 6 "-" "curl" -`

var comment = regexp.MustCompile(`(?m)^#.*\n| +# .*$`)

// awaitCluster waits until each machine's status shows what the tutorial promises.
func awaitCluster(t *testing.T, all []*machine) {
	for _, m := range all {
		testkit.Until(t, "three ready members and a lease", func() bool {
			status := m.must("rookery status --json")
			return strings.Contains(status, `"held": true`) && strings.Count(status, `"state": "ready"`) >= 3
		})
	}
}

// The tutorial's console blocks, in their order.
const (
	initOne = iota
	startNode
	readOne
	initThree
	copyFiles
	readThree
	startTrial
	readTrial
	stopTrial
)

// growToThree follows the tutorial from its third step on. The first machine has done the first two.
func growToThree(t *testing.T, all []*machine, steps []string) {
	const scp = "$ scp() { install -D \"$2\" \"sent/$3\"; }\n"
	first := all[0]
	testkit.Must(t, first.follow(steps[startNode], steps[readOne], steps[initThree], scp, steps[copyFiles]))
	for i, m := range all[1:] {
		for _, path := range []string{"rookery.yaml", "/etc/rookery/environment"} {
			m.write(path, first.must(fmt.Sprintf("cat sent/10.0.0.%d:%s", i+2, path)))
		}
	}
	for _, m := range all {
		testkit.Must(t, m.follow(steps[startNode]))
	}
	awaitCluster(t, all)
	functions, _, _ := strings.Cut(steps[readOne], "$ get http")
	testkit.Must(t, first.follow(functions, steps[readThree]))
}

func TestTutorialAtAWS(t *testing.T) {
	w, text := newWorld(t), page(t, "docs/start/tutorial.md")
	all, steps := []*machine{w.boot(1), w.boot(2), w.boot(3)}, blocks(text, "console")
	testkit.Must(t, all[0].follow(steps[initOne]))
	if got, want := all[0].must("cat iam-policy.json"), blocks(text, "json")[0]; got != want {
		t.Errorf("rookery init writes the policy\n%s\nwant\n%s", got, want)
	}
	growToThree(t, all, steps)
	secrets := regexp.MustCompile(`(token|gossip_key|secret_key): ".*"`)
	got, want := comment.ReplaceAllString(all[0].must("cat cluster/node-1.yaml"), ""), blocks(text, "yaml")[0]
	if secrets.ReplaceAllString(got, "$1") != secrets.ReplaceAllString(want, "$1") {
		t.Errorf("rookery init writes\n%s\nwant\n%s", got, want)
	}
	if _, sent := w.s3.Bytes("acme-products", "img/a.jpg"); sent != 3*300_000+4 {
		t.Errorf("S3 has sent %d bytes, want the object at first and after each of two purges, and one byte for each check", sent)
	}
}

func TestTutorialAtMinIO(t *testing.T) {
	w, text := newNetwork(t), page(t, "docs/start/tutorial.md")
	tools := testkit.Env(t, "ROOKERY_TUTORIALS_TOOLS", "test-tutorials")
	minio := stores.Start(t, stores.Options{Program: stores.MinIO, Tools: tools, AccessKey: rootKey, SecretKey: rootSecret})
	w.sh("ip address add 10.0.0.9/24 dev lan")
	listener, err := net.Listen("tcp", "10.0.0.9:9000")
	testkit.Must(t, err)
	proxy := &http.Server{Handler: httputil.NewSingleHostReverseProxy(web.URL(t, "http://"+minio))}
	go func() { _ = proxy.Serve(listener) }()
	t.Cleanup(func() { proxy.Close() })

	const endpoint = "http://10.0.0.9:9000"
	text = manual.Text(strings.NewReplacer("--region eu-central-1", "--endpoint "+endpoint, "http://127.0.0.1:9000", endpoint).
		Replace(string(text)))
	all, steps := []*machine{w.boot(1), w.boot(2), w.boot(3)}, blocks(text, "console")
	first := all[0]
	first.env = append(first.env, "MC_HOST_store=http://"+rootKey+":"+rootSecret+"@10.0.0.9:9000")
	first.must("ln -s '" + tools + "/mc' /usr/local/bin; mc ready store; mc mb store/acme-products")
	first.must("echo first | mc pipe store/acme-products/img/a.jpg")
	testkit.Must(t, first.follow(steps[initOne]))
	first.must(blocks(text, "sh")[0])
	first.write("/etc/rookery/environment", blocks(text, "ini")[0])
	growToThree(t, all, steps)

	alone := w.boot(4)
	alone.write("trial.yaml", blocks(text, "yaml")[1])
	testkit.Must(t, alone.follow(steps[startTrial], steps[readTrial], steps[stopTrial]))
}

// Without rookery init, an operator removes the comment signs in the package's file.
func TestThePackagesFileFormsACluster(t *testing.T) {
	w, install := newWorld(t), page(t, "docs/start/install.md").Commands()
	all := []*machine{w.boot(1), w.boot(2), w.boot(3)}
	create := install[slices.IndexFunc(install, func(command string) bool { return strings.HasPrefix(command, "touch ") })]
	all[0].must("rm /etc/rookery/environment; " + create) // only the packages have this file
	if mode := strings.TrimSpace(all[0].must("stat -c %a /etc/rookery/environment")); mode != "600" {
		t.Errorf("the file with the secrets has the mode %s, want 600", mode)
	}
	secrets := all[0].must(`for name in GOSSIP_KEY ADMIN_TOKEN CLIENT_SECRET; do echo "$name=$(openssl rand -base64 32)"; done`)
	var started sync.WaitGroup
	for i, m := range all {
		m.write("/etc/rookery/environment", secrets)
		m.write("/etc/rookery/rookery.yaml", strings.NewReplacer("bucket:  ", "bucket: acme-products ", "us-east-1", "eu-central-1",
			"# token", "token", "# cluster", "cluster", "#   join", "  join", "#   gossip", "  gossip", "#   expect", "  expect",
			"node-1", fmt.Sprint("node-", i+1),
		).Replace(m.must("cat /etc/rookery/rookery.yaml")))
		started.Go(func() {
			if err := m.follow("$ set -a; . /etc/rookery/environment\n$ rookery check --config /etc/rookery/rookery.yaml --connect\n" +
				"bucket products: ok\n$ systemctl enable --now rookery\n"); err != nil {
				t.Error(err)
			}
		})
	}
	started.Wait()
	awaitCluster(t, all)
}

// CI runs make demo and make test, and make test-packages runs make install. Here make only has to know them.
func TestREADME(t *testing.T) {
	w, text := newWorld(t), page(t, "README.md")
	w.s3.Put(pattern.Object{Bucket: "my-logs", Key: "products/1", Version: "1", Size: int64(len(accessLog))}, s3test.Meta{Text: accessLog})
	m := w.boot(1)
	for _, command := range text.Commands() {
		target, isMake := strings.CutPrefix(command, "make ")
		switch {
		case isMake:
			if !strings.Contains(string(page(t, "Makefile")), "\n"+target+":") {
				t.Errorf("there is no target for %q", command)
			}
		case strings.HasPrefix(command, "rookery serve"):
			m.background(command)
		case strings.HasPrefix(command, "rookery estimate"):
			testkit.Must(t, m.follow("$ "+command+"\nA cache would not pay\n"))
		default:
			m.must(command)
		}
	}
	if size := strings.TrimSpace(m.must("stat -c %s a.jpg")); size != "300000" {
		t.Errorf("the download has %s bytes, want 300000", size)
	}
	demo := w.boot(2)
	demo.must("ln -s /usr/local/bin bin") // make demo builds bin/rookery
	demo.background("bin/rookery demo")
	testkit.Must(t, demo.follow(blocks(text, "console")...))
}

// background starts a command that runs until Ctrl-C, and waits until it says so.
func (m *machine) background(command string) {
	m.t.Helper()
	m.must(command + " </dev/null >node.log 2>&1 &")
	testkit.Until(m.t, command+" runs", func() bool { out, _ := m.run("cat node.log"); return strings.Contains(out, "Ctrl-C") })
}

// An operator empties the data directory of a running node.
func TestARemovedCacheAsksForARestart(t *testing.T) {
	w := newWorld(t)
	m := w.boot(1)
	w.s3.Put(pattern.Object{Bucket: "acme-products", Key: "large", Version: "1", Size: 130 << 20}, s3test.Meta{})
	m.must("rookery init --bucket acme-products --region eu-central-1 --public; cp rookery.yaml /etc/rookery; systemctl enable --now rookery")
	m.must("rm -r /var/lib/rookery/*; curl -fso /dev/null http://127.0.0.1:8080/acme-products/large")
	testkit.Until(t, "the node names the cure", func() bool { return strings.Contains(m.must("rookery status"), "restart the node") })
}
