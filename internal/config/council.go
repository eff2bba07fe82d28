package config

import (
	"regexp"
	"time"
)

// councilKeys are the keys of the section cluster that concern the council.
func (c *Cluster) councilKeys() keys {
	return keys{
		key("founder", text(&c.Founder, named,
			"").as("", "the node itself if alone, else its name with its number replaced by 0"), "rook-5",
			"The node that starts the council, which keeps the order of purges. The same on every node. "+
				"If it is not set and the default is not there, the nodes [choose one](council.md#the-first-council)"),
		key("expect", integer(&c.Expect, 1, 10000), "3",
			"How many nodes the cluster has. A founder that would not wait for others gets a warning. "+
				"A starting node waits for them, 10 s at most, before it takes its place in the ring; "+
				"the council starts only when they are there. Without `founder` it must be above half of the nodes. "+
				"More than 1 needs `gossip_key` or `gossip_key_file`"),
		key("voter", boolean(&c.Voter, true), "false",
			"`false` keeps the node from voting in the council, and from founding it. "+
				"It is for spot and GPU machines. At least three other nodes should be able to vote. "+
				"See [fleets](../guide/operations.md#keep-the-vote-on-stable-machines)"),
		key("recover_after", duration(&c.RecoverAfter, 0, 10*time.Second, longest), "5m",
			"If `expect` nodes that may vote have had no leader for this long, and most voters are gone, "+
				"they found a new council. **Purges are then not guaranteed during a longer partition.** "+
				"The same on every node. See [automatic recovery](../guide/operations.md#recover-automatically)"),
		key("lease", duration(&c.Lease, 5*time.Second, time.Second, time.Minute), "6s",
			"How long a node without contact to the council serves cached objects without asking S3. "+
				"A purge may wait as long for such a node. The same on every node: the council's leader decides"),
		key("forget_after", duration(&c.ForgetAfter, time.Hour, time.Minute, longest), "2h",
			"A member that is gone for so long is removed from the council. It is a new member when it comes back"),
	}
}

var ordinal = regexp.MustCompile(`-[0-9]+$`)

// founderOf returns the default founder: the node itself if it is alone, else the node whose name
// ends in -0. It returns "" if names have no number.
func founderOf(name string, k *Cluster) string {
	switch {
	case k.Alone():
		return name
	case ordinal.MatchString(name):
		return ordinal.ReplaceAllString(name, "-0")
	}
	return ""
}

// checkFounder reports settings with which no council, or more than one, would start.
func checkFounder(s *section, name string, k *Cluster) {
	switch {
	case k.Alone() && k.Founder != name && s.has("founder") && name != "":
		s.fail("founder",
			"%s is another node, but this one is alone (no join, no gossip_key): nobody would start its council",
			k.Founder)
	case k.Founder == "" && !k.ElectsFounder && !s.has("founder") && name != "":
		s.doc.warn(s.at,
			"%s: no node is to start the council, without which nothing can be purged: "+
				"node.name does not end in a number, so name the founder, or set expect", s.key("founder"))
	case len(k.Join) > 0 && k.Founder == name && k.Expect == 1:
		s.doc.warn(s.keyAt("join"),
			"%s: is 1, so this node begins a council of its own if its disk is lost and nobody answers when it "+
				"starts; purges then reach some of the nodes only. Set it to how many nodes there are", s.key("expect"))
	}
}

// checkVotes reports settings with which too few nodes may vote, or with which a recovery would be unsafe.
func (c *Cluster) checkVotes(s *section, name string) {
	const safeVoters = 3
	switch {
	case c.Weight == 0 && c.Alone():
		s.fail("weight", "0 leaves no node that owns objects, because this one is alone (no join, no gossip_key)")
	case c.Weight == 0 && c.Voter:
		s.doc.warn(s.keyAt("weight"), "%s: with 0 the node owns nothing, but it may still vote in the council. "+
			"If its machine comes and goes, say %s: false", s.key("weight"), s.key("voter"))
	case c.Voter:
	case c.Alone():
		s.fail("voter", "false leaves no node that may vote, because this one is alone (no join, no gossip_key)")
	case c.Founder == name && !c.ElectsFounder:
		s.fail("voter", "false keeps this node from voting, but it is the founder: name another node in %s",
			s.key("founder"))
	case c.Expect < safeVoters:
		s.doc.warn(s.keyAt("voter"),
			"%s: too few nodes may vote if the cluster has only the %d of expect: "+
				"the council survives a failure only with three", s.key("voter"), c.Expect)
	}
	switch {
	case c.RecoverAfter == 0:
	case c.Expect == 1:
		s.fail("recover_after", "needs an expect above half of the nodes that may vote: "+
			"with 1, each node that is cut off would found a council")
	case c.RecoverAfter < 2*c.Lease:
		s.fail("recover_after", "want at least twice the lease, so that all leases of the lost council have ended")
	}
}
