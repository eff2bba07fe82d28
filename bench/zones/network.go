package zones

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

const zones = 3

// network is a bridge, where clients and S3 are, and a namespace for each zone.
type network struct {
	bridge string
	subnet string // the first three numbers of all addresses
	spaces []string
	links  []string // of the namespaces, at the bridge
}

// newNetwork creates the network. The caller removes it, also after an error. Networks of one process need
// different numbers, because the kernel removes them in the background.
func newNetwork(ctx context.Context, o options, number int) (*network, error) {
	pid := os.Getpid()
	n := &network{
		bridge: fmt.Sprintf("rkz%d%c", pid, 'a'+number),
		subnet: fmt.Sprintf("10.%d.%d", 100+pid>>8%100, pid&255),
	}
	commands := []string{
		"ip link add " + n.bridge + " type bridge",
		"ip address add " + n.host() + "/24 dev " + n.bridge,
		"ip link set " + n.bridge + " up",
	}
	for zone := range zones {
		space, link := fmt.Sprintf("%s-%d", n.bridge, zone), fmt.Sprintf("%s-v%d", n.bridge, zone)
		n.spaces, n.links = append(n.spaces, space), append(n.links, link)
		commands = append(commands,
			"ip netns add "+space,
			"ip link add "+link+" type veth peer name eth0 netns "+space,
			"ip link set "+link+" master "+n.bridge+" up",
			"ip -n "+space+" address add "+n.zone(zone)+"/24 dev eth0",
			"ip -n "+space+" link set eth0 up",
			"ip -n "+space+" link set lo up",
		)
	}
	for _, line := range commands {
		if err := command(ctx, strings.Fields(line)...); err != nil {
			return n, err
		}
	}
	return n, n.delay(ctx, o)
}

// delay delays each zone. Without netem it only prints that there is no delay.
func (n *network) delay(ctx context.Context, o options) error {
	ms := strconv.FormatFloat(float64(o.delay)/float64(time.Millisecond)/2, 'f', -1, 64) // each way
	for zone, link := range n.links {
		if o.link != "" {
			if err := command(ctx, o.link, link, n.bridge, ms); err != nil {
				return err
			}
			continue
		}
		for _, args := range []string{"tc qdisc add dev " + link, "tc -n " + n.spaces[zone] + " qdisc add dev eth0"} {
			if err := command(ctx, strings.Fields(args+" root netem delay "+ms+"ms")...); err != nil {
				fmt.Fprintln(os.Stderr, "no delay between the zones:", err)
				return nil
			}
		}
	}
	return nil
}

// host is the address of clients and S3.
func (n *network) host() string { return n.subnet + ".1" }

// zone returns the address of a zone's nodes.
func (n *network) zone(zone int) string { return fmt.Sprintf("%s.%d", n.subnet, 10+zone) }

// cut loses all packets from and to a zone.
func (n *network) cut(ctx context.Context, zone int) error {
	return command(ctx, "ip", "-n", n.spaces[zone], "link", "set", "eth0", "down")
}

// remove removes the network. The nodes must have ended.
func (n *network) remove() error {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	var errs []error
	for _, link := range n.links { // a namespace may last longer, because of its connections
		errs = append(errs, command(ctx, "ip", "link", "del", link))
	}
	for _, space := range n.spaces {
		errs = append(errs, command(ctx, "ip", "netns", "del", space))
	}
	return errors.Join(append(errs, command(ctx, "ip", "link", "del", n.bridge))...)
}

func command(ctx context.Context, args ...string) error {
	if text, err := exec.CommandContext(ctx, args[0], args[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(text)))
	}
	return nil
}
