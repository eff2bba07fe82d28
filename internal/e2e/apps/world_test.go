package apps

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/goccy/go-yaml"

	"rookery/internal/testkit"
	"rookery/internal/testkit/certtest"
	"rookery/internal/testkit/manual"
	"rookery/internal/testkit/meter"
	"rookery/internal/testkit/nodes"
	"rookery/internal/testkit/ports"
	"rookery/internal/testkit/stores"
	"rookery/internal/testkit/web"
)

const (
	region      = "us-east-1"
	minioAccess = "APPSKEY"
	minioSecret = "apps-test-secret"
	nodeCount   = 3
	// firstGroup is the group of the first node under root. Each has its own, by which nft recognises its packets.
	firstGroup = 61000
)

// endpoint is a way to the buckets: through the cluster, or straight at MinIO.
type endpoint struct {
	name           string
	tls, plain     string // host and port, with and without TLS
	access, secret string
}

// world is MinIO, the meter in front of it, three nodes, and a load balancer in front of them.
type world struct {
	program         string // the rookery binary
	tools           string // the directory of MinIO and of the conda environments
	page            manual.Text
	certificate     certtest.Files // of the load balancer and the meter
	https           *http.Client   // trusts the certificate
	meter           *meter.Meter
	cluster, direct endpoint
	members         []member
}

// member is a node with its addresses for the other nodes.
type member struct {
	*nodes.Process
	gossip, peer string
}

// balancer starts a load balancer in front of the nodes' addresses. It listens on both addresses of w.cluster.
type balancer func(t *testing.T, w *world, upstreams []string)

// newWorld starts the processes, which end with the test.
func newWorld(t *testing.T, buckets []string, start balancer) *world {
	t.Helper()
	w := &world{program: testkit.Env(t, "ROOKERY_APPS", "test-apps"), tools: testkit.Env(t, "ROOKERY_APPS_TOOLS", "test-apps")}
	var err error
	w.page, err = manual.Read("../../../docs/guide/clients.md")
	testkit.Must(t, err)
	w.certificate = certtest.Write(t, t.TempDir(), 1, time.Now().Add(24*time.Hour))
	w.https = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: w.certificate.Pool(t)}}}
	t.Cleanup(w.https.CloseIdleConnections)
	w.startMinIO(t, buckets)
	w.cluster = endpoint{name: "through the cluster", tls: ports.Address(t), plain: ports.Address(t)}
	start(t, w, w.startNodes(t, buckets))
	return w
}

func (w *world) startMinIO(t *testing.T, buckets []string) {
	t.Helper()
	minio := stores.Start(t, stores.Options{Program: stores.MinIO, Tools: w.tools, AccessKey: minioAccess, SecretKey: minioSecret})
	w.meter = meter.New(t, minio)
	plain, secure := web.Serve(t, w.meter), httptest.NewUnstartedServer(w.meter)
	w.certificate.StartTLS(t, secure)
	t.Cleanup(secure.Close)
	w.direct = endpoint{
		name: "straight at MinIO", tls: secure.Listener.Addr().String(), plain: plain.Listener.Addr().String(),
		access: minioAccess, secret: minioSecret,
	}
	for _, name := range buckets {
		_, err := w.client(w.direct).CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: &name},
			func(o *s3.Options) { o.RetryMaxAttempts = 20 }) // MinIO answers 503 at first
		testkit.Must(t, err)
	}
}

func (w *world) client(e endpoint) *s3.Client {
	return s3.New(s3.Options{
		BaseEndpoint: aws.String("https://" + e.tls), UsePathStyle: true, Region: region, HTTPClient: w.https,
		Credentials: credentials.NewStaticCredentialsProvider(e.access, e.secret, ""),
	})
}

// startNodes runs rookery init and starts its nodes. It returns their addresses for clients once each has a lease.
func (w *world) startNodes(t *testing.T, buckets []string) (addresses []string) {
	t.Helper()
	dir := t.TempDir()
	setup := exec.Command(w.program, "init", "--writes", "--exclusive", "--endpoint", "http://"+w.direct.plain,
		"--nodes", "127.0.0.1,127.0.0.2,127.0.0.3", "--disk", "1GiB", "--dir", dir)
	for _, name := range buckets {
		setup.Args = append(setup.Args, "--bucket", name)
	}
	_, err := testkit.Output(setup)
	testkit.Must(t, err)
	gossip := make([]string, nodeCount)
	for i := range gossip {
		gossip[i] = ports.Address(t)
	}
	for i := range gossip {
		file := filepath.Join(dir, fmt.Sprintf("node-%d.yaml", i+1))
		w.cluster.access, w.cluster.secret = clientKey(t, file)
		node := moveToLoopback(t, file, gossip[i], gossip)
		serve := exec.Command(w.program, "serve", "--config", file)
		if os.Getuid() == 0 {
			// A change of the group would clear the signal that ends the node with the test's process.
			flags := []string{"--regid", strconv.Itoa(firstGroup + i), "--keep-groups", "--pdeathsig", "keep"}
			serve = exec.Command("setpriv", append(flags, serve.Args...)...)
		}
		serve.Env = []string{
			"AWS_ACCESS_KEY_ID=" + minioAccess, "AWS_SECRET_ACCESS_KEY=" + minioSecret, "AWS_EC2_METADATA_DISABLED=true",
			"GOCOVERDIR=" + os.Getenv("GOCOVERDIR"),
		}
		testkit.Must(t, node.Exec(serve))
		node.AwaitListener(t, node.Client)
		w.members, addresses = append(w.members, node), append(addresses, node.Client)
	}
	for _, node := range w.members {
		nodes.AwaitLeases(t, node.Process)
		t.Cleanup(func() { checkNoFalseAlarm(t, node) })
	}
	return addresses
}

// checkNoFalseAlarm checks that a node has not reported a writer that bypasses the cluster, because there is none.
func checkNoFalseAlarm(t *testing.T, node member) {
	if !node.Running() && node.Cmd.ProcessState.ExitCode() < 0 {
		return // the test has killed it
	}
	if count, err := node.Metric(context.Background(), "rookery_unseen_changes_total"); err != nil || count != 0 {
		t.Errorf("the node at %s has counted %g unseen changes, want 0: %v", node.Client, count, err)
	}
}

// moveToLoopback changes a node's file as far as a cluster on one machine needs, and returns the node's addresses.
func moveToLoopback(t *testing.T, file, gossip string, join []string) member {
	t.Helper()
	var config map[string]any
	testkit.Must(t, yaml.Unmarshal(testkit.ReadFile(t, file), &config))
	set := func(section, key string, value any) { config[section].(map[string]any)[key] = value }
	node := member{Process: nodes.Custom(t, filepath.Base(file), ports.Address(t), ports.Address(t)), gossip: gossip, peer: ports.Address(t)}
	for section, address := range map[string]string{"server": node.Client, "admin": node.Admin} {
		host, port, _ := net.SplitHostPort(address)
		number, err := strconv.Atoi(port)
		testkit.Must(t, err)
		set(section, "address", host)
		set(section, "port", number)
	}
	set("node", "data_dir", t.TempDir())
	set("cluster", "bind", gossip)
	set("cluster", "peer_bind", node.peer)
	set("cluster", "join", join)
	text, err := yaml.Marshal(config)
	testkit.Must(t, err, os.WriteFile(file, text, 0o600))
	return node
}

// clientKey returns the key that rookery init has made for clients.
func clientKey(t *testing.T, file string) (access, secret string) {
	t.Helper()
	var config struct {
		Buckets []struct {
			Auth struct {
				Sigv4 struct{ Keys []map[string]any }
			}
		}
	}
	testkit.Must(t, yaml.Unmarshal(testkit.ReadFile(t, file), &config))
	key := config.Buckets[0].Auth.Sigv4.Keys[0]
	return fmt.Sprint(key["access_key"]), fmt.Sprint(key["secret_key"])
}
