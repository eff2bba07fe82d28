package followed

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/sigtest"
	"rookery/internal/testkit/web"
)

// office is a world for the tests of what operators are told. It has several clients and buckets, and its nodes can
// restart on their disks.
type office struct {
	*world
	hosts []inproc.Host
	dir   string
}

var officeClients = []string{"ann", "bob", "cleo"}

// officeBuckets has the cache section of each bucket.
var officeBuckets = [][2]string{
	{bucket, "profile: followed"},
	{"strict", "profile: strict"},
	{"web", "freshness: {default: 20s}"},
}

func inOffice(t *testing.T, story func(o *office)) {
	t.Helper()
	inWorld(t, stream, func(w *world) {
		o := &office{world: w, dir: w.t.TempDir()}
		for _, b := range officeBuckets {
			o.put(b[0], "probe", "probe")
		}
		w.nodes = make([]*run.Node, len(nodeIPs))
		for _, ip := range nodeIPs {
			o.hosts = append(o.hosts, w.network.Boot(ip))
		}
		o.startNodes(0, 1, 2)
		story(o)
	})
}

func (o *office) startNodes(nodes ...int) {
	for _, i := range nodes {
		cfg, _, err := config.Parse("test", []byte(o.fileOf(nodeIPs[i])), inproc.NoEnv)
		testkit.Must(o.t, err)
		o.nodes[i] = inproc.Start(o.t, cfg, o.hosts[i].Options())
	}
	inproc.AwaitReady(o.t, o.nodes...)
	time.Sleep(recovery)
}

func (o *office) restart(nodes ...int) {
	for _, i := range nodes {
		testkit.Must(o.t, o.nodes[i].Close(o.t.Context()))
	}
	o.startNodes(nodes...)
}

func (o *office) fileOf(ip string) string {
	var keys []string
	for _, client := range officeClients {
		keys = append(keys, fmt.Sprintf("{access_key: %s, subject: %[1]s, secret_key: %s, actions: [read, list]}", client, secretKey))
	}
	text := fmt.Sprintf(`
node: {name: %[5]s, data_dir: %[2]q}
server: {address: %[1]s, port: 8080, drain: 0s}
admin: {address: %[1]s, port: 9090, token: %[3]s}
cache: {memory: 128MiB, disk: 1GiB}
cluster: {bind: "%[1]s:7946", peer_bind: "%[1]s:7947", join: ["10.0.0.1:7946", "10.0.0.2:7946"], expect: 3, gossip_key: %[4]q}
prices: {get_per_1000: 1000, list_per_1000: 13000, fetch_per_gb: 1024}
buckets:
`, ip, filepath.Join(o.dir, ip), inproc.Secret, strings.Repeat("A", 43)+"=", nodeName(ip))
	for _, b := range officeBuckets {
		text += fmt.Sprintf(`
  - name: %[1]s
    cache: {%[2]s}
    s3: {bucket: %[1]s, region: us-east-1, endpoint: %[3]q, access_key: node, secret_key: secret}
    auth: {enabled: true, sigv4: {keys: [%[4]s]}}
`, b[0], b[1], o.store.URL, strings.Join(keys, ", "))
	}
	return text
}

// put stores an object without an event.
func (o *office) put(bucket, name, text string) {
	o.store.PutText(bucket+"/"+name, text, s3test.Meta{})
}

// send sends a client's request to a node. target begins with the bucket.
func (o *office) send(client string, node int, method, target string) web.Response {
	o.t.Helper()
	return o.client.Do(method, "http://"+nodeIPs[node]+":8080/"+target, sigtest.Signer{AccessKey: client, Secret: secretKey}.Sign)
}

// view decodes a response of the first node's admin API.
func view[T any](o *office, path string) (v T) {
	o.t.Helper()
	o.client.Get("http://10.0.0.1:9090"+path, web.Bearer(inproc.Secret)).RequireStatus(http.StatusOK).RequireJSON(&v)
	return v
}

// stateOf returns a bucket's state at S3 on each node.
func (o *office) stateOf(bucket string) (all []admin.S3Bucket) {
	o.t.Helper()
	for _, n := range view[admin.Nodes](o, "/admin/nodes").Nodes {
		for _, b := range n.Status.S3 {
			if b.Bucket == bucket {
				all = append(all, b)
			}
		}
	}
	return all
}
