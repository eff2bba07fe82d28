package status

import (
	"fmt"
	"strings"
)

// reason is a state that /health or /ready reports.
type reason int

const (
	diskFails reason = iota
	diskSlow
	diskGivenUp
	indexFull
	s3Fails
	s3Unreachable
	bucketMissing
	regionWrong
	credentialsRefused
	unseenWriter
	notFollowed
	reloadRefused
	restartNeeded
	secretRefused
	tokenMissing
	tokenUnusable
	certificateExpires
	certificateExpired
	notIssued
	notRenewed
	notStored
	nameUsedTwice
	notJoined
	slowNodes
	slowPaths
	otherCouncil
	purgesWait
	tooFewVoters
	recoveryMaySplit
	writesRefused
	writesStalled
	withdrawn
	// The reasons for having no lease follow noLease or firstLease.
	notFounded
	notInvited
	noLeader
	quorumLost
	notGranted
	lagging
	isStarting
	waitsForOthers
	waitsForCertificate
	isDraining
	reasonCount
)

const (
	noLease    = "no lease, each hit is revalidated at S3: "
	firstLease = "the node waits for its first lease: "
)

// reasons are the formats of each state and of its cure, which share their arguments. People match on the beginning of
// a state, so it must not change. docs/reference/troubleshooting.md has a row for each.
var reasons = [reasonCount]struct{ state, cure string }{
	diskFails: {
		"nothing can be stored, answers are not cached: %s",
		"%s", // see diskCure
	},
	diskSlow: {
		"the disk is slower than S3, some bytes are not cached",
		"give the volume more throughput, or add nodes or cache.disks",
	},
	diskGivenUp: {
		"one of the disks is not used: %s: %s",
		"mount, repair or replace it, and restart the node; `rookery check --connect` tries it",
	},
	indexFull: {
		"the index needs more memory, misses cost more CPU time: it has %s times the objects that fit",
		"raise cache.memory by that factor, or add nodes",
	},
	s3Fails: {
		"S3 fails, only cached objects are served of bucket %s",
		"check S3 and the network to it with `rookery check --connect`; reads resume when S3 answers",
	},
	// The cures of these four come from the origin's fault.
	s3Unreachable: {"S3 cannot be used for bucket %s: %s (%s)", "%s"},
	bucketMissing: {"S3 does not have bucket %s: %s (%s)", "%s"},
	regionWrong:   {"S3 expects another region for bucket %s: %s (%s)", "%s"},
	credentialsRefused: {
		"S3 refuses this node's credentials, only cached objects are served of bucket %s: %s (%s)", "%s",
	},
	unseenWriter: {
		"a writer has bypassed the cluster, readers may see old objects and lists of bucket %s",
		"send every write through the cluster and purge the bucket, or remove its profile; " +
			"the log names the object",
	},
	notFollowed: {
		"the store's changes are not followed, each read of bucket %s is revalidated: %s",
		"see the node's log for details, and run `rookery check --connect`; the nodes subscribe again by themselves",
	},
	reloadRefused: {
		"the new configuration is refused, the previous one stays in use: %s",
		"correct the file until `rookery check` accepts it, and reload; " +
			"restart the node for keys that a reload cannot change",
	},
	restartNeeded: {
		"the new configuration needs a restart, its other changes are in use: %s",
		"restart the node, or restore the old values",
	},
	secretRefused: {
		"a changed file with secrets is refused, its former content stays in use: %s",
		"correct or restore the file that the log names; the node reads it again by itself",
	},
	tokenMissing: {
		"the file of a limited token is missing or empty, so it matches nothing: %s",
		"restore its token_file, or remove the entry from admin.tokens",
	},
	tokenUnusable: {
		"the file of a limited token is unreadable or invalid, so at most its former token matches: %s",
		"correct its token_file; to revoke the token, delete the file or remove the entry from admin.tokens",
	},
	certificateExpires: {"the certificate for other nodes (cluster.peer_tls) expires at %s", renewCertificate},
	certificateExpired: {
		"the certificate for other nodes (cluster.peer_tls) has expired: " +
			"new connections from and to this node are refused",
		renewCertificate,
	},
	notIssued:  {"the CA has issued no certificate yet, clients get a self-signed one: %s", reachCA},
	notRenewed: {"the CA has issued no new certificate, the present one expires at %s: %s", reachCA},
	notStored: {
		"the certificate from the CA cannot be stored: %s",
		"make room on the disk of node.data_dir; the node tries again each minute",
	},
	nameUsedTwice: {
		"two nodes have the same name, and the second cannot join: %s",
		"give each node its own node.name, and restart the renamed one; the log has both addresses",
	},
	notJoined: {
		"no other node has answered yet: see cluster.join and cluster.gossip_key",
		"start the other nodes, give all the same key, and open the port of cluster.bind between them, for TCP and UDP",
	},
	slowNodes: {
		"other nodes are far slower than the rest, and are passed over: %s",
		"check their network, disks and processors; they are used again when they are fast",
	},
	slowPaths: {
		"S3 responds far more slowly to some nodes, so others fetch their misses: %s",
		"check their route to S3, such as a NAT gateway or a proxy; they fetch again when it is fast",
	},
	otherCouncil: {
		"nodes of another council, whose purges do not reach this node, nor this node's purges them: %s",
		"if this lasts for a minute, stop the nodes of one council, empty their node.data_dir, and start them again",
	},
	purgesWait: {
		"purges waiting on this node for a quorum: %d",
		"bring back the voters that `rookery status` names; the purges then complete",
	},
	tooFewVoters: {
		"too few nodes may vote in the council: %d of %d",
		"run at least %d nodes without `cluster.voter: false`, so that the council survives a failure",
	},
	recoveryMaySplit: {
		"a partition that outlasts cluster.recover_after can leave two councils, " +
			"and then each side misses the other's writes to the buckets %s",
		"raise cluster.expect to %d, let fewer nodes vote with `cluster.voter: false`, or remove cluster.recover_after",
	},
	writesRefused: {
		"writes are refused with 503, because this node has no lease",
		"see the reason for the missing lease; uploads and deletions through this node work again when it has one",
	},
	writesStalled: {
		"writes get 503, because the disk syncs too slowly",
		"check the disk of node.data_dir; uploads and deletions through this node work again when it is faster",
	},
	withdrawn: {
		"the node is not ready, because it has refused writes that most others take",
		"see why it refuses them in /health; it returns by itself when it has been able to take them for a while",
	},
	lagging: {
		"%s, the leader of the council, grants none, because this node applies purges too slowly " +
			"and would delay all writes",
		"check how long the disk of node.data_dir takes to sync, and the node's processors and link; " +
			"the lease returns when the node keeps up",
	},
	notFounded: {
		"it is in no council yet; %s founds one when %d nodes are there (cluster.founder, cluster.expect)",
		"start the founder and the missing nodes, or correct these keys",
	},
	notInvited: {
		"it is in no council yet, and no leader has invited it to that of %s",
		"open the port of cluster.peer_bind, and bring back that council's voters; " +
			"if the disks of most are gone, run `rookery council new`, best on a node named here",
	},
	noLeader: {
		"no leader of the council reaches this node: is there a quorum of %s?",
		"bring back most of these voters, and open the port of cluster.peer_bind between them; " +
			"if they are gone for good, run `rookery council new` on one node",
	},
	quorumLost: {
		"no leader of the council reaches this node: the quorum is lost for good, " +
			"because these voters have returned with empty disks: %s",
		LostQuorumCure,
	},
	notGranted: {
		"%s, the leader of the council, has granted none",
		"if this lasts, check both nodes' logs for errors of the disk, and the port of cluster.peer_bind between them",
	},
	isStarting: {"the node is starting", "if this lasts, check its disk and the files that its configuration names"},
	waitsForCertificate: {
		"the node asks the others for the certificate from the CA",
		"if this lasts, open the port of cluster.peer_bind between the nodes",
	},
	waitsForOthers: {
		"the node waits for the others: %d of %d are there (cluster.expect)",
		"start them, and check cluster.join; the node serves without them after 10 s",
	},
	isDraining: {"the node is draining", "nothing, it stops after server.drain; start it again to bring it back"},
}

// LostQuorumCure is what an operator does if the council has lost its quorum for good.
const LostQuorumCure = "run `rookery council new` on one node"

const reachCA = "check that port 443 of each name in server.tls.acme reaches the nodes, " +
	"and that `rookery check --connect` reaches the CA; the nodes try again by themselves"

const renewCertificate = "write a new certificate and key to its files, for example with `rookery certs`; " +
	"no restart is needed"

// text returns the state and its cure.
func (r reason) text(args ...any) string {
	return fmt.Sprintf(WithCure(reasons[r].state, reasons[r].cure), args...)
}

// Phrases returns the fixed parts of all reasons, which contain nothing that a user has configured. It leaves out the
// punctuation and single words between two arguments.
func Phrases() []string {
	all := []string{noLease, firstLease}
	for _, r := range reasons {
		for part := range strings.SplitSeq(strings.ReplaceAll(WithCure(r.state, r.cure), "%d", "%s"), "%s") {
			if len(strings.Fields(part)) > 1 {
				all = append(all, part)
			}
		}
	}
	return all
}

// WithCure joins a problem and what an operator does about it.
func WithCure(state, cure string) string {
	if state[len(state)-1] != '?' {
		state += "."
	}
	return state + " To do: " + cure
}
