package writes

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"time"
)

// Disk is durable storage, as store.Durable.
type Disk interface {
	// Scan calls each for every key with from <= key < to, until each returns false.
	Scan(from, to []byte, each func(key, value []byte) bool) error
	// Write deletes the ranges [0] <= key < [1] of drop and then sets the keys [0] to the values [1] of set. It is
	// atomic and has been synced when it returns.
	Write(drop, set [][2][]byte) error
}

// journal records on the disk what is being written. Finished entries are deleted together with a later write, so
// that each write syncs the disk once.
type journal struct {
	disk    func(ctx context.Context) (Disk, error)
	process string // begins the ids of this process's entries
	stalls  stalls

	mu       sync.Mutex
	finished [][]byte
}

func (j *journal) newID() string { return j.process + "/" + rand.Text() }

func (j *journal) add(ctx context.Context, e *entry) error {
	text, err := json.Marshal(e.orders)
	if err != nil {
		return err
	}
	return j.write(ctx, [][2][]byte{{[]byte(e.id), text}})
}

// finish marks an entry as done. If the process ends before it is deleted, its objects are purged once more.
func (j *journal) finish(id string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.finished = append(j.finished, []byte(id))
}

// flush deletes the finished entries. After a stall it syncs in any case, because a node that has left its load
// balancer gets no write that could show the disk's recovery.
func (j *journal) flush(ctx context.Context) {
	if j.stalls.refusals.Load() > 0 {
		j.finish(j.newID())
	}
	j.mu.Lock()
	idle := len(j.finished) == 0
	j.mu.Unlock()
	if !idle {
		_ = j.write(ctx, nil) // they stay for the next time
	}
}

// write sets entries, and deletes the finished ones.
func (j *journal) write(ctx context.Context, set [][2][]byte) error {
	began := time.Now()
	disk, err := j.disk(ctx)
	if err != nil {
		return err
	}
	j.mu.Lock()
	finished := j.finished
	j.finished = nil
	j.mu.Unlock()
	drop := make([][2][]byte, len(finished))
	for i, key := range finished {
		drop[i] = [2][]byte{key, append(slices.Clone(key), 0)}
	}
	if err := disk.Write(drop, set); err != nil {
		j.mu.Lock()
		j.finished = append(j.finished, finished...)
		j.mu.Unlock()
		return err
	}
	if time.Since(began) < healthySync {
		j.stalls.refusals.Store(0)
	}
	return nil
}

// recover returns the entries of former processes. An entry that cannot be decoded purges everything.
func (j *journal) recover(ctx context.Context) (left []*entry, err error) {
	disk, err := j.disk(ctx)
	if err != nil {
		return nil, err
	}
	err = disk.Scan([]byte{0}, []byte{0xff}, func(key, value []byte) bool {
		e := &entry{id: string(key)}
		if strings.HasPrefix(e.id, j.process) {
			return true
		}
		if json.Unmarshal(value, &e.orders) != nil {
			e.orders = purgeAll()
		}
		left = append(left, e)
		return true
	})
	return left, err
}
