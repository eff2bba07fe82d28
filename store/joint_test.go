package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

// countKeys returns how many keys of records Pebble has.
func countKeys(t *testing.T, s *Store) (keys int) {
	t.Helper()
	_, err := s.db.usable().scan(nil, 1<<30, func(indexEntry) { keys++ })
	testkit.Must(t, err)
	return keys
}

// forgetCaches makes the next lookups of an object read Pebble.
func forgetCaches(s *Store, o thing) {
	ix := s.db.usable()
	ix.forget(infoKey(nil, o.key().Hash()))
	ix.forget(chunkKey(nil, o.key().Hash(), o.version(), 0))
}

func TestASmallObjectHasOneIndexEntry(t *testing.T) {
	for size, want := range map[int64]int{0: 1, 1: 1, 2 << 10: 1, HotMax: 1, HotMax + 1: 2} {
		onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
			o := newThing("k", "v", size)
			check := func(when string) {
				t.Helper()
				d.Flush()
				forgetCaches(d.Store, o)
				o.mustHave(t, d.Store)
				if got := countKeys(t, d.Store); got != want {
					t.Errorf("%d bytes, %s: got %d index entries, want %d", size, when, got, want)
				}
				if v, ok := d.LastVersion(o.key()); size > 0 && (!ok || v != o.version()) {
					t.Errorf("%d bytes, %s: got the last version %x, want %x", size, when, v, o.version())
				}
			}
			d.awaitFilter()
			o.put(t, d.Store)
			check("after the write")
			testkit.Must(t, d.Renew(o.key(), o.version(), o.info().Validated.Add(time.Hour), o.purgeIndex()))
			check("after a renewal")
			o = newThing("k", "next", size)
			if d.Has(o.key(), o.version(), 0) {
				t.Errorf("%d bytes: got a chunk of a version that was never stored, want none", size)
			}
			if size <= HotMax {
				o.put(t, d.Store)
				check("after a new version")
				d.restart()
				check("after a restart")
				d.awaitFilter()
				if size > 0 {
					withoutPebble(d.Store, func() { o.mustReadSmall(t, d.Store) })
				}
				check("with a new filter")
			}
		})
	}
}

// Whatever happens to one part of a joint entry, the other part stays.
func TestThePartsOfAJointEntryChangeSeparately(t *testing.T) {
	for seed := range uint64(40) {
		onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
			random := rand.New(rand.NewPCG(seed, 1))
			d.awaitFilter()
			for n := range 20 {
				o := newThing(fmt.Sprint("k", n), "v", 1+random.Int64N(5000))
				chunk := chunkKey(nil, o.key().Hash(), o.version(), 0)
				o.put(t, d.Store)
				hasInfo, hasChunk, steps := true, true, ""
				for range 4 {
					d.Flush()
					switch step := random.IntN(7); step {
					case 0:
						testkit.Must(t, d.DropInfo(o.key(), o.version()))
						hasInfo, steps = false, steps+" drop-info"
					case 1:
						at, _ := d.reader.indexed(o.key().Hash(), o.version(), 0)
						testkit.Must(t, d.db.dropIf(d.db.usable(), chunk, at))
						hasChunk, steps = false, steps+" drop-chunk"
					case 2:
						o.putInfo(t, d.Store)
						hasInfo, steps = true, steps+" put-info"
					case 3:
						o.putBody(t, d.Store)
						hasChunk, steps = true, steps+" put-chunk"
					case 4:
						o.put(t, d.Store)
						hasInfo, hasChunk, steps = true, true, steps+" put-both"
					case 5:
						if err := d.Suspect(o.key(), o.version()); !errors.Is(err, ErrMiss) {
							testkit.Must(t, err)
						}
						steps += " suspect"
					case 6:
						testkit.Must(t, d.db.usable().buildFilter(nil))
						steps += " filter"
					}
					d.Flush()
					if random.IntN(2) == 0 {
						forgetCaches(d.Store, o)
					}
					_, gotInfo := d.Info(o.key())
					gotChunk, err := o.checkChunk(d.Store, 0)
					if err != nil || gotInfo != hasInfo || gotChunk != hasChunk || d.Has(o.key(), o.version(), 0) != hasChunk {
						t.Fatalf("seed %d, after%s: got the info %v, the chunk %v and %v, want %v and %v",
							seed, steps, gotInfo, gotChunk, err, hasInfo, hasChunk)
					}
				}
			}
		})
	}
}

// An older chunk of the same version has an older purge index, so it must not hide the new one.
func TestANewChunkReplacesOneWithItsOwnEntry(t *testing.T) {
	onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
		d.awaitFilter()
		o := newThing("k", "v", 100)
		testkit.Must(t, d.PutChunk(o.key(), o.version(), o.Size, 0, object.PurgeIndex{}, o.chunk(0)))
		d.Flush()
		o.put(t, d.Store)
		d.Flush()
		forgetCaches(d.Store, o)
		c, err := d.Chunk(o.key(), o.version(), 0)
		testkit.Must(t, err)
		defer c.Close()
		if got := c.PurgeIndex(); got != o.purgeIndex() {
			t.Errorf("got the chunk with the purge index %v, want %v", got, o.purgeIndex())
		}
	})
}

func TestTheScrubberVerifiesTheChunkOfAJointEntry(t *testing.T) {
	onSlowDisks(t, nil, func(t *testing.T, d *slowDisks) {
		d.awaitFilter()
		o := newThing("k", "v", 100)
		o.put(t, d.Store)
		d.Flush()
		ix := d.db.usable()
		both, err := ix.jointParts(infoKey(nil, o.key().Hash()))
		testkit.Must(t, err)
		at, _ := parseLocation(both[1].value)
		at.offset++
		damaged, _ := join(both[0], indexEntry{both[1].key, at.append(nil)})
		testkit.Must(t, ix.commit(both, []indexEntry{damaged}, nil))
		d.awaitFilter()
		if _, ok := d.Info(o.key()); !ok || d.Has(o.key(), o.version(), 0) || d.Stats().CorruptRecords != 1 {
			t.Errorf("got the info %v and %d corrupt records, want the info without its corrupt chunk", ok, d.Stats().CorruptRecords)
		}
	})
}
