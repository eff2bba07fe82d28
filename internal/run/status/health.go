package status

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"rookery/admin"
	"rookery/internal/auth/certs"
	"rookery/internal/config"
	"rookery/internal/origin/s3client"
	"rookery/internal/purge"
	"rookery/internal/purge/follow"
	"rookery/store"
)

// Stage is how far a node has come since its start.
type Stage int32

// The stages, in their order. A node that drains stays in its stage.
const (
	Starting          Stage = iota // it opens its parts
	AwaitsOthers                   // it waits for the expected number of nodes
	AwaitsLease                    // it waits for its first lease
	AwaitsCertificate              // it asks the other nodes for the certificate from the CA
	Joined                         // it has joined the ring
)

// Health is the view of this node's problems, and of whether it is ready for clients.
type Health struct {
	Node    string // this node's name
	Version string // of the program
	Store   *store.Store
	Purges  *purge.State
	Council *Council
	Current Current
	// Progress returns the node's stage, and whether it is draining.
	Progress func() (stage Stage, draining bool)
	// Isolated reports whether the node expects other nodes, and none has answered yet.
	Isolated func() bool
	// SlowNodes returns the nodes that this one passes over, and SlowPaths those that are passed over for misses.
	SlowNodes, SlowPaths func() []string
	// RefusesForLease and RefusesForDisk report whether this node refuses writes because it has no lease, or a slow
	// disk.
	// IsWithdrawn reports whether it is not ready because of that.
	RefusesForLease, RefusesForDisk, IsWithdrawn func() bool
	// RefusedConfig and RefusedSecrets return why the latest configuration, or a changed file with secrets, is not
	// in use; nil if it is.
	RefusedConfig, RefusedSecrets func() *string
	// OnlyRestartWaits reports whether a refused configuration is in use except for the keys that need a restart.
	OnlyRestartWaits func() bool
	// Unseen returns the last change that has contradicted a bucket's exclusive profile; nil if there was none.
	Unseen func() *UnseenChange
	// Following returns the state of each bucket with the profile followed.
	Following func() map[string]follow.Status
	// PeerCertificate is cluster.peer_tls; nil if it is not configured.
	PeerCertificate *certs.Followed[*certs.Material]
	Ordered         func() OrderedCertificate
}

// OrderedCertificate is the state of server.tls.acme. The zero value has no problem.
type OrderedCertificate struct {
	Expires time.Time // zero if there is no certificate
	Overdue string    // why a new certificate is missing
	Unsaved string    // why it is not on the disk
}

// UnseenChange is a change of an object that no write through the cluster has made.
type UnseenChange struct {
	Bucket string // as configured
	At     time.Time
}

// Report returns the node's problems. A probe must not restart it for any of them.
func (h *Health) Report() admin.Health {
	report := admin.Health{State: admin.HealthOK, Node: h.Node, Version: h.Version, Followed: h.followed()}
	report.Reasons = slices.Concat(
		h.outages(), h.bucketFaults(), h.refusals(), h.clusterFaults(), h.certificateFaults(), h.orderFaults(),
		h.unseenWriters(), fallbacks(report.Followed),
	)
	if len(report.Reasons) > 0 {
		report.State = admin.HealthDegraded
	}
	return report
}

// Ready reports whether the node is ready for clients, or what it waits for.
func (h *Health) Ready() admin.Ready {
	var r admin.Ready
	switch stage, draining := h.Progress(); {
	case draining:
		r.Reasons = append(r.Reasons, isDraining.text())
	case stage == Joined && h.IsWithdrawn():
		r.Reasons = append(r.Reasons, withdrawn.text())
	case stage == Joined:
		r.Ready = true
	case stage == AwaitsLease:
		r.Reasons = append(r.Reasons, firstLease+h.Council.NoLeaseReason())
	case stage == Starting:
		r.Reasons = append(r.Reasons, isStarting.text())
	case stage == AwaitsCertificate:
		r.Reasons = append(r.Reasons, waitsForCertificate.text())
	case h.Isolated() && h.Council.Expect == 1: // no node is missing, but none of cluster.join has answered
		r.Reasons = append(r.Reasons, notJoined.text())
	default:
		r.Reasons = append(r.Reasons, h.Council.missingNodesReason())
	}
	r.Reasons = append(r.Reasons, h.bucketFaults()...) // the node is still ready: it serves cached objects
	// The node is ready without a certificate too, or the balancer would not pass on the CA's challenge.
	if c := h.Ordered(); c.Overdue != "" && c.Expires.IsZero() {
		r.Reasons = append(r.Reasons, notIssued.text(c.Overdue))
	}
	return r
}

// outages lists the disks that fail, and the buckets whose S3 fails.
func (h *Health) outages() (all []string) {
	if err := h.Store.Healthy(); err != nil {
		all = append(all, diskFails.text(err.Error(), diskCure(err)))
	} else if h.Store.Skips() {
		all = append(all, diskSlow.text())
	}
	if load := h.Store.IndexLoad(); load > 1 {
		all = append(all, indexFull.text(fmt.Sprintf("%.1f", math.Ceil(10*load)/10)))
	}
	for _, d := range h.Store.Disks() {
		if d.GivenUp {
			all = append(all, diskGivenUp.text(d.Dir, d.Fault.Error()))
		}
	}
	cfg, origins := h.Current()
	for _, b := range cfg.Buckets {
		if !origins[b.Name].Healthy() {
			all = append(all, s3Fails.text(b.Name))
		}
	}
	return all
}

// diskCure returns what to do about an error of the store. Deleted files include the council's log, so the node must
// start again as a new member.
func diskCure(err error) string {
	if errors.Is(err, fs.ErrNotExist) {
		return "restart the node: files in node.data_dir were deleted. To empty the cache, use `rookery purge --all`"
	}
	if errors.Is(err, store.ErrHung) {
		return "check the volume of node.data_dir; the node resumes by itself when the volume responds"
	}
	return "make room on the disk of node.data_dir, or lower cache.disk; replace the disk if it fails"
}

// faultReasons are the reasons for the faults of origins.
var faultReasons = map[s3client.Cause]reason{
	s3client.WrongEndpoint: s3Unreachable, s3client.WrongBucket: bucketMissing, s3client.WrongRegion: regionWrong,
	s3client.WrongCredentials: credentialsRefused, s3client.WrongClock: credentialsRefused,
	s3client.BlockedAccount: s3Unreachable, s3client.SpentCap: s3Unreachable,
}

// bucketFaults lists the replicas that cannot be read because of a wrong setting.
func (h *Health) bucketFaults() (all []string) {
	cfg, origins := h.Current()
	for _, b := range cfg.Buckets {
		o := origins[b.Name]
		if o == nil {
			continue // not opened yet
		}
		for _, f := range o.Faults() {
			all = append(all, faultReasons[f.Cause].text(b.Name, f.Symptom, f.Replica, f.Cure))
		}
	}
	return all
}

// unseenFor is how long an unseen change is reported.
const unseenFor = time.Hour

// unseenWriters lists the exclusive bucket in which another writer was last noticed.
func (h *Health) unseenWriters() []string {
	change := h.Unseen()
	if change == nil || time.Since(change.At) > unseenFor {
		return nil
	}
	cfg, _ := h.Current()
	if b := cfg.Bucket(change.Bucket); b == nil || !b.WritePolicy().IsExclusive {
		return nil
	}
	return []string{unseenWriter.text(change.Bucket)}
}

// refusals lists the changed files that are not in use.
func (h *Health) refusals() (all []string) {
	if why := h.RefusedConfig(); why != nil && h.OnlyRestartWaits() {
		all = append(all, restartNeeded.text(*why))
	} else if why != nil {
		all = append(all, reloadRefused.text(*why))
	}
	if why := h.RefusedSecrets(); why != nil {
		all = append(all, secretRefused.text(*why))
	}
	cfg, _ := h.Current()
	if names := cfg.Admin.TokensWith(config.TokenFileMissing); len(names) > 0 {
		all = append(all, tokenMissing.text(strings.Join(names, ", ")))
	}
	if names := cfg.Admin.TokensWith(config.TokenFileUnusable); len(names) > 0 {
		all = append(all, tokenUnusable.text(strings.Join(names, ", ")))
	}
	return all
}

// clusterFaults lists the problems with gossip, other nodes, the lease and the council.
func (h *Health) clusterFaults() (all []string) {
	if names := h.Council.NamesUsedTwice(); len(names) > 0 {
		all = append(all, nameUsedTwice.text(strings.Join(names, ", ")))
	}
	if h.Isolated() {
		all = append(all, notJoined.text())
	}
	if stage, _ := h.Progress(); stage == Joined {
		all = append(all, h.leaseFaults()...)
		all = append(all, h.Council.votingFaults()...)
		cfg, _ := h.Current()
		all = append(all, h.Council.recoveryFaults(cfg.Buckets)...)
	}
	if slow := h.SlowNodes(); len(slow) > 0 {
		all = append(all, slowNodes.text(strings.Join(slow, ", ")))
	}
	if slow := h.SlowPaths(); len(slow) > 0 {
		all = append(all, slowPaths.text(strings.Join(slow, ", ")))
	}
	if others := h.Council.otherCouncils(); len(others) > 0 {
		all = append(all, otherCouncil.text(strings.Join(others, ", ")))
	}
	if waiting := h.Council.Status().Waiting; waiting > 0 {
		all = append(all, purgesWait.text(waiting))
	}
	return all
}

// leaseFaults lists a missing lease, and why the node refuses writes.
func (h *Health) leaseFaults() (all []string) {
	if !h.Purges.Leased(time.Now()) {
		all = append(all, noLease+h.Council.NoLeaseReason())
	}
	if h.RefusesForLease() {
		all = append(all, writesRefused.text())
	}
	if h.RefusesForDisk() {
		all = append(all, writesStalled.text())
	}
	if h.IsWithdrawn() {
		all = append(all, withdrawn.text())
	}
	return all
}

// expiryWarning is how long before its expiry a certificate is reported.
const expiryWarning = 24 * time.Hour

// certificateFaults lists a certificate that needs to be renewed.
func (h *Health) certificateFaults() []string {
	if h.PeerCertificate == nil {
		return nil
	}
	end := h.PeerCertificate.Value().Expires()
	switch left := time.Until(end); {
	case left <= 0:
		return []string{certificateExpired.text()}
	case left < expiryWarning:
		return []string{certificateExpires.text(end.UTC().Format(time.RFC3339))}
	}
	return nil
}

// orderFaults lists the problems with the certificate from a CA.
func (h *Health) orderFaults() (all []string) {
	c := h.Ordered()
	switch {
	case c.Overdue == "":
	case c.Expires.IsZero():
		all = append(all, notIssued.text(c.Overdue))
	default:
		all = append(all, notRenewed.text(c.Expires.UTC().Format(time.RFC3339), c.Overdue))
	}
	if c.Unsaved != "" {
		all = append(all, notStored.text(c.Unsaved))
	}
	return all
}
