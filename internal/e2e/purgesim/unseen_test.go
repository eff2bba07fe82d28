package purgesim

import (
	"math/rand/v2"
	"sync"
	"time"

	"rookery/internal/object"
	"rookery/internal/purge"
)

// lakeKeys returns keys that are only changed directly in S3. Of the random purges, only that of everything covers
// them.
func lakeKeys() (all []object.Key) {
	for _, name := range []string{"t/0", "t/1", "t/2", "t/8", "t/p/0", "t/p/1", "u/0", "u/1", "u/8", "u/weak", "u/weak-etag", "u/replica"} {
		all = append(all, object.Key{Bucket: lakeBucket, Name: name})
	}
	return all
}

// changeUnseen changes a cached object straight at S3, lets the cluster show the change, and reads the
// object through each node.
func (w *world) changeUnseen(r *rand.Rand, key object.Key) {
	for range 3 { // the later reads make copies
		w.get(r, w.any(r), key)
	}
	var racing sync.WaitGroup
	defer racing.Wait()
	own := rand.New(rand.NewPCG(r.Uint64(), 0))
	race := r.IntN(3)
	if race == 0 { // a fetch of the old version is in progress
		racing.Go(func() { w.revalidate(own, key) })
		time.Sleep(time.Duration(r.Int64N(int64(originTakes / 2))))
	}
	for range 1 + r.IntN(4)/3 { // the second change may restore the ETag
		w.overwrite(r, key)
	}
	if race == 1 { // other nodes copy the old version while the change is shown
		racing.Go(func() { w.readOften(own, key) })
	}
	w.showChange(r, key)
	w.getThroughEach(r, key)
	w.left.Add(-8)
}

// listDuringMiss changes and lists an object while it is being fetched, and then reads it through each node. The owner
// has no stored info, so it must compare the list with the fetch.
func (w *world) listDuringMiss(r *rand.Rand, key object.Key) {
	w.purge(r, w.any(r), []purge.Scope{{Kind: purge.Object, Bucket: key.Bucket, Name: key.Name}}, false)
	var racing sync.WaitGroup
	defer racing.Wait()
	own := rand.New(rand.NewPCG(r.Uint64(), 0))
	racing.Go(func() { w.get(own, w.any(own), key) })
	time.Sleep(originTakes / 2)
	w.overwrite(r, key)
	w.list(r, w.any(r), key)
	w.getThroughEach(r, key)
	w.left.Add(-6)
}

// getThroughEach reads an object through each member, in random order.
func (w *world) getThroughEach(r *rand.Rand, key object.Key) {
	members := w.members()
	for _, i := range r.Perm(len(members)) {
		w.get(r, members[i], key)
	}
}

// showChange sends one of the requests by which the cluster can find a change.
func (w *world) showChange(r *rand.Rand, key object.Key) {
	switch r.IntN(6) {
	case 0:
		w.read(r, w.any(r), &object.ReadRequest{Key: key, HeadOnly: true, Purpose: object.ToOpen})
	case 1:
		w.read(r, w.any(r), &object.ReadRequest{Key: key, HeadOnly: true, AcceptsPartial: true, Purpose: object.ToRecheck})
	case 2:
		w.revalidate(r, key)
	default:
		w.list(r, w.any(r), key)
	}
}

// revalidate reads an object with no-cache.
func (w *world) revalidate(r *rand.Rand, key object.Key) {
	control := &object.CacheControl{NoCache: true, MaxAge: object.NoLimit, MaxStale: object.NoLimit}
	w.read(r, w.any(r), &object.ReadRequest{Key: key, HeadOnly: r.IntN(2) == 0, CacheControl: control})
}

// readOften reads an object again and again, for about as long as a request to S3 takes.
func (w *world) readOften(r *rand.Rand, key object.Key) {
	const reads = 8
	for range reads {
		time.Sleep(time.Duration(r.Int64N(int64(originTakes / reads))))
		w.get(r, w.any(r), key)
	}
	w.left.Add(-reads)
}
