package run

import (
	"context"
	"fmt"
	"net"
	"time"

	"rookery/internal/auth/certs"
	"rookery/internal/config"
	"rookery/internal/peer"
)

// identity owns the keys and certificates for connections between nodes. Safe for concurrent use.
type identity struct {
	name      string
	cluster   *config.Cluster
	clientCAs *clientCAs
	dial      peer.Dial // nil without Options.Network

	self *peer.Identity // nil for a node alone
	// Each of the watched files is nil if the configuration does not name it.
	keys  *certs.Followed[[][]byte]        // cluster.gossip_key_file
	certs *certs.Followed[*certs.Material] // cluster.peer_tls
}

// openIdentity reads this node's keys or certificates. A node alone reads none.
func openIdentity(cfg *config.Config, clientCAs *clientCAs) (*identity, error) {
	i := &identity{name: cfg.Node.Name, cluster: &cfg.Cluster, clientCAs: clientCAs}
	if cfg.Cluster.Alone() {
		return i, nil
	}
	err := i.openFiles()
	if err == nil {
		i.self, err = i.latest()
	}
	if err != nil {
		return nil, fmt.Errorf("identity between nodes: %w", err)
	}
	return i, nil
}

func (i *identity) openFiles() (err error) {
	c := i.cluster
	if c.GossipKeyFile != "" {
		i.keys, err = certs.Follow([]string{c.GossipKeyFile}, func(contents [][]byte) ([][]byte, error) {
			keys, err := config.ParseGossipKeys(contents[0])
			if err != nil {
				return nil, fmt.Errorf("%s: %w", c.GossipKeyFile, err)
			}
			return keys, nil
		})
		if err != nil {
			return fmt.Errorf("cluster.gossip_key_file: %w", err)
		}
	}
	if t := c.PeerTLS; t != nil {
		i.certs, err = certs.OpenChecked(certs.Files(*t), func(m *certs.Material) error {
			if _, err := i.fromMaterial(m); err != nil {
				return err
			}
			return i.clientCAs.separate.use(nil, m)
		})
		if err != nil {
			return fmt.Errorf("cluster.peer_tls: %w", err)
		}
	}
	return nil
}

// gossipKeys returns the current keys. The first one encrypts.
func (i *identity) gossipKeys() [][]byte {
	if i.keys != nil {
		return i.keys.Value()
	}
	return [][]byte{i.cluster.GossipKey}
}

// latest creates the identity from the current files.
func (i *identity) latest() (*peer.Identity, error) {
	if i.certs != nil {
		return i.fromMaterial(i.certs.Value())
	}
	return peer.DeriveIdentity(i.gossipKeys(), i.cluster.Label, i.name, time.Now)
}

func (i *identity) fromMaterial(m *certs.Material) (*peer.Identity, error) {
	id, err := peer.NewIdentity(m.Cert, m.Roots, i.cluster.Label, i.name, time.Now)
	if err == nil {
		id.Refuse(i.clientCAs.refuseAsNode)
	}
	return id, err
}

// watch applies changes of the files while the node runs. Gossip gets new keys first,
// before any certificate is derived from them.
func (i *identity) watch(e env, setGossipKeys func([][]byte) error) {
	if keys := i.keys; keys != nil {
		watch(e, "gossip_keys", keys, func(all [][]byte) error {
			if err := setGossipKeys(all); err != nil {
				return err
			}
			return i.update()
		})
	}
	if pair := i.certs; pair != nil {
		e.metrics.NewGauge("rookery_peer_certificate_expiry_seconds", func() float64 {
			return time.Until(pair.Value().Expires()).Seconds()
		})
		watch(e, "peer_tls", pair, func(*certs.Material) error { return i.update() })
	}
}

// update makes new connections use the current files. With certificates of its own, a
// cluster is not affected by new gossip keys here.
func (i *identity) update() error {
	latest, err := i.latest()
	if err != nil {
		return err
	}
	i.self.Adopt(latest)
	return nil
}

func (i *identity) dialHTTP(ctx context.Context, node, address string) (net.Conn, error) {
	return peer.DialHTTP(ctx, i.dial, i.self, node, address)
}

func (i *identity) dialCouncil(ctx context.Context, node, address string) (net.Conn, error) {
	return peer.DialCouncil(ctx, i.dial, i.self, node, address)
}
