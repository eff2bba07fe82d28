package config

import (
	"net"
	"slices"
	"strings"
	"time"
)

// Cluster configures how nodes find each other and work together.
type Cluster struct {
	Bind      string   // host:port of gossip, TCP and UDP
	Advertise string   // host:port at which other nodes reach Bind; "" for an address of this machine
	PeerBind  string   // host:port for reads of other nodes
	Join      []string // host:port, or dns+host:port for all addresses of a name
	// GossipKey has 16, 24 or 32 bytes; nil for a single node. It encrypts gossip, and without
	// PeerTLS the certificates between nodes derive from it.
	GossipKey []byte
	// GossipKeyFile replaces GossipKey, see ParseGossipKeys; "" for none. A changed file is used
	// without a restart.
	GossipKeyFile string
	Label         string   // the cluster's name; "" for none
	PeerTLS       *PeerTLS // nil: certificates derive from GossipKey
	// Founder is the node that starts the council; "" if it is unknown. With ElectsFounder, the file names none, and
	// the nodes choose another one if this one is not among them.
	Founder        string
	ElectsFounder  bool
	Expect         int           // nodes in the cluster
	Voter          bool          // the node may vote in the council
	RecoverAfter   time.Duration // 0: a lost council is never replaced without an operator
	Lease          time.Duration
	ForgetAfter    time.Duration
	PeerTimeout    time.Duration
	Weight         float64 // the size in the ring; 0: the node owns nothing
	Copies         float64 // share of the disk; 0: no copies
	PeerEncryption string  // "tls" or "none"
	PeerChecksums  bool    // false only without encryption
	Spread         string  // "cluster", "zone" or "auto"; "cluster" in place of "auto" if the zone is unknown
}

// PeerTLS names the PEM files of the operator's own PKI.
type PeerTLS struct{ Cert, Key, CA string }

// Alone reports whether the node works without other nodes, and does not listen for them.
func (c *Cluster) Alone() bool {
	return len(c.Join) == 0 && c.GossipKey == nil && c.GossipKeyFile == ""
}

// PeerAdvertise returns the host:port at which other nodes reach PeerBind. It is "" if the file
// has no such host.
func (c *Cluster) PeerAdvertise() string {
	_, port, _ := net.SplitHostPort(c.PeerBind)
	for _, address := range []string{c.Advertise, c.PeerBind, c.Bind} {
		host, _, _ := net.SplitHostPort(address)
		if host != "" && !isUnspecified(host) {
			return net.JoinHostPort(host, port)
		}
	}
	return ""
}

func (c *Cluster) keys() keys {
	return slices.Concat(keys{
		key("bind", text(&c.Bind, hostPort, "0.0.0.0:7946"), "10.0.0.1:7946", "Where gossip listens, TCP and UDP"),
		key("advertise", text(&c.Advertise, hostPort, "").as("", "the address of the route to `join`"), "10.0.0.1:7946",
			"Where other nodes reach `bind`. They reach `peer_bind` at the same host"),
		key("peer_bind", text(&c.PeerBind, hostPort, "0.0.0.0:7947"), "10.0.0.1:7947",
			"Where reads between nodes arrive, TCP"),
		key("join", texts(&c.Join, joinAddress), `["dns+rook:7946", "10.0.0.2:7946"]`,
			"Nodes through which this node finds the others, again and again. "+
				"`dns+` takes every address of the name. Needs `gossip_key` or `gossip_key_file`"),
		key("gossip_key", gossipSecret(&c.GossipKey), "${GOSSIP_KEY}",
			"The same on every node: `openssl rand -base64 32`. "+
				"It encrypts gossip, and the certificates between nodes derive from it"),
		key("gossip_key_file", text(&c.GossipKeyFile, filePath, ""), "/keys/gossip",
			"In place of `gossip_key`: a file with one key a line. The first encrypts, all decrypt. "+
				"Changes are used while the node runs, "+
				"so keys can be [changed](../guide/access.md#change-the-gossip-key) without a restart"),
		key("label", text(&c.Label, named, ""), "prod",
			"Name of the cluster, the same on every node. "+
				"Nodes with another label, or none, never join, whatever keys they have"),
	}, c.councilKeys(), keys{
		key("peer_timeout", duration(&c.PeerTimeout, 3*time.Second, time.Second, time.Minute), "2s",
			"How long an owner may be silent, before its answer and within it; then the next owner is asked. "+
				"An owner that waits for S3 says so every 250 ms"),
		key("weight", number(&c.Weight, 1, "number that is 0, or from 0.001 to 1000000", isWeight), "8",
			"The node's share of the objects, in proportion to the other nodes' weights. "+
				"Set it [by the size of its disks](../guide/capacity.md#disks-of-different-sizes), "+
				"once all nodes have 0.5.0. With `0` it owns nothing, and "+
				"[keeps what its own clients read](../features/fanout.md#a-node-on-each-gpu-machine)"),
		key("copies", notNegative(&c.Copies, 0.2).as("number from 0 to 0.5", "").after(c.checkCopies), "0.1",
			"Share of the disks for copies of other nodes' popular large objects, "+
				"so that a node answers its readers itself. `0`: no copies"),
		key("spread", choice(&c.Spread, "cluster", oneOf("cluster", "zone", "auto")...), "zone",
			"`cluster`: each object has one owner in the cluster. "+
				"`zone`: it has one in each zone (`node.zone`), so S3 sends it to each zone once, "+
				"and no object travels between zones. `auto`: what costs less by `prices`, for the object's size; "+
				"on a node without a zone it acts as `cluster`, with a warning. "+
				"See [zones](../guide/savings.md#zones)"),
		key("peer_encryption", choice(&c.PeerEncryption, "tls", oneOf("tls", "none")...), "none",
			"`none` is for networks that are encrypted already: objects then travel between nodes in clear, "+
				"if both nodes say so. Everything else stays encrypted, and nodes still prove who they are"),
		key("peer_checksums", boolean(&c.PeerChecksums, true), "false",
			"`false` needs `peer_encryption: none`, and takes effect if both nodes say so. A node then passes large "+
				"objects on to clients without TLS unread, and only TCP's checksum protects them between the nodes. "+
				"Bytes that a node keeps always have checksums. "+
				"See [large objects](resources.md#large-objects-between-nodes)"),
		nested("peer_tls", optional(&c.PeerTLS, (*PeerTLS).keys, c.checkPeerTLS)),
	})
}

func (t *PeerTLS) keys() keys {
	return keys{
		key("cert", text(&t.Cert, filePath, ""), "/tls/tls.crt",
			"PEM file of a certificate of your own PKI, for reads between nodes. "+
				"It is for servers and clients, and has `node.name` among its DNS names. "+
				"`rookery certs` makes such files. Changed files are used while the node runs"),
		key("key", text(&t.Key, filePath, ""), "/tls/tls.key", "PEM file of the certificate's private key"),
		key("ca", text(&t.CA, filePath, ""), "/tls/ca.crt", "PEM file of the CAs of all nodes' certificates"),
	}
}

func (c *Cluster) checkPeerTLS(t *PeerTLS, s *section) {
	switch {
	case *t == PeerTLS{}:
		c.PeerTLS = nil
	case t.Cert == "" || t.Key == "" || t.CA == "":
		s.doc.fail(s.at, "%s: want all of cert, key and ca, or none of them", s.path)
	}
}

// checkCopies keeps at least half of the disk for the node's own objects.
// isWeight has the limits of package cluster.
func isWeight(w float64) bool { return w == 0 || w >= 0.001 && w <= 1e6 }

func (c *Cluster) checkCopies(s *section) {
	const most = 0.5
	if c.Copies > most {
		s.fail("copies", "want a share of the disk from 0 to %g", most)
	}
}

var joinAddress = form{"addresses", func(address string) (string, string) {
	return address, checkHostPort(strings.TrimPrefix(address, "dns+"))
}}

// check has the rules between keys.
func (c *Cluster) check(s *section, node *Node) {
	if s.has("gossip_key") && s.has("gossip_key_file") && c.GossipKeyFile != "" {
		s.fail("gossip_key_file",
			"give gossip_key or gossip_key_file, not both: the file's first key is the one that encrypts")
	}
	if c.Founder == "" {
		c.Founder, c.ElectsFounder = founderOf(node.Name, c), c.Expect > 1
	}
	if !c.PeerChecksums && c.PeerEncryption != "none" {
		s.fail("peer_checksums", "false needs peer_encryption: none")
	}
	checkEncrypted(s, c)
	checkFounder(s, node.Name, c)
	c.checkVotes(s, node.Name)
	c.checkSpread(s, node)
}
