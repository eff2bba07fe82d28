package nextread

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/admin"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

func TestMain(m *testing.M) { inproc.Main(m) }

var nodeIPs = []string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}

// nodeFile has a bucket without a TTL, and one with the key ttl. The bucket "chosen" has a default, and stands behind "*".
const nodeFile = `
node: {name: rook-%[1]d, data_dir: %[3]q}
server: {address: %[2]s, port: 8080, drain: 0s}
admin: {address: %[2]s, port: 9090, token: %[4]s}
cache: {memory: 128MiB, disk: 1GiB}
cluster: {bind: "%[2]s:7946", peer_bind: "%[2]s:7947", join: ["10.0.0.1:7946"], expect: 3, gossip_key: %[5]q}
buckets:
  - name: unchosen
    s3: {bucket: unchosen, region: us-east-1, endpoint: %[6]q, anonymous: true}
    auth: {enabled: false}
    anonymous_lists: true
    cache: {ttl: 0s}
  - name: bounded
    s3: {bucket: bounded, region: us-east-1, endpoint: %[6]q, anonymous: true}
    auth: {enabled: false}
    anonymous_lists: true
    cache: {ttl: 10s}
  - name: "*"
    s3: {region: us-east-1, endpoint: %[6]q, access_key: node, secret_key: secret}
    auth: {enabled: false}
    anonymous_lists: true
    cache: {freshness: {default: 20s}}
`

// world is three nodes, their S3 and a client, in a synctest bubble.
type world struct {
	t       *testing.T
	network *inproc.Network
	hosts   []inproc.Host // of the nodes
	s3      *s3test.Server
	client  web.Client
}

func inWorld(t *testing.T, story func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // closed connections end after a delay
		w := &world{t: t, network: inproc.NewNetwork()}
		w.s3 = s3test.ServeBehind(w.network.Boot("10.0.0.100").Listen(":80"), delayed)
		t.Cleanup(w.s3.Close)
		for _, bucket := range []string{"unchosen", "bounded", "chosen"} {
			w.s3.PutText(bucket+"/other/k", "creates the bucket", s3test.Meta{})
		}
		transport := &http.Transport{DialContext: w.network.Boot("10.0.1.1").Dial}
		t.Cleanup(transport.CloseIdleConnections)
		w.client = web.Client{T: t, Via: transport.RoundTrip}
		dir := t.TempDir()
		var nodes []*run.Node
		for i, ip := range nodeIPs {
			text := fmt.Sprintf(nodeFile, i, ip, filepath.Join(dir, ip), inproc.Secret, strings.Repeat("A", 43)+"=", w.s3.URL)
			host := w.network.Boot(ip)
			w.hosts = append(w.hosts, host)
			o := host.Options()
			o.Log = slog.New(slog.DiscardHandler)
			o.Load = func() (*config.Config, []config.Warning, error) {
				return config.Parse("test", []byte(text), inproc.NoEnv)
			}
			nodes = append(nodes, inproc.Start(t, nil, o))
		}
		inproc.AwaitReady(t, nodes...)
		time.Sleep(15 * time.Second) // all nodes become voters
		story(w)
	})
}

// delayed makes S3 slower than the nodes, so that no revalidation in the background overtakes the read that started it.
func delayed(s3 http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(10 * time.Millisecond)
		s3.ServeHTTP(w, r)
	})
}

// read sends a client's request for BUCKET/NAME to a node, and lets the work that it has started end.
func (w *world) read(node int, client admin.ClientKind, method, path string, options ...web.Option) web.Response {
	w.t.Helper()
	if client == admin.WithChecksums {
		options = append(options, web.Header("X-Amz-Checksum-Mode", "ENABLED"))
	}
	defer time.Sleep(101 * time.Millisecond)
	return w.client.Do(method, "http://"+nodeIPs[node]+":8080/"+path, options...)
}

func (w *world) admin(node int, method, path string, options ...web.Option) web.Response {
	w.t.Helper()
	return w.client.Do(method, "http://"+nodeIPs[node]+":9090/admin/"+path, web.Bearer(inproc.Secret), web.All(options...))
}

func (w *world) explain(node int, bucket, name string) (v admin.Explanation) {
	w.t.Helper()
	w.admin(node, http.MethodGet, "cache/explain?key="+url.QueryEscape(bucket+":"+name)).RequireStatus(http.StatusOK).RequireJSON(&v)
	return v
}

// folder returns the objects of a bucket by their names.
func (w *world) folder(node int, bucket string) map[string]admin.FolderObject {
	w.t.Helper()
	var v admin.Folder
	w.admin(node, http.MethodGet, "objects?cached=true&bucket="+bucket).RequireStatus(http.StatusOK).RequireJSON(&v)
	all := map[string]admin.FolderObject{}
	for _, o := range v.Objects {
		all[o.Name] = o
	}
	return all
}

func (w *world) purge(node int, body string) {
	w.t.Helper()
	w.admin(node, http.MethodPost, "cache/purge", web.Body([]byte(body))).RequireStatus(http.StatusOK)
}

// warm runs a prewarming task until it has ended, and returns it from the list of tasks.
func (w *world) warm(node int, body string) admin.PrewarmTask {
	w.t.Helper()
	w.admin(node, http.MethodPost, "cache/prewarm", web.Body([]byte(body))).RequireStatus(http.StatusAccepted)
	for range 100 {
		time.Sleep(100 * time.Millisecond)
		var all admin.PrewarmTasks
		w.admin(node, http.MethodGet, "cache/prewarm/tasks").RequireStatus(http.StatusOK).RequireJSON(&all)
		if all.Tasks[0].State.Ended() {
			return all.Tasks[0]
		}
	}
	w.t.Fatalf("the task %s has not ended", body)
	return admin.PrewarmTask{}
}
