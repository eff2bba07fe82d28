package wire

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"rookery/admin"
	"rookery/bench/s3sim"
	"rookery/internal/testkit/nodes"
)

const (
	// secret signs the tokens of uploads. It is also the admin token and, as base64, the gossip key.
	secret = "0123456789abcdef0123456789abcdef"
	// Node i of a link listens on these ports plus i, at the near address.
	clientPort, adminPort, gossipPort, peerPort = 8080, 9080, 7940, 7950

	readyWithin = time.Minute
)

// hopKeys are the keys of the section cluster for each kind of hop.
var hopKeys = map[hop]string{
	clearHop:     "peer_encryption: none",
	uncheckedHop: "peer_encryption: none, peer_checksums: false",
}

// site is where the nodes of one way run. Package nodes has clusters only on loopback, so a site writes their
// configurations itself.
type site struct {
	row
	program, dir string
	link         *link
	s3           *s3
}

// size returns the number of nodes.
func (s site) size() int {
	if s.kind == hopRead {
		return 2
	}
	return 1
}

func nodeName(index int) string { return fmt.Sprint("rook-", index) }

// config returns the configuration of a node.
func (s site) config(index int) string {
	text := fmt.Sprintf(`
node: {name: %[1]s, data_dir: %[2]q}
server: {address: %[3]s, port: %[4]d}
admin: {address: %[3]s, port: %[5]d, token: %[6]q}
cache: {memory: 512MiB, disk: 2GiB}
log: {access: false, level: warn}
`, nodeName(index), filepath.Join(s.dir, nodeName(index)), s.link.near, clientPort+index, adminPort+index, secret)
	if s.size() > 1 {
		// Without copies, every read of the other node's objects crosses the link.
		text += fmt.Sprintf(`cluster: {bind: "%[1]s:%[3]d", advertise: "%[2]s:%[3]d", peer_bind: "%[1]s:%[4]d",
  join: ["%[2]s:%[5]d"], gossip_key: %[6]q, expect: 2, copies: 0, %[7]s}
`, s.link.near, s.link.far, gossipPort+index, peerPort+index, gossipPort, secret, hopKeys[s.hop])
	}
	return text + s.buckets()
}

func (s site) buckets() string {
	host, trust := s.link.near, ""
	if s.kind == coldRead || s.kind == upload {
		host = s.link.far
	}
	if s.tls {
		trust = fmt.Sprintf("ca_file: %q", s.caFile())
	}
	tiers := ""
	if s.small {
		tiers = "tiers: [disk]"
	}
	text := fmt.Sprintf(`buckets:
  - name: %[1]s
    s3: {bucket: %[1]s, endpoint: %[2]q, anonymous: true, %[3]s}
    cache: {freshness: {default: 24h}, %[4]s}
`, s3sim.Bucket, s.s3.url(host), trust, tiers)
	if s.kind != upload {
		return text + "    auth: {enabled: false}\n"
	}
	return text + fmt.Sprintf(`    writes: true
    auth: {enabled: true, jwt: {algorithm: HS256, secret: %q, require_expiry: false, write_claims: [{path: "/**"}]}}
`, secret)
}

func (s site) caFile() string { return filepath.Join(s.dir, "ca.pem") }

// node is a running node.
type node struct {
	*nodes.Child
	admin, log string
}

// launch starts a node. The caller kills it.
func (s site) launch(index int) (*node, error) {
	file := filepath.Join(s.dir, nodeName(index)+".yaml")
	err := errors.Join(os.WriteFile(file, []byte(s.config(index)), 0o600), os.WriteFile(s.caFile(), s.s3.ca, 0o600))
	if err != nil {
		return nil, err
	}
	n := &node{admin: fmt.Sprintf("%s:%d", s.link.near, adminPort+index), log: file + ".log"}
	n.Child, err = nodes.Launch(exec.Command(s.program, "serve", "--config", file), n.log)
	return n, err
}

// await waits until the node holds a lease, and sees a number of ready members.
func (n *node) await(ctx context.Context, members int) error {
	ctx, cancel := context.WithTimeout(ctx, readyWithin)
	defer cancel()
	for !n.sees(ctx, members) {
		if nodes.Pause(ctx, 20*time.Millisecond) != nil || !n.Running() {
			log, err := os.ReadFile(n.log)
			return errors.Join(fmt.Errorf("a node of %s did not become ready\n%s", n.Cmd.Path, log), err)
		}
	}
	return nil
}

func (n *node) sees(ctx context.Context, members int) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.admin+"/admin/cluster", nil)
	if err != nil {
		return false
	}
	request.Header.Set("Authorization", "Bearer "+secret)
	request.Close = true
	response, err := newClient("", nil).do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	var seen admin.Cluster
	if json.NewDecoder(response.Body).Decode(&seen) != nil {
		return false
	}
	isUnready := func(m admin.Member) bool { return m.State != "ready" || m.Unfit != "" }
	return seen.Lease.Held && len(seen.Members) == members && !slices.ContainsFunc(seen.Members, isUnready)
}
