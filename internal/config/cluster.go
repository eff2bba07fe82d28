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
			"Nodes to contact, repeatedly. `dns+` uses every address of the name. Needs a gossip key and `expect`"),
		key("gossip_key", gossipSecret(&c.GossipKey), "${GOSSIP_KEY}",
			"Shared secret that protects [traffic between nodes](../guide/access.md#between-nodes)"),
		key("gossip_key_file", text(&c.GossipKeyFile, filePath, ""), "/keys/gossip",
			"Reads [changeable keys](../guide/access.md#rotate-secrets-and-certificates) from a file instead, one per "+
				"line"),
		key("label", text(&c.Label, named, ""), "prod",
			"The cluster's name. Only nodes with the same label can join"),
	}, c.councilKeys(), keys{
		key("peer_timeout", duration(&c.PeerTimeout, 3*time.Second, time.Second, time.Minute), "2s",
			"How long an owner may be silent before the next is asked. "+
				"An owner that waits for S3 is not silent"),
		key("weight", number(&c.Weight, 1, "number that is 0, or from 0.001 to 1000000", isWeight), "8",
			"The node's relative [share of the objects](../guide/capacity.md#disks-of-different-sizes)"),
		key("copies", notNegative(&c.Copies, 0.2).as("number from 0 to 0.5", "").after(c.checkCopies), "0.1",
			"Share of the disks for copies of other nodes' popular large objects"),
		key("spread", choice(&c.Spread, "cluster", oneOf("cluster", "zone", "auto")...), "zone",
			"Whether an object has one owner per cluster or [per zone](../guide/savings.md#zones). "+
				"`auto` chooses by size and `prices`"),
		key("peer_encryption", choice(&c.PeerEncryption, "tls", oneOf("tls", "none")...), "none",
			"With `none` on both nodes, objects [travel unencrypted](../guide/capacity.md#encryption-between-nodes) "+
				"between them"),
		key("peer_checksums", boolean(&c.PeerChecksums, true), "false",
			"With `false` on both nodes, large objects are relayed unchecked. Needs `peer_encryption: none`"),
		nested("peer_tls", optional(&c.PeerTLS, (*PeerTLS).keys, c.checkPeerTLS)),
	})
}

func (t *PeerTLS) keys() keys {
	return keys{
		key("cert", text(&t.Cert, filePath, ""), "/tls/tls.crt",
			"PEM certificate for server and client use, with `node.name` among its DNS names"),
		key("key", text(&t.Key, filePath, ""), "/tls/tls.key", "PEM private key"),
		key("ca", text(&t.CA, filePath, ""), "/tls/ca.crt", "CAs (PEM) that verify all nodes"),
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

// isWeight reports whether package cluster accepts w as a weight.
func isWeight(w float64) bool { return w == 0 || w >= 0.001 && w <= 1e6 }

// checkCopies keeps at least half of the disk for the node's own objects.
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
