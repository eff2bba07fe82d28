package tutorials

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/manual"
	"rookery/internal/testkit/s3test"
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

func TestOneNode(t *testing.T) {
	m, text := newWorld(t).boot(1), page(t, "docs/start/one-node.md")
	testkit.Must(t, m.follow(blocks(text, "console")...))
	file := comment.ReplaceAllString(m.must("cat rookery.yaml"), "")
	secrets := regexp.MustCompile(`(token|secret_key): ".*"`)
	if want := blocks(text, "yaml")[0]; secrets.ReplaceAllString(file, "$1") != secrets.ReplaceAllString(want, "$1") {
		t.Errorf("rookery init writes\n%s", file)
	}
	for _, name := range []string{"one-node", "three-machines", "kubernetes"} {
		if got := m.must("cat iam-policy.json"); blocks(page(t, "docs/start/"+name+".md"), "json")[0] != got {
			t.Errorf("%s has another policy than\n%s", name, got)
		}
	}
}

func TestThreeMachines(t *testing.T) {
	w, text := newWorld(t), page(t, "docs/start/three-machines.md")
	all, steps := []*machine{w.boot(1), w.boot(2), w.boot(3)}, blocks(text, "console")
	all[0].must("rm /etc/rookery/environment") // only the packages have this file
	testkit.Must(t, all[0].follow(steps[0]))
	if mode := strings.TrimSpace(all[0].must("stat -c %a /etc/rookery/environment")); mode != "600" {
		t.Errorf("the file with the secrets has the mode %s, want 600", mode)
	}
	var started sync.WaitGroup
	for i, m := range all {
		m.write("/etc/rookery/environment", all[0].must("cat /etc/rookery/environment"))
		edited := strings.NewReplacer("bucket:  ", "bucket: acme-products ", "us-east-1", "eu-central-1",
			"# token", "token", "# cluster", "cluster", "#   join", "  join", "#   gossip", "  gossip", "#   expect", "  expect",
		).Replace(m.must("cat /etc/rookery/rookery.yaml")) + "    cache: {freshness: {default: 1h}}\n"
		if got := comment.ReplaceAllString(edited, ""); got != blocks(text, "yaml")[0] {
			t.Fatalf("the edited file of the package is\n%s", got)
		}
		m.write("/etc/rookery/rookery.yaml", strings.Replace(edited, "node-1", fmt.Sprint("node-", i+1), 1))
		started.Go(func() {
			if err := m.follow(steps[1]); err != nil {
				t.Error(err)
			}
		})
	}
	started.Wait()
	for _, m := range all {
		testkit.Until(t, "three ready members and a lease", func() bool {
			status := m.must("rookery status --json")
			return strings.Contains(status, `"held": true`) && strings.Count(status, `"state": "ready"`) >= 3
		})
	}
	testkit.Must(t, all[1].follow(steps[2:]...))
	if _, sent := w.s3.Bytes("acme-products", "img/a.jpg"); sent != 2*300_000+3 {
		t.Errorf("S3 has sent %d bytes, want the object before and after the purge, and one byte for each check", sent)
	}
}

// CI runs make demo and make test, and make test-packages runs make install. Here make only has to know them.
func TestREADME(t *testing.T) {
	w, text := newWorld(t), page(t, "README.md")
	w.s3.Put(pattern.Object{Bucket: "my-logs", Key: "products/1", Version: "1", Size: int64(len(accessLog))}, s3test.Meta{Text: accessLog})
	for i, command := range text.Commands() {
		if target, ok := strings.CutPrefix(command, "make "); ok {
			if !strings.Contains(string(page(t, "Makefile")), "\n"+target+":") {
				t.Errorf("there is no target for %q", command)
			}
			continue
		}
		m := w.boot(1 + i)
		if strings.HasPrefix(command, "rookery estimate") {
			testkit.Must(t, m.follow("$ "+command+"\nA cache would not pay\n"))
			continue
		}
		m.must(command + " </dev/null >node.log 2>&1 &")
		testkit.Until(t, command+" runs", func() bool { out, _ := m.run("cat node.log"); return strings.Contains(out, "Ctrl-C") })
		if command == "rookery demo" {
			testkit.Must(t, m.follow(blocks(text, "console")...))
		} else {
			m.must("curl -fso /dev/null http://127.0.0.1:8080/acme-products/img/a.jpg")
		}
	}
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

// make test-k8s runs the commands of docs/guide/kubernetes.md.
func TestTheTutorialForKubernetesHasTestedCommands(t *testing.T) {
	tested, tutorial := page(t, "docs/guide/kubernetes.md"), page(t, "docs/start/kubernetes.md")
	for _, command := range tutorial.Commands() {
		if !slices.Contains(tested.Commands(), command) {
			t.Errorf("docs/guide/kubernetes.md lacks %q", command)
		}
	}
	if !strings.Contains(string(tested), blocks(tutorial, "yaml")[0]) {
		t.Error("docs/guide/kubernetes.md has other values")
	}
}
