package harm

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rookery/internal/cli/setup"
	"rookery/internal/config"
	"rookery/internal/run"
	"rookery/internal/testkit"
	"rookery/internal/testkit/nodes/inproc"
	"rookery/internal/testkit/sigtest"
)

// way is how the clients reach the store.
type way string

const (
	straight     way = "straight"
	withLifetime way = "lifetime"  // through nodes that have a TTL of an hour
	confirmed    way = "confirmed" // through nodes without a TTL, which revalidate each read
)

// nodeWays are the ways that are compared with the straight one.
var nodeWays = []way{withLifetime, confirmed}

const (
	bucket    = "data"
	storeIP   = "10.0.0.100"
	storeHost = "s3.test" // for which clients sign with the store's keys
)

var storeSigner = sigtest.Signer{AccessKey: "client", Secret: "secret"}

// door is where the clients send their requests, and how they sign them.
type door struct {
	addresses      []string
	signer         sigtest.Signer
	takesStoreKeys bool // clients sign for the store, with its access keys

	admin, token string // of the first node; empty if the clients go straight
}

var storeDoor = door{addresses: []string{storeIP + ":80"}, signer: storeSigner, takesStoreKeys: true}

// simulate runs the clients of a world one way, in a bubble of its own.
func simulate(t *testing.T, w *world, by way) *outcome {
	t.Helper()
	o := &outcome{way: by, isInWaves: w.teams[0].pace == wave}
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // closed connections end after a delay
		n := inproc.NewNetwork()
		s := startStore(t, n.Boot(storeIP), w)
		at := storeDoor
		if by != straight {
			at = startNodes(t, n, w, by)
		}
		s.begin()
		o.calls = runClients(t, w, n, s, at)
		o.ended = s.now()
		o.requests = s.end()
		if by != straight && w.teams[0].warms {
			o.calls = append(o.calls, warmedObjects(o.requests)...)
		}
	})
	return o
}

// startNodes starts nodes with the files of rookery init, and waits until they are ready.
func startNodes(t *testing.T, n *inproc.Network, w *world, by way) (at door) {
	t.Helper()
	settings := setup.Settings{
		Buckets: []string{bucket}, Region: "us-east-1", Endpoint: "http://" + storeIP, Writes: true,
		Memory: "1GiB", Disk: setup.DefaultDisk, DataDir: t.TempDir(),
	}
	if by == withLifetime {
		settings.TTL = "1h"
	}
	for i := range w.nodes {
		settings.Hosts = append(settings.Hosts, fmt.Sprint("10.0.0.", i+1))
	}
	files, err := setup.Files(settings)
	testkit.Must(t, err)
	var all []*run.Node
	for i, ip := range settings.Hosts {
		cfg := configure(t, files[i].Text, w)
		cfg.Node.DataDir = filepath.Join(cfg.Node.DataDir, ip)
		all = append(all, inproc.Start(t, cfg, nodeOptions(t, n.Boot(ip))))
		at.addresses = append(at.addresses, all[i].PublicAddr().String())
	}
	cfg := all[0].Config()
	at.admin, at.token = fmt.Sprint(settings.Hosts[0], ":", cfg.Admin.Port), string(cfg.Admin.Token)
	at.signer, at.takesStoreKeys = storeSigner, w.hasUsers()
	if !at.takesStoreKeys {
		key := cfg.Buckets[0].Auth.SigV4[0]
		at.signer = sigtest.Signer{AccessKey: key.AccessKey, Secret: string(key.SecretKey)}
	}
	inproc.AwaitReady(t, all...)
	time.Sleep(5 * time.Second) // until the nodes have checked the bucket, and all of them vote
	return at
}

// configure parses a file of rookery init. It adds the credentials that a node would find in its environment,
// and the settings of the world.
func configure(t *testing.T, text string, w *world) *config.Config {
	t.Helper()
	const region = "      region: \"us-east-1\"\n"
	text = replace(t, text, region, region+"      access_key: node\n      secret_key: secret\n")
	for _, setting := range w.s3Settings {
		text = replace(t, text, region, region+"      "+setting+"\n")
	}
	if w.hasUsers() {
		text = replace(t, text, "passthrough: list", "")
		text, _, _ = strings.Cut(text, "      jwt:") // the rest of the file has the nodes' own keys for clients
		text += "      s3: {enabled: true, addressing: path, hosts: " + storeHost + "}\n"
	}
	cfg, _, err := config.Parse("rookery.yaml", []byte(text), inproc.NoEnv)
	testkit.Must(t, err)
	return cfg
}

func replace(t *testing.T, text, old, with string) string {
	t.Helper()
	before, after, found := strings.Cut(text, old)
	if !found {
		t.Fatalf("rookery init writes no %q", old)
	}
	return before + with + after
}

func nodeOptions(t *testing.T, h inproc.Host) run.Options {
	o := h.Options()
	o.CheckBuckets = true
	if *logFlag {
		o.Log, o.AccessLog = slog.New(slog.NewTextHandler(t.Output(), nil)), slog.New(slog.DiscardHandler)
	}
	return o
}
