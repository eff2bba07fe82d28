package savings

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"rookery/internal/object"
)

const (
	// FlushInterval is the time between two flushes. A killed node loses the counts of this time.
	FlushInterval = 5 * time.Second
	// maxHours and maxDays are how many hours and days the ledger keeps: 14 days and 13 months.
	maxHours = 14 * 24
	maxDays  = 396
	// Retention is how long the ledger keeps a count.
	Retention = maxDays * hoursPerDay * time.Hour

	hoursPerDay = 24
	hourSeconds = 60 * 60
)

// Disk stores the ledger. *store.Durable is one, and describes the errors.
type Disk interface {
	DiskID() [16]byte
	Get(key []byte) ([]byte, error)
	Scan(from, to []byte, each func(key, value []byte) bool) error
	Write(drop, set [][2][]byte) error
}

// Options are the arguments of New.
type Options struct {
	Depth int              // how many segments of a key belong to its prefix, or OfClients
	Now   func() time.Time // nil is time.Now
	Log   *slog.Logger
}

// Ledger counts reads and requests to S3. Until it has a disk, it counts in memory. Safe for
// concurrent use.
type Ledger struct {
	now  func() time.Time
	log  *slog.Logger
	live *live
	// began is when New was called.
	began time.Time

	mu      sync.Mutex // guards the fields below, and is held while the disk is used
	disk    Disk       // nil until Attach
	counted time.Time  // until when NodeSeconds were counted
	hour    int64      // the current hour, since 1970
	current period     // its entries
	loaded  Counts     // what earlier processes have counted in the hour of began
}

func hourOf(t time.Time) int64 { return t.Unix() / hourSeconds }

// New returns a ledger without a disk.
func New(o Options) *Ledger {
	if o.Now == nil {
		o.Now = time.Now
	}
	now := o.Now()
	return &Ledger{
		now: o.Now, log: o.Log, live: newLive(o.Depth), began: now, counted: now, hour: hourOf(now), current: period{},
	}
}

// Attach gives the ledger a disk with its earlier records. It is called again only when the disk
// has lost them.
func (l *Ledger) Attach(disk Disk) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disk = disk
	if err := l.load(); err != nil {
		l.disk = nil
		return fmt.Errorf("read the savings ledger: %w", err)
	}
	return nil
}

// The kinds of records. In a record's key, the number of the hour or day since 1970 follows, in four
// bytes, big-endian. Copies of other ledgers have a prefix before that (copies.go).
const (
	hourKey = 'h'
	dayKey  = 'd'
)

func keyOf(kind byte, n int64) []byte { return copyOf(nil, kind, n) }

// copyOf is keyOf for a copy with this prefix.
func copyOf(prefix []byte, kind byte, n int64) []byte {
	return binary.BigEndian.AppendUint32(append(bytes.Clone(prefix), kind), uint32(max(0, n)))
}

// load adds the stored part of the current hour. If the node was down when its last hour ended, it
// ends that hour now.
func (l *Ledger) load() error {
	last, lastHour, thisHour := int64(-1), period{}, period{}
	err := l.scan(nil, hourKey, 0, l.hour+1, func(hour int64, p period) {
		if hour == l.hour {
			thisHour = p
		} else {
			last, lastHour = hour, p
		}
	})
	if err == nil && last >= 0 {
		err = l.endHour(last, lastHour)
	}
	if err == nil {
		l.current.addAll(thisHour)
		l.loaded = thisHour.total()
	}
	return err
}

// scan calls each for the records from <= n < to of a kind. It skips malformed ones. prefix is that of a
// copy, or nil.
func (l *Ledger) scan(prefix []byte, kind byte, from, to int64, each func(n int64, p period)) error {
	return l.disk.Scan(copyOf(prefix, kind, from), copyOf(prefix, kind, to), func(key, value []byte) bool {
		if p, err := decodePeriod(value); err != nil {
			l.log.Warn("reading a record of the savings ledger failed, its counts are lost",
				"key", fmt.Sprintf("%x", key), "err", err)
		} else {
			each(int64(binary.BigEndian.Uint32(key[len(prefix)+1:])), p)
		}
		return true
	})
}

// dayOf adds up the day of an hour: its other hours from the disk, and p.
func (l *Ledger) dayOf(hour int64, p period) (day period, err error) {
	number := hour / hoursPerDay
	day = period{}
	err = l.scan(nil, hourKey, number*hoursPerDay, (number+1)*hoursPerDay, func(other int64, stored period) {
		if other != hour {
			day.addAll(stored)
			day = day.trimmed()
		}
	})
	day.addAll(p)
	return day, err
}

// endHour stores an hour that has ended and its day, and drops records that are too old. The day is
// added up from its hours each time, so it is right even if an hour is stored twice because the
// disk failed.
func (l *Ledger) endHour(hour int64, p period) error {
	day, err := l.dayOf(hour, p)
	if err != nil {
		return err
	}
	number := hour / hoursPerDay
	return l.disk.Write(
		[][2][]byte{
			{keyOf(hourKey, 0), keyOf(hourKey, hour-maxHours)}, {keyOf(dayKey, 0), keyOf(dayKey, number-maxDays)},
		},
		[][2][]byte{{keyOf(hourKey, hour), p.encode()}, {keyOf(dayKey, number), day.encode()}},
	)
}

// Flush stores the sums. It must be called every FlushInterval, and before the disk is closed.
// After an error the next call stores the same counts again.
func (l *Ledger) Flush() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.collect()
	if l.disk == nil {
		return nil
	}
	hour := hourOf(l.now())
	if hour <= l.hour {
		return l.disk.Write(nil, [][2][]byte{{keyOf(hourKey, l.hour), l.current.encode()}})
	}
	if err := l.endHour(l.hour, l.current); err != nil {
		return err
	}
	l.hour, l.current = hour, period{}
	return nil
}

// collect adds the counts since the last call to the current hour. The caller holds mu.
func (l *Ledger) collect() {
	l.current.addAll(l.live.take())
	if up := l.now().Sub(l.counted).Truncate(time.Second); up > 0 {
		l.counted = l.counted.Add(up)
		seconds := uint64(up / time.Second)
		l.current.add(Account{}, Counts{NodeSeconds: seconds, CauseSeconds: seconds})
	}
	l.current = l.current.trimmed()
}

// figures are the figures for the requests and the bytes of each source.
var figures = [...][2]Figure{
	object.SourceNone:   {OriginRequests, OriginBytes}, // a HEAD that S3 answered
	object.SourceHot:    {HotRequests, HotBytes},
	object.SourceDisk:   {DiskRequests, DiskBytes},
	object.SourcePeer:   {PeerRequests, PeerBytes},
	object.SourceOrigin: {OriginRequests, OriginBytes},
	object.SourceRedis:  {PeerRequests, PeerBytes},
}

// CountRead counts a client's read that was answered with an object or its headers. from is where
// the bytes came from: for bytes that another node had to fetch, SourceOrigin.
func (l *Ledger) CountRead(bucket, key string, from object.Source, bytes int64) {
	f := figures[from]
	l.count(bucket, key, f[0], f[1], bytes)
	if from == object.SourceRedis {
		l.count(bucket, key, RedisRequests, RedisBytes, bytes)
	}
}

// CountConfirmed says that S3 had to confirm a read from the cache, which CountRead has counted.
func (l *Ledger) CountConfirmed(bucket, key string) {
	defer l.live.release()
	l.live.hold(accountOf(bucket, key, l.live.depth))[ConfirmedRequests].Add(1)
}

// CountList counts a client's request for a document, such as a list of a prefix.
func (l *Ledger) CountList(bucket, prefix string, bytes int64) {
	l.count(bucket, prefix, ListRequests, ListBytes, bytes)
}

// CountOther counts a client's request that was answered without an object.
func (l *Ledger) CountOther(bucket, key string, bytes int64) {
	l.count(bucket, key, OtherRequests, OtherBytes, bytes)
}

// CountNotFound counts a client's read of an object that does not exist.
func (l *Ledger) CountNotFound(bucket, key string, bytes int64) {
	l.Add(bucket, key, Counts{NotFoundRequests: 1, OtherRequests: 1, OtherBytes: uint64(bytes)})
}

func (l *Ledger) count(bucket, key string, requests, bytes Figure, sent int64) {
	c := l.live.hold(accountOf(bucket, key, l.live.depth))
	defer l.live.release()
	c[requests].Add(1)
	c[bytes].Add(uint64(sent))
}

// Add adds to the figures of a key.
func (l *Ledger) Add(bucket, key string, counts Counts) {
	c := l.live.hold(accountOf(bucket, key, l.live.depth))
	defer l.live.release()
	for i, n := range counts {
		if n != 0 {
			c[i].Add(n)
		}
	}
}
