package store

import (
	"io"

	"github.com/cockroachdb/pebble/v2"
)

// engine is the part of a *pebble.DB that the index uses.
//
// The interface exists to keep builds fast. Go recompiles a generic type in each package that can reach the type
// through fields or method signatures, even unexported ones. Pebble's DB, Batch, Iterator, Options and IterOptions
// refer to many generic types, which would add seconds to the build of each package that imports this one. So no field
// or method of a Store's parts may mention these Pebble types.
type engine interface {
	Get(key []byte) ([]byte, io.Closer, error)
	Close() error
	newBatch() batch
	// newIterator returns an iterator over the keys in [from, to). A nil bound is no limit.
	newIterator(from, to []byte) (iterator, error)
}

// batch has the methods of *pebble.Batch that the index uses.
type batch interface {
	Set(key, value []byte, _ *pebble.WriteOptions) error
	Delete(key []byte, _ *pebble.WriteOptions) error
	DeleteRange(from, to []byte, _ *pebble.WriteOptions) error
	LogData(data []byte, _ *pebble.WriteOptions) error
	Commit(*pebble.WriteOptions) error
	Close() error
}

// iterator has the methods of *pebble.Iterator that the index uses.
type iterator interface {
	First() bool
	SeekGE(key []byte) bool
	Next() bool
	Key() []byte
	Value() []byte
	Error() error
	Close() error
}

// pebbleEngine is the only implementation of engine.
type pebbleEngine struct{ *pebble.DB }

func openEngine(dir string, opts *pebble.Options) (engine, error) {
	db, err := pebble.Open(dir, opts)
	if err != nil {
		return nil, err
	}
	return pebbleEngine{db}, nil
}

func (e pebbleEngine) newBatch() batch { return e.NewBatch() }

func (e pebbleEngine) newIterator(from, to []byte) (iterator, error) {
	return e.NewIter(&pebble.IterOptions{LowerBound: from, UpperBound: to})
}
