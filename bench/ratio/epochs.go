package ratio

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"rookery/internal/object"
	"rookery/store"
)

// epochsName is the name of these loads for -only.
const epochsName = "epochs"

// epochDisks are the capacities of the disks that read loops. They have a node's default segments.
var epochDisks = []int64{512 << 20, 4 << 30}

const (
	// shardBytes is the size of a data set's objects.
	shardBytes = 4 << 20
	// requestsBehind is how many percentage points the bar for requests is below that for bytes.
	requestsBehind = 10
)

// loop is a data set that is read several times. Its last epoch is measured.
type loop struct {
	name     string
	times    float64 // its size, as a multiple of what the disk holds
	epochs   int
	shuffled bool
	single   bool    // it is one object
	after    float64 // the size of another data set that is read four times before; 0 for none
	bar      float64 // percent of the bytes
}

var loops = []loop{
	{name: "1.1 times, same order", times: 1.1, epochs: 4, bar: 80},
	{name: "1.5 times", times: 1.5, epochs: 4, bar: 58},
	{name: "2 times", times: 2, epochs: 4, bar: 41},
	{name: "1.5 times, shuffled", times: 1.5, epochs: 4, shuffled: true, bar: 58},
	{name: "one object of 1.3 times", times: 1.3, epochs: 3, single: true, bar: 60},
	{name: "1.5 times, after other data", times: 1.5, epochs: 3, after: 1.5, bar: 58},
}

// compareEpochs prints a table for each disk, and reports whether every bar is met.
func compareEpochs(ctx context.Context, w io.Writer, dir string, seed uint64) (bool, error) {
	ok := true
	for _, capacity := range epochDisks {
		holds, err := measureRoom(ctx, dir, capacity)
		if err != nil {
			return false, err
		}
		fmt.Fprintf(w, "\n%s: a disk of %d MiB, which holds %d\n%-36s%8s%10s%10s%6s\n",
			epochsName, capacity>>20, holds>>20,
			"saved in the last epoch, in %", "bytes", "requests", "possible", "bar")
		for _, l := range loops {
			var f figures
			err := withStore(dir, store.Options{Capacity: capacity}, func(s *store.Store) (err error) {
				f, err = l.run(ctx, s, holds, rand.New(rand.NewPCG(seed, 3)))
				return err
			})
			if err != nil {
				return false, fmt.Errorf("%s: %w", l.name, err)
			}
			ok = l.print(w, f) && ok
		}
	}
	return ok, nil
}

func (l loop) print(w io.Writer, f figures) (ok bool) {
	outcome, requests := "ok", fmt.Sprintf("%.1f", f.objectRatio())
	if l.single { // it needs a request however much is stored
		requests = "-"
	}
	if ok = f.byteRatio() >= l.bar && (l.single || f.objectRatio() >= l.bar-requestsBehind); !ok {
		outcome = "MISSED"
	}
	fmt.Fprintf(w, "%-36s%8.1f%10s%10.0f%6.0f %s\n",
		l.name, f.byteRatio(), requests, min(100, 100/l.times), l.bar, outcome)
	return ok
}

// run reads all epochs, and returns the figures of the last one.
func (l loop) run(ctx context.Context, s *store.Store, holds int64, rng *rand.Rand) (f figures, err error) {
	for range 4 {
		if _, err := newDataSet("other", l.after, holds, false).read(ctx, s); err != nil {
			return f, err
		}
	}
	set := newDataSet("data", l.times, holds, l.single)
	for range l.epochs {
		if l.shuffled {
			rng.Shuffle(len(set.keys), func(i, j int) { set.keys[i], set.keys[j] = set.keys[j], set.keys[i] })
		}
		if f, err = set.read(ctx, s); err != nil {
			return f, err
		}
	}
	return f, nil
}

// measureRoom returns how many bytes of objects a disk holds before it evicts one.
func measureRoom(ctx context.Context, dir string, capacity int64) (holds int64, err error) {
	err = withStore(dir, store.Options{Capacity: capacity}, func(s *store.Store) error {
		for n := 0; s.Stats().EvictedRecords == 0; n++ {
			holds = int64(n) * shardBytes
			if _, err := newDataSet(fmt.Sprint(n), 1, shardBytes, false).read(ctx, s); err != nil {
				return err
			}
		}
		return nil
	})
	return holds, err
}

// dataSet is a list of objects of one size, in whole chunks.
type dataSet struct {
	keys []object.Key
	info object.Info
}

func newDataSet(name string, times float64, holds int64, single bool) dataSet {
	objects, size := int64(times*float64(holds))/shardBytes, int64(shardBytes)
	if single {
		objects, size = 1, objects*size
	}
	set := dataSet{info: newInfo(0, size)}
	for n := range objects {
		set.keys = append(set.keys, object.Key{Bucket: "ratio", Name: fmt.Sprintf("%s/%d", name, n)})
	}
	return set
}

// read reads each object once, and stores what is missing. An object is a hit only if nothing is.
func (d dataSet) read(ctx context.Context, s *store.Store) (f figures, err error) {
	info, body := &d.info, make([]byte, object.ChunkBytes)
	for _, key := range d.keys {
		_, whole := s.Info(key)
		if !whole {
			err = s.PutInfo(key, info)
		}
		for n := int64(0); n < object.Chunks(info.Size) && err == nil; n++ {
			if chunk, miss := s.Chunk(key, info.Version, n); miss == nil {
				f.hitBytes, err = f.hitBytes+object.ChunkBytes, chunk.Close()
			} else {
				whole, err = false, s.PutChunk(key, info.Version, info.Size, n, info.PurgeIndex, body)
			}
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return f, err
		}
		f.count(whole, 0)
		f.bytes += info.Size
	}
	return f, nil
}
