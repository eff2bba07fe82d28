package council

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/pause"
	"rookery/internal/lib/wire"
	"rookery/internal/object"
	"rookery/internal/purge"
)

// maxMerges limits how many buckets are marked for revalidation individually in one step, because marking a bucket
// takes one log entry. Above the limit, a single entry marks all buckets.
const maxMerges = 64

// ExclusiveBucket identifies a configured bucket that has the "exclusive" profile, by its name and its origin ID.
type ExclusiveBucket struct {
	Name   string
	Origin uint64
}

// Register reads and changes the council's claims and exclusive buckets. Its methods retry a change until the change
// succeeds or the context ends. A Register is safe for concurrent use.
type Register struct {
	// Council returns the node's open council.
	Council func() (*Council, error)
}

// Claim records that this node may have writes to a bucket in progress. If the node then loses its lease, the leader
// makes all nodes revalidate the bucket's cached responses with S3. Claim does nothing on a node without peers.
func (r Register) Claim(ctx context.Context, bucket string) error {
	s, err := r.replica()
	if err != nil || s.o.Alone {
		return err
	}
	return s.editRegister(ctx, nil, edit{fact: fact{member: s.id, bucket: bucket}})
}

// Claims returns the buckets that this node has claimed for writing (see Claim), each with the log index of the claim.
// The result includes the claims that the node made before a restart.
func (r Register) Claims() map[string]uint64 {
	s, err := r.replica()
	if err != nil {
		return nil
	}
	own := map[string]uint64{}
	for f, number := range s.machine.facts() {
		if f.member == s.id {
			own[f.bucket] = number
		}
	}
	return own
}

// DropClaims withdraws this node's claims on buckets (see Claim). The argument is a result of Claims. A claim stays in
// place if the node has renewed it since that call of Claims.
func (r Register) DropClaims(ctx context.Context, claims map[string]uint64) error {
	s, err := r.replica()
	if err != nil {
		return err
	}
	var edits []edit
	for bucket, number := range claims {
		edits = append(edits, edit{fact{member: s.id, bucket: bucket}, number})
	}
	return s.editRegister(ctx, nil, edits...)
}

// Settle tells all nodes that the purges of this node's earlier writes are in the log, so that the merged marks that
// stood for these purges no longer end stale_if_error. The caller must have no purge left to repeat from its journal.
// Settle does nothing unless the node's own horizon (see horizon.go) has reached such a mark.
func (r Register) Settle(ctx context.Context) error {
	s, err := r.replica()
	if err != nil {
		return err
	}
	horizon := s.uncommitted.horizon(s.own.council)
	if !s.o.State.CanSettle(s.id, horizon) {
		return nil
	}
	// The entry drops a claim without a bucket. No such claim exists, so release 0.10.0 passes it on and ignores it.
	return s.editRegister(ctx, nil, edit{fact{member: s.id}, horizon})
}

// HasLostWriter reports whether a node that has no lease may still have writes to the bucket in progress (see Claim).
func (r Register) HasLostWriter(bucket string) bool {
	s, err := r.replica()
	if err != nil {
		return false
	}
	for f := range s.machine.facts() {
		isClaim := f.member != "" && (f.bucket == bucket || f.bucket == object.Every)
		if isClaim && (s.machine.isLeaseless(f.member) || !memberOf(s.members(), f.member)) {
			return true
		}
	}
	return false
}

// SetExclusive records which buckets are exclusive. A bucket is new if it was not recorded yet, or if its value in the
// map is true. For each new bucket, SetExclusive first commits a merged mark: a log entry that makes all nodes
// revalidate what they have cached from the bucket. The node must have a lease, so that its copy of the records is
// current.
func (r Register) SetExclusive(ctx context.Context, buckets map[ExclusiveBucket]bool) error {
	s, err := r.replica()
	if err != nil {
		return err
	}
	var merges []string
	var edits []edit
	others := maps.Clone(s.machine.facts())
	for b, isNew := range buckets {
		f := fact{bucket: b.Name, origin: b.Origin}
		if isNew || others[f] == 0 {
			merges, edits = append(merges, b.Name), append(edits, edit{fact: f})
		}
		delete(others, f)
	}
	for f, number := range others {
		if f.member == "" {
			edits = append(edits, edit{f, number})
		}
	}
	return s.editRegister(ctx, merges, edits...)
}

// ConfirmAll commits a merged mark for each bucket, and waits until this node has applied them.
func (r Register) ConfirmAll(ctx context.Context, buckets []string) error {
	if len(buckets) == 0 {
		return nil
	}
	s, err := r.replica()
	if err != nil {
		return err
	}
	return s.editRegister(ctx, buckets)
}

func (r Register) replica() (*replica, error) {
	c, err := r.Council()
	if err != nil {
		return nil, err
	}
	return c.present()
}

// editRegister asks the leader to mark the buckets in the argument merges for revalidation, and then to commit the
// edits of the register. It waits until this node has applied these log entries.
func (s *replica) editRegister(ctx context.Context, merges []string, edits ...edit) error {
	if len(merges)+len(edits) == 0 {
		return nil
	}
	for q := (&request{Op: opRegister, Merges: merges, Edits: encodeEdits(edits...)}); ; {
		a, err := s.send(ctx, q)
		switch {
		case err == nil:
			return s.o.State.Await(ctx, object.PurgeIndex{Council: s.own.council, Applied: a.Number})
		case errors.Is(err, errEntry), s.ctx.Err() != nil, pause.For(ctx, s.o.Heartbeat/20) != nil:
			return err
		}
	}
}

// applyFunc is the type of the method replica.apply.
type applyFunc func(context.Context, raft.Log) (number uint64, response any, err error)

// proposeEdits commits a merged mark for each bucket in the argument merges. Such a mark makes the nodes revalidate
// everything that they have cached from the bucket. proposeEdits then commits the edits of the register, if there are
// any, and returns the index of the last log entry. It works only on the leader. If the marks are made for claims, each
// mark lists the members that have claimed its bucket.
func proposeEdits(
	ctx context.Context, apply applyFunc, merges []string, edits []byte, claims ...fact,
) (number uint64, err error) {
	if merges = slices.Compact(slices.Sorted(slices.Values(merges))); len(merges) > maxMerges {
		merges = []string{object.Every}
	}
	for _, bucket := range merges {
		entry := encodeMerge(bucket, purge.ConfirmAll)
		for _, claim := range claims {
			if bucket == claim.bucket || bucket == object.Every {
				entry = wire.AppendText(entry, claim.member)
			}
		}
		if number, _, err = apply(ctx, raft.Log{Data: entry}); err != nil {
			return 0, err
		}
	}
	if len(edits) > 0 {
		number, _, err = apply(ctx, raft.Log{Extensions: edits})
	}
	return number, err
}
