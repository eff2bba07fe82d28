package fleet

import (
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"rookery/internal/testkit/nodes"
)

// traffic is what the nodes of a cluster send to each other.
type traffic struct {
	messages float64 // TCP packets with the flag PSH to a peer port: the requests
	packets  float64 // the messages, and such packets from a peer port: the responses
	bytes    float64 // of all packets to and from the peer and gossip ports, with their headers
}

func (t traffic) minus(other traffic) traffic {
	return traffic{t.messages - other.messages, t.packets - other.packets, t.bytes - other.bytes}
}

func (t traffic) times(factor float64) traffic {
	return traffic{t.messages * factor, t.packets * factor, t.bytes * factor}
}

// ruleset counts a cluster's traffic in a table of its own, which replaces an earlier table of that name. Its arguments
// are the name, the peer ports and the gossip ports. A datagram of gossip has such a port at both ends, so the first
// rule that counts a packet's bytes also accepts it.
const ruleset = `
table ip %[1]s
delete table ip %[1]s
table ip %[1]s {
	counter requests {}
	counter responses {}
	counter total {}
	chain count {
		type filter hook output priority 0
		tcp dport { %[2]s } tcp flags & psh != 0 counter name requests
		tcp sport { %[2]s } tcp flags & psh != 0 counter name responses
		th dport { %[2]s, %[3]s } counter name total accept
		th sport { %[2]s, %[3]s } counter name total
	}
}
`

// startCounting creates the counters for the traffic between some nodes.
func startCounting(ctx context.Context, table string, all []*nodes.Process) error {
	var peers, gossips []string
	for _, n := range all {
		gossip, peer := n.ClusterPorts()
		gossips, peers = append(gossips, gossip), append(peers, peer)
	}
	_, err := nft(ctx, fmt.Sprintf(ruleset, table, strings.Join(peers, ", "), strings.Join(gossips, ", ")))
	return err
}

// countDuring returns the traffic while a function runs, and the seconds between the two readings of the counters.
func countDuring(ctx context.Context, table string, do func() error) (sent traffic, seconds float64, err error) {
	before, err := readCounters(ctx, table)
	if err != nil {
		return traffic{}, 0, err
	}
	began := time.Now()
	if err := do(); err != nil {
		return traffic{}, 0, err
	}
	after, err := readCounters(ctx, table)
	return after.minus(before), time.Since(began).Seconds(), err
}

func readCounters(ctx context.Context, table string) (traffic, error) {
	out, err := nft(ctx, "list counters table ip "+table)
	if err != nil {
		return traffic{}, err
	}
	var listed struct {
		Nftables []struct {
			Counter struct {
				Name           string
				Packets, Bytes float64
			}
		}
	}
	if err := json.Unmarshal(out, &listed); err != nil {
		return traffic{}, fmt.Errorf("parse the counters of nft: %w", err)
	}
	var t traffic
	for _, item := range listed.Nftables {
		switch counter := item.Counter; counter.Name {
		case "requests":
			t.messages = counter.Packets
			t.packets += counter.Packets
		case "responses":
			t.packets += counter.Packets
		case "total":
			t.bytes = counter.Bytes
		}
	}
	return t, nil
}

// nft runs commands of nftables, and returns their output as JSON.
func nft(ctx context.Context, commands string) ([]byte, error) {
	out, err := exec.CommandContext(ctx, "nft", "--json", commands).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("nft: %w: %s", err, out)
	}
	return out, nil
}
