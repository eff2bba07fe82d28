package object

// WritePolicy says how a bucket's cache uses the writes that go through the cluster.
type WritePolicy struct {
	// IsExclusive says that there are no other writers. Objects are then fresh for so long that a complete list must
	// end those that it lacks. Only in such a bucket does a list renew the objects that it has.
	IsExclusive bool
	// KeepsUploads says that the bytes of uploads are stored without an info, which the first read gets with a HEAD.
	KeepsUploads bool
	// IsWatched says that other writers are reported, because the bucket is exclusive, could become so, or is
	// followed.
	IsWatched bool
}
