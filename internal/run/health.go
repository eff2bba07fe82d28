package run

import (
	"strings"
	"time"

	"rookery/admin"
	"rookery/cluster"
	"rookery/internal/origin"
)

// stage is the condition that a node waits for before it is ready.
type stage int32

const (
	awaitsOthers stage = iota
	awaitsLease
)

// health reports the node's problems. None of them is a reason to restart it.
func (n *Node) health() admin.Health {
	h := admin.Health{State: admin.HealthOK, Node: n.cfg.Node.Name, Version: n.options.Version}
	if s := n.store.Stats(); s.Full {
		h.Reasons = append(h.Reasons, diskFails.text(s.Reason))
	}
	current := n.current()
	for _, b := range current.cfg.Buckets {
		if !current.origins[b.Name].Healthy() {
			h.Reasons = append(h.Reasons, s3Fails.text(b.Name))
		}
	}
	h.Reasons = append(h.Reasons, n.bucketFaults()...)
	h.Reasons = append(h.Reasons, n.reloads.health()...)
	h.Reasons = append(h.Reasons, n.secrets.health()...)
	if !n.cfg.Cluster.Alone() && !n.cluster.Joined() {
		h.Reasons = append(h.Reasons, notJoined.text())
	}
	if n.joined() && !n.purges.Leased(time.Now()) {
		h.Reasons = append(h.Reasons, noLease+n.noLeaseReason())
	}
	if others := n.otherCouncils(); len(others) > 0 {
		h.Reasons = append(h.Reasons, otherCouncil.text(strings.Join(others, ", ")))
	}
	if kept := n.council.Status().Waiting; kept > 0 {
		h.Reasons = append(h.Reasons, purgesWait.text(kept))
	}
	n.identityHealth(&h)
	if len(h.Reasons) > 0 {
		h.State = admin.HealthDegraded
	}
	return h
}

// faultReasons are the reasons for the faults of origins.
var faultReasons = map[origin.Cause]reason{
	origin.WrongEndpoint: s3Unreachable, origin.WrongBucket: bucketMissing, origin.WrongRegion: regionWrong,
	origin.WrongCredentials: credentialsRefused, origin.WrongClock: credentialsRefused,
}

// bucketFaults lists the replicas that cannot be read because of a wrong setting.
func (n *Node) bucketFaults() (all []string) {
	current := n.current()
	for _, b := range current.cfg.Buckets {
		o := current.origins[b.Name]
		if o == nil {
			continue // not opened yet
		}
		for _, f := range o.Faults() {
			all = append(all, faultReasons[f.Cause].text(b.Name, f.Symptom, f.Replica, f.Cure))
		}
	}
	return all
}

// otherCouncils returns the live nodes that belong to a different council.
func (n *Node) otherCouncils() (names []string) {
	own := n.council.Status().ID
	all, _ := n.members.All()
	for _, m := range all {
		if m.State != cluster.Failed && own != [16]byte{} && m.Council != [16]byte{} && m.Council != own {
			names = append(names, m.Name)
		}
	}
	return names
}

// noLeaseReason returns the reason why the node has no lease, as far as it can tell.
func (n *Node) noLeaseReason() string {
	s := n.council.Status()
	switch {
	case s.ID == [16]byte{}:
		if others := n.nodesInCouncils(); len(others) > 0 { // the founder founds no second one
			return notInvited.text(strings.Join(others, ", "))
		}
		return notFounded.text(n.cfg.Cluster.Founder, max(n.cfg.Cluster.Expect, 1))
	case s.QuorumLost:
		return quorumLost.text(strings.Join(s.Replaced, ", "))
	case s.Leader == "":
		return noLeader.text(strings.Join(s.Voters, ", "))
	}
	return notGranted.text(s.Leader)
}

// nodesInCouncils returns the other nodes that belong to a council, also failed ones.
func (n *Node) nodesInCouncils() (names []string) {
	all, _ := n.members.All()
	for _, m := range all {
		if m.Council != [16]byte{} && m.Name != n.cfg.Node.Name {
			names = append(names, m.Name)
		}
	}
	return names
}

// readiness reports whether the node is ready for clients, or what it waits for.
func (n *Node) readiness() admin.Ready {
	r := admin.Ready{Ready: n.Ready()}
	switch {
	case n.draining.Load():
		r.Reasons = append(r.Reasons, isDraining.text())
	case n.joined():
	case stage(n.stage.Load()) == awaitsLease:
		r.Reasons = append(r.Reasons, firstLease+n.noLeaseReason())
	default:
		there, _ := n.members.Live()
		r.Reasons = append(r.Reasons, waitsForOthers.text(there, max(n.cfg.Cluster.Expect, 1)))
	}
	r.Reasons = append(r.Reasons, n.bucketFaults()...) // the node is still ready: it serves cached objects
	return r
}
