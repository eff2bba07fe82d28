package store

import (
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
)

// TestHeadsReturnTheLatestWrite lets readers compare the results with what was written before
// their request.
func TestHeadsReturnTheLatestWrite(t *testing.T) { checkLatestWrite(t, HotMax+1) }

func checkLatestWrite(t *testing.T, size int64) {
	opt := small(t.TempDir(), newClock())
	opt.Capacity = 64 << 20
	s := mustOpen(t, opt)
	defer mustClose(t, s)
	o := newThing("k", "v", size)
	info, body := o.info(), o.chunk(0)
	var written atomic.Int64
	write := func(n int64) error {
		info.Validated = time.Unix(n+1, 0).UTC() // 0 is none
		if n%2 == 0 {
			return s.PutInfo(o.key(), &info)
		}
		if n%9 == 0 {
			if err := s.PutChunk(o.key(), o.version(), o.Size, 0, object.PurgeIndex{Applied: uint64(n)}, body); err != nil {
				return err
			}
		}
		return s.Renew(o.key(), o.version(), info.Validated, info.PurgeIndex)
	}
	if err := write(0); err != nil {
		t.Fatal(err)
	}
	var readers sync.WaitGroup
	for range 2 {
		readers.Go(func() {
			for written.Load() < 900 {
				before := written.Load()
				if got, ok := s.Info(o.key()); !ok || got.Validated.Unix() <= before {
					t.Errorf("the info of %v, %v, after that of %d was written", got.Validated.Unix(), ok, before)
					return
				}
				if c, err := s.Chunk(o.key(), o.version(), 0); err == nil {
					if int64(c.PurgeIndex().Applied) < before/9*9-9 {
						t.Errorf("the chunk of %d after that of %d was written", c.PurgeIndex().Applied, before)
					}
					c.Close()
				} else if before >= 9 {
					t.Error(err)
				}
			}
		})
	}
	for n := range int64(901) {
		if err := write(n); err != nil {
			t.Fatal(err)
		}
		written.Store(n)
	}
	readers.Wait()
}

// TestHeadsRefuseOlderRecords tests the race with a reader that stores its result late.
func TestHeadsRefuseOlderRecords(t *testing.T) {
	s := mustOpen(t, small(t.TempDir(), newClock()))
	defer mustClose(t, s)
	o := newThing("k", "v", HotMax+1)
	o.put(t, s)
	o.mustHave(t, s)
	ix, entryKey := s.db.index.Load(), infoKey(nil, o.key().Hash())
	found, since := ix.heads.get(entryKey, o.key()), ix.heads.changes(entryKey)
	if found == nil {
		t.Fatal("what was read is not recalled")
	}
	if err := s.DropInfo(o.key(), o.version()); err != nil {
		t.Fatal(err)
	}
	ix.heads.put(entryKey, found, since)
	if _, ok := s.Info(o.key()); ok {
		t.Error("a dropped info is recalled")
	}
	other := object.Key{Bucket: "b", Name: "of the same hash"}
	if chunk := chunkKey(nil, o.key().Hash(), o.version(), 0); ix.heads.get(chunk, o.key()) == nil || ix.heads.get(chunk, other) != nil {
		t.Error("a chunk is recalled by its hash alone, or not at all")
	}
}

// With the least memory of a node, the heads of thousands of chunks are cached. Long names do not exceed it.
func TestHeadsUseTheirMemory(t *testing.T) {
	const memory, chunks = 2 << 20, 4000
	for name, least := range map[string]int{"short": chunks * 98 / 100, strings.Repeat("n", 1000): chunks / 3} {
		c, key := newHeads(memory), object.Key{Bucket: "b", Name: name}
		entryKey := func(n uint32) []byte { return chunkKey(nil, key.Hash(), object.Version{}, n) }
		for n := range uint32(chunks) {
			c.put(entryKey(n), newHead(entryKey(n), key, &found{h: header{size: 1 << 40}}), 0)
		}
		cached, used := 0, int64(len(c.sets))*headSetBytes
		for n := range uint32(chunks) {
			if h := c.get(entryKey(n), key); h != nil {
				cached, used = cached+1, used+h.bytes()
			}
		}
		if cached < least || used > memory || used+c.free.Load() != memory {
			t.Errorf("names of %d bytes: %d heads in %d bytes, %d are free", len(name), cached, used, c.free.Load())
		}
	}
}
