package council

import "github.com/hashicorp/raft"

// mergeMarks limits the number of purge marks, which are the node's records of past purges. If there are more than
// MaxMarks, it picks the bucket with the most marks, and merges the older half of that bucket's marks into a single
// mark. Merging so many keeps the next merge from being due soon.
func (s *replica) mergeMarks() {
	state := s.o.State
	if state.CountAllMarks() <= s.o.MaxMarks {
		return
	}
	bucket, most := "", 0
	for _, b := range state.Buckets() {
		if n := state.CountMarks(b); n > most {
			bucket, most = b, n
		}
	}
	upTo := state.MarkToKeep(bucket, most/2)
	if upTo == 0 {
		return
	}
	if _, _, err := s.apply(s.ctx, raft.Log{Data: encodeMerge(bucket, upTo)}); err != nil {
		s.o.Log.Debug("cannot trim floors", "bucket", bucket, "error", err)
		return
	}
	s.o.Log.Info("removed old floors of a bucket: older cached objects are revalidated with S3",
		"bucket", bucket, "floors", most, "left", state.CountMarks(bucket))
}
