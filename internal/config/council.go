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
			"The node that starts [the first council](../guide/operations.md#the-first-council)"),
		key("expect", integer(&c.Expect, 1, 10000), "3",
			"Nodes needed to start the council; required with `join`. Without `founder`, it must exceed half of "+
				"all nodes. More than 1 needs a gossip key"),
		key("voter", boolean(&c.Voter, true), "false",
			"`false`: the node [never votes](../guide/operations.md#keep-the-vote-on-stable-machines) or founds a "+
				"council"),
		key("recover_after", duration(&c.RecoverAfter, 0, 10*time.Second, longest), "5m",
			"Time without a leader before [automatic recovery](../guide/operations.md#recover-automatically). "+
				"**A longer partition suspends the guarantee of purges**"),
		key("lease", duration(&c.Lease, 5*time.Second, time.Second, time.Minute), "6s",
			"How long a node that is cut off serves hits without asking S3. The leader's value applies"),
		key("forget_after", duration(&c.ForgetAfter, time.Hour, time.Minute, longest), "2h",
			"Time until the council removes an absent member, which can return as a new one"),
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
	case len(k.Join) > 0 && !s.has("expect"):
		s.fail("join", "needs %s: set it to how many nodes there are. With 1, a founder that has lost its disk "+
			"begins a second council if nobody answers when it starts", s.key("expect"))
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
		s.fail("recover_after", "needs an expect above half of the nodes that may vote, or more in a large cluster: "+
			"with 1, each node that is cut off would found a council")
	case c.RecoverAfter < 2*c.Lease:
		s.fail("recover_after", "want at least twice the lease, so that all leases of the lost council have ended")
	}
}
