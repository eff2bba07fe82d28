package simkit

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
)

// councilDisk stores the council's data. Every write counts as synced.
type councilDisk struct {
	delay atomic.Int64 // see Disk.DelaySyncs

	mu   sync.Mutex
	data map[string][]byte
	keys []string // sorted; nil when they have changed
}

func newCouncilDisk() *councilDisk { return &councilDisk{data: make(map[string][]byte)} }

func (d *councilDisk) Get(key []byte) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.data[string(key)]), nil
}

func (d *councilDisk) Scan(from, to []byte, each func(key, value []byte) bool) error {
	d.mu.Lock()
	if d.keys == nil {
		d.keys = slices.Sorted(maps.Keys(d.data))
	}
	first, _ := slices.BinarySearch(d.keys, string(from))
	end, _ := slices.BinarySearch(d.keys, string(to))
	var found [][2][]byte
	for _, key := range d.keys[first:max(first, end)] {
		found = append(found, [2][]byte{[]byte(key), d.data[key]})
	}
	d.mu.Unlock()
	for _, f := range found {
		if !each(f[0], f[1]) {
			break
		}
	}
	return nil
}

func (d *councilDisk) Write(drop, set [][2][]byte) error {
	if delay := d.delay.Load(); delay > 0 && len(set) > 0 && bytes.HasPrefix(set[0][0], []byte("raft/")) {
		_ = pause.For(context.Background(), time.Duration(delay))
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, r := range drop {
		maps.DeleteFunc(d.data, func(key string, _ []byte) bool { return key >= string(r[0]) && key < string(r[1]) })
	}
	for _, e := range set {
		d.data[string(e[0])] = slices.Clone(e[1])
	}
	d.keys = nil
	return nil
}
