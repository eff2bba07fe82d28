//go:build linux

package speed

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"rookery/internal/testkit/nodes"
)

// indexLevels are the objects in the levels of a large index, the lowest first.
var indexLevels = []uint64{8_800_000, 1_050_000, 150_000}

// tableEntries make one of the index's files about 2 MiB long.
const tableEntries = 30_000

// largeIndexRows compare a node that has ten million objects with one that has none.
func largeIndexRows() []row {
	return []row{
		{name: "index-cold", title: "2 KiB, cold", bar: 1 / 1.3, contenders: eachCold(""), misses: true},
		{name: "index-range", title: "16 KiB ranges, cold", bar: 1 / 1.3, contenders: eachColdRange, misses: true},
	}
}

func compareLargeIndex(ctx context.Context, o *options, shared *setup) ([]*result, error) {
	own := *shared
	own.memoryMiB, own.diskMiB = 4<<10, 32<<10
	return compareServers(ctx, o, &own, chosen(o.only, largeIndexRows()), startWithLargeIndex, startRookery)
}

// eachColdRange returns contenders that read one range of each object.
func eachColdRange(ctx context.Context, servers []*server, clients int) ([]*contender, error) {
	return each(ctx, servers, clients, func() func(client, request int) *target {
		var last atomic.Int64
		randoms := randomsOf(clients)
		return func(client, _ int) *target {
			return newRange(fmt.Sprintf("/%s/32m/%d", bucket, last.Add(1)), randoms[client])
		}
	})
}

// startWithLargeIndex starts a node whose index has the entries of ten million objects, without their segments. It
// returns when the node has read them.
func startWithLargeIndex(ctx context.Context, shared *setup) (*server, error) {
	own, err := shared.inDirectory("large")
	if err != nil {
		return nil, err
	}
	n, err := newNode(own)
	if err != nil {
		return nil, err
	}
	n.name = "10 million objects"
	if err := joinStop(n.run(ctx, own), n); err != nil {
		return nil, err
	}
	index := filepath.Join(n.dir, "data", "cache", "index")
	if err := fillIndex(ctx, index, own.dir); err != nil {
		return nil, err
	}
	if err := n.run(ctx, own); err != nil {
		return nil, err
	}
	if err := n.awaitIdle(ctx); err != nil {
		return nil, joinStop(err, n)
	}
	if tables, _ := filepath.Glob(filepath.Join(index, "*.sst")); uint64(len(tables)) < indexLevels[0]/tableEntries {
		return nil, joinStop(fmt.Errorf("the node has kept only %d files of its index", len(tables)), n)
	}
	return n.server, nil
}

// awaitIdle waits until a server uses less than a twentieth of a processor.
func (s *server) awaitIdle(ctx context.Context) error {
	const period = 2 * time.Second
	ctx, cancel := context.WithTimeout(ctx, passWithin)
	defer cancel()
	for before := -period; ; {
		used, err := s.cpu()
		if err != nil || used-before < period/20 {
			return err
		}
		before = used
		if err := nodes.Pause(ctx, period); err != nil {
			return err
		}
	}
}

// fillIndex adds an entry for the info and for the chunk of each object to a closed index.
func fillIndex(ctx context.Context, dir, scratch string) (err error) {
	opts := &pebble.Options{DisableAutomaticCompactions: true, Logger: quietLogger{pebble.DefaultLogger}}
	opts.EnsureDefaults()
	db, err := pebble.Open(dir, opts)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	// The node's own entries would keep the new files out of the lowest level.
	if err := errors.Join(db.DeleteRange([]byte("c"), []byte("j"), nil),
		db.Compact(ctx, []byte("a"), []byte("z"), false)); err != nil {
		return err
	}
	w := tableWriter{opts.MakeWriterOptions(6, db.TableFormat()), rand.NewChaCha8([32]byte{})}
	for _, objects := range indexLevels {
		var files []string
		for n := uint64(0); n < 2*(objects/tableEntries+1) && err == nil; n++ {
			if first := n / 2 * tableEntries; first < objects {
				files = append(files, filepath.Join(scratch, fmt.Sprint(n, ".sst")))
				err = cmp.Or(ctx.Err(), w.write(files[n], "ci"[n%2], first, objects))
			}
		}
		if err == nil {
			err = db.Ingest(ctx, files)
		}
	}
	return err
}

type quietLogger struct{ pebble.Logger }

func (quietLogger) Infof(string, ...any) {}

// tableWriter writes files of random entries, in the layout of docs/dev/formats.md.
type tableWriter struct {
	options sstable.WriterOptions
	random  *rand.ChaCha8
}

// write writes the entries of one kind for the objects from first on. The hashes of all objects are spread evenly.
func (t tableWriter) write(path string, kind byte, first, objects uint64) error {
	file, err := vfs.Default.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	key, value, randomKey, randomValue := make([]byte, 37), make([]byte, 17), 33, 13
	key[0], value[0] = kind, 1
	if kind == 'i' {
		key, value, randomKey, randomValue = key[:17], make([]byte, 65), 17, 41
		value[0] = 2
	}
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(file), t.options)
	for n := first; n < min(first+tableEntries, objects) && err == nil; n++ {
		binary.BigEndian.PutUint64(key[1:], math.MaxUint64/objects*n)
		binary.LittleEndian.PutUint64(value[1:], 1<<24+t.random.Uint64()%16384) // the segment
		_, _ = t.random.Read(key[9:randomKey])                                  // it never fails
		_, _ = t.random.Read(value[9:randomValue])
		err = w.Set(key, value)
	}
	return errors.Join(err, w.Close())
}
