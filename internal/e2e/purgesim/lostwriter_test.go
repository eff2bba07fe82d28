package purgesim

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit/history"
)

// TestALostWriterLeavesNoOldResponse removes a machine for good while it writes. The others
// must then respond as S3 does, although nobody purges the objects.
func TestALostWriterLeavesNoOldResponse(t *testing.T) {
	first := chooseSeed()
	for n := range uint64(max(4, *operationsFlag/10_000)) {
		inBubble(t, fmt.Sprint(n), first+n, func(t *testing.T) {
			w, err := newWorld(first+n, setting{hosts: hostNames, council: func(w *world) assembly { return newRaftCouncil(w) }})
			if err == nil {
				err = w.loseWriter(rand.New(rand.NewPCG(first+n, 3)), n%2 == 0, n%4 < 2)
			}
			if err := errors.Join(err, w.close()); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Minute) // lets the remaining timers expire
		})
	}
}

func (w *world) loseWriter(r *rand.Rand, isKilled, isLeader bool) error {
	w.memoryS3.prompt.Store(true)
	keys := slices.DeleteFunc(slices.Clone(w.keys), func(k object.Key) bool { return k.Bucket != longBucket || isLarge(k) })
	lost := w.council.leader()
	for leader := lost; !isLeader && lost == leader; {
		lost = w.hosts[w.any(r)]
	}
	others := slices.DeleteFunc(slices.Clone(hostNames), func(name string) bool { return name == lost.Name })
	w.setMembers(others)
	w.write(r, lost.Name, keys[0]) // the next writes need not wait for a claim
	if err := w.compareWithS3(others, keys); err != nil {
		return err
	}

	var writes sync.WaitGroup
	w.memoryS3.prompt.Store(false) // S3 does some of the writes late
	for _, key := range keys {
		own := rand.New(rand.NewPCG(r.Uint64(), 0))
		writes.Go(func() { w.write(own, lost.Name, key) })
	}
	time.Sleep(originTakes/2 + time.Duration(r.Int64N(int64(originTakes/2))))
	w.network.Split([]string{lost.Name}, others)
	if isKilled {
		if err := lost.kill(); err != nil {
			return err
		}
	}
	time.Sleep(5 * lease)
	w.memoryS3.prompt.Store(true)
	_ = w.compareWithS3(others, keys) // caches the objects again before the late writes
	writes.Wait()
	time.Sleep(settled)
	if defect := w.defect.Load(); defect != nil {
		return *defect
	}
	return w.compareWithS3(others, keys)
}

// compareWithS3 reads the keys through some hosts, and returns an error for each version that is not S3's.
func (w *world) compareWithS3(hosts []string, keys []object.Key) error {
	var errs []error
	for _, key := range keys {
		for _, name := range hosts {
			h, g := w.hosts[name], history.Get{Key: key}
			err := w.request(h.running().life, h, &object.ReadRequest{Key: key}, &g)
			want := w.memoryS3.current(key)
			isCurrent := g.Version == want.number || (want.deleted && g.Version == 0)
			if err != nil || g.Wrong != "" || !isCurrent {
				errs = append(errs, fmt.Errorf("%s has %+v (%v), want the version %d", name, g, err, want.number))
			}
		}
	}
	return errors.Join(errs...)
}
