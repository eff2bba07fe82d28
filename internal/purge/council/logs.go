package council

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"rookery/internal/lib/wakeup"
)

// logs stores raft's log, term and vote on the node's disk. raft panics when certain disk operations fail, so logs
// retries those operations until the disk works again.
type logs struct {
	disk    Disk
	failing func(error) // called with every disk error
	// silence stops and resumes the node's raft traffic. It is called with true when raft is held up by a slow or
	// failing disk, and with false afterwards.
	silence func(bool)
	ticked  func()              // called before a tick is stored
	stored  func(time.Duration) // called with the time that a write of entries took
	// deferred is a function that may take over the write of new entries and do it in the background. The function
	// returns true if it has taken over the write. If deferred is nil, all writes are synchronous.
	deferred  atomic.Pointer[func(entries []*raft.Log, set [][2][]byte) bool]
	closing   <-chan struct{}
	slowAfter time.Duration // a disk operation that takes longer than this counts as failing; 0 means no limit
	aborted   chan struct{} // closed when persist has ended raft's goroutine, which was waiting for the disk
	abortOnce sync.Once
	long      chan struct{} // signals that the log is due for compaction; buffered for one value
	enough    int64         // the log is due for compaction once it has grown by this many bytes

	mu          sync.Mutex // guards all below
	first, last uint64     // the indexes of the oldest and the newest entry; 0 if the log is empty
	edge        uint64     // the highest index that any write, even a failed one, may have stored
	grown       int64      // bytes written since the last compaction
	voteTerm    []byte     // the term of a vote, held back until Set writes it together with the vote's candidate
}

var errNotFound = errors.New("not found") // raft recognizes this error by its text

// diskPause is the time between attempts on a failing disk.
const diskPause = 200 * time.Millisecond

// openLogs opens the log on a disk. Retries on a failing disk stop when the channel closing is closed.
func openLogs(d Disk, failing func(error), closing <-chan struct{}) (*logs, error) {
	l := &logs{
		disk: d, failing: failing, silence: func(bool) {}, ticked: func() {}, stored: func(time.Duration) {},
		closing: closing, aborted: make(chan struct{}), long: make(chan struct{}, 1),
	}
	keys := span(logKeys)
	err := d.Scan(keys[0], keys[1], func(key, value []byte) bool {
		l.grown += int64(len(value))
		l.last = binary.BigEndian.Uint64(key[len(logKeys):])
		if l.first == 0 {
			l.first = l.last
		}
		l.edge = l.last
		return true
	})
	if err != nil {
		return nil, fmt.Errorf("open the council's log: %w", err)
	}
	return l, nil
}

func logKey(index uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte(logKeys), index)
}

// FirstIndex implements raft.LogStore.
func (l *logs) FirstIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.first, nil
}

// LastIndex implements raft.LogStore.
func (l *logs) LastIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last, nil
}

// GetLog implements raft.LogStore. raft panics when an entry cannot be read, so GetLog
// retries while the disk fails.
func (l *logs) GetLog(index uint64, to *raft.Log) error {
	var b []byte
	l.persist(func() (err error) {
		b, err = l.disk.Get(logKey(index))
		return err
	})
	if b == nil {
		return raft.ErrLogNotFound
	}
	if len(b) < 21 {
		return fmt.Errorf("log entry %d has %d bytes", index, len(b))
	}
	extensions := binary.LittleEndian.Uint32(b[17:])
	if uint64(len(b)-21) < uint64(extensions) {
		return fmt.Errorf("log entry %d is truncated", index)
	}
	*to = raft.Log{
		Index: index, Term: binary.LittleEndian.Uint64(b), Type: raft.LogType(b[8]),
		AppendedAt: time.Unix(0, int64(binary.LittleEndian.Uint64(b[9:]))),
		Extensions: b[21 : 21+extensions], Data: b[21+extensions:],
	}
	return nil
}

func encodeLog(e *raft.Log) []byte {
	b := make([]byte, 0, 21+len(e.Extensions)+len(e.Data))
	b = binary.LittleEndian.AppendUint64(b, e.Term)
	b = append(b, byte(e.Type))
	b = binary.LittleEndian.AppendUint64(b, uint64(e.AppendedAt.UnixNano()))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(e.Extensions)))
	return append(append(b, e.Extensions...), e.Data...)
}

// StoreLog implements raft.LogStore.
func (l *logs) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs implements raft.LogStore. The new entries replace all old entries at or after the first new index. One
// atomic write deletes the old entries and stores the new ones, so that the end of the log is never left half deleted.
// The write also deletes the entries of an earlier failed write, because those entries may have reached the disk.
func (l *logs) StoreLogs(entries []*raft.Log) error {
	if slices.ContainsFunc(entries, isTick) {
		l.ticked()
	}
	set := make([][2][]byte, len(entries))
	var size int64
	for i, e := range entries {
		set[i] = [2][]byte{logKey(e.Index), encodeLog(e)}
		size += int64(len(set[i][1]))
	}
	from, to := entries[0].Index, entries[len(entries)-1].Index
	var drop [][2][]byte
	l.mu.Lock()
	if l.edge >= from {
		drop = [][2][]byte{{logKey(from), logKey(l.edge + 1)}}
	}
	l.edge = max(l.edge, to)
	l.mu.Unlock()
	began := time.Now()
	if err := l.writeEntries(entries, drop, set); err != nil {
		l.failing(err)
		return fmt.Errorf("write the council's log: %w", err)
	}
	l.stored(time.Since(began))
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.first == 0 || from < l.first {
		l.first = from
	}
	l.last, l.edge = to, to
	if l.grown += size; l.grown >= l.enough {
		wakeup.Send(l.long)
	}
	return nil
}

// writeEntries writes the entries for StoreLogs, in the background if possible. Entries that replace others are always
// written synchronously.
func (l *logs) writeEntries(entries []*raft.Log, drop, set [][2][]byte) error {
	if tryDefer := l.deferred.Load(); tryDefer != nil && len(drop) == 0 && (*tryDefer)(entries, set) {
		return nil
	}
	return l.watchSlow(func() error { return l.disk.Write(drop, set) })
}

// DeleteRange implements raft.LogStore. It deletes only the oldest entries, and ignores a request to delete the newest.
// raft makes such a request only in order to replace those entries, and StoreLogs then deletes and replaces them in one
// write. If these were two writes and the second failed, raft would have a wrong last index until it restarts.
func (l *logs) DeleteRange(from, to uint64) error {
	l.mu.Lock()
	first, last := l.first, l.last
	l.mu.Unlock()
	if from > first || first == 0 {
		return nil
	}
	to = min(to, last)
	if err := l.disk.Write([][2][]byte{{logKey(from), logKey(to + 1)}}, nil); err != nil {
		l.failing(err)
		return fmt.Errorf("compact the council's log: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.first = to + 1
	if l.first > l.last {
		l.first, l.last = 0, 0
	}
	return nil
}

// The keys under which raft stores the term and the candidate of a vote.
const (
	keyVoteTerm      = "LastVoteTerm"
	keyVoteCandidate = "LastVoteCand"
)

// Set implements raft.StableStore. When raft stores the candidate of a vote, Set stores the vote's term in the same
// write. With separate writes, the new term could reach the disk alone. Together with the old candidate, it would then
// record a vote that the node never cast.
func (l *logs) Set(key, value []byte) error {
	set := [][2][]byte{pair(stableKeys+string(key), value)}
	l.mu.Lock()
	if string(key) == keyVoteCandidate && l.voteTerm != nil {
		set = append(set, pair(stableKeys+keyVoteTerm, l.voteTerm))
	}
	l.mu.Unlock()
	if err := l.watchSlow(func() error { return l.disk.Write(nil, set) }); err != nil {
		l.failing(err)
		return fmt.Errorf("write the council's vote: %w", err)
	}
	return nil
}

// Get implements raft.StableStore.
func (l *logs) Get(key []byte) (value []byte, err error) {
	l.persist(func() (err error) {
		value, err = l.disk.Get([]byte(stableKeys + string(key)))
		return err
	})
	if value == nil {
		return nil, errNotFound
	}
	return value, nil
}

// SetUint64 implements raft.StableStore. raft panics when it cannot write its term, so
// SetUint64 retries while the disk fails.
func (l *logs) SetUint64(key []byte, n uint64) error {
	value := binary.LittleEndian.AppendUint64(nil, n)
	if string(key) == keyVoteTerm {
		l.mu.Lock()
		l.voteTerm = value
		l.mu.Unlock()
		return nil
	}
	l.persist(func() error { return l.disk.Write(nil, [][2][]byte{pair(stableKeys+string(key), value)}) })
	return nil
}

// GetUint64 implements raft.StableStore.
func (l *logs) GetUint64(key []byte) (uint64, error) {
	value, err := l.Get(key)
	if err != nil {
		return 0, err
	}
	if len(value) != 8 {
		return 0, fmt.Errorf("%s has %d bytes", key, len(value))
	}
	return binary.LittleEndian.Uint64(value), nil
}

// watchSlow runs a disk operation for raft's main goroutine. If the operation takes longer than slowAfter, the node
// stops its raft traffic until the operation ends. Otherwise raft would keep sending heartbeats, and a node with a
// hanging disk would remain the leader.
func (l *logs) watchSlow(do func() error) error {
	if l.slowAfter == 0 {
		return do()
	}
	late := time.AfterFunc(l.slowAfter, func() { l.silence(true) })
	err := do()
	if !late.Stop() {
		l.silence(false)
	}
	return err
}

// persist repeats the disk operation do until it succeeds. Meanwhile the node stops its raft traffic, because the
// heartbeats of a blocked leader would keep the other nodes from replacing that leader. If the council closes first,
// persist ends raft's goroutine: returning an error would make raft panic, and returning success would be wrong.
func (l *logs) persist(do func() error) {
	err := l.watchSlow(do)
	if err == nil {
		return
	}
	l.silence(true)
	defer l.silence(false)
	for ; err != nil; err = do() {
		l.failing(err)
		pause := time.NewTimer(diskPause)
		select {
		case <-pause.C:
		case <-l.closing:
			pause.Stop()
			l.abortOnce.Do(func() { close(l.aborted) })
			runtime.Goexit()
		}
	}
}
