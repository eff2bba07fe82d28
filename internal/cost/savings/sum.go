package savings

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"rookery/internal/lib/wire"
)

// Group says what the rows of a sum are.
type Group string

// The groups.
const (
	ByBucket Group = "bucket"
	ByPrefix Group = "prefix"
	ByDay    Group = "day"
	ByHour   Group = "hour"
	// ByClient is no sum of one ledger: see Apportion.
	ByClient Group = "client"
)

// Query selects what Sum adds up.
type Query struct {
	From, To time.Time
	By       Group
}

// Check returns an error if the ledger cannot answer the query at a time.
func (q Query) Check(now time.Time) error {
	switch {
	case !slices.Contains([]Group{ByBucket, ByPrefix, ByClient, ByDay, ByHour}, q.By):
		return fmt.Errorf("by: want bucket, prefix, client, day or hour, got %q", q.By)
	case !q.From.Before(q.To):
		return fmt.Errorf("from (%s) is not before to (%s)", q.From.Format(time.RFC3339), q.To.Format(time.RFC3339))
	case q.By == ByHour && !q.hasHours(now):
		return fmt.Errorf("by hour: hours are kept for %d days: want a later from than %s",
			maxHours/hoursPerDay, q.From.Format(time.RFC3339))
	}
	return nil
}

// hasHours reports whether the ledger has the hours of the whole time. Otherwise it has only the days.
func (q Query) hasHours(now time.Time) bool { return hourOf(q.From) > hourOf(now)-maxHours }

// Sum has the sums of a query by the time of the hour or day, in seconds since 1970. For the other
// groups it has one sum with the time 0. The sums of several nodes can be added.
type Sum map[int64]period

// Add adds another node's sum.
func (s Sum) Add(other Sum) {
	for at, p := range other {
		s.period(at).addAll(p)
	}
}

func (s Sum) period(at int64) period {
	if s[at] == nil {
		s[at] = period{}
	}
	return s[at]
}

// addPeriod adds a period that begins with an hour since 1970.
func (s Sum) addPeriod(by Group, hour int64, p period) {
	at := int64(0)
	switch by {
	case ByDay:
		at = (hour - hour%hoursPerDay) * hourSeconds
	case ByHour:
		at = hour * hourSeconds
	}
	sum := s.period(at)
	for account, counts := range p {
		switch by {
		case ByDay, ByHour:
			account = Account{}
		case ByBucket:
			account = Account{Bucket: account.Bucket, Rest: account.Bucket == "" && account.Rest}
		}
		sum.add(account, counts)
	}
	s[at] = sum.trimmed()
}

// span is the hours or days from <= n < to that answer a query.
type span struct {
	by       Group
	kind     byte  // of the records
	hours    int64 // in one record
	from, to int64
}

// span returns the hours that contain the query's time, or the days if some of these hours have expired.
func (q Query) span(now time.Time) span {
	s := span{by: q.By, kind: dayKey, hours: hoursPerDay}
	if q.hasHours(now) {
		s.kind, s.hours = hourKey, 1
	}
	s.from, s.to = hourOf(q.From)/s.hours, hourOf(q.To.Add(-1))/s.hours+1
	return s
}

// Start returns the beginning of the hour or day that contains From. The sums count from then on.
func (q Query) Start(now time.Time) time.Time {
	s := q.span(now)
	return time.Unix(s.from*s.hours*hourSeconds, 0).UTC()
}

// End returns the end of the last hour or day that the sums count.
func (q Query) End(now time.Time) time.Time {
	s := q.span(now)
	return time.Unix(s.to*s.hours*hourSeconds, 0).UTC()
}

// Sums adds up what this node has counted, and the copies that it has of other ledgers. The hours that
// contain From and To count as a whole, or the days where there are no hours any more. This node's own sum is the last.
func (l *Ledger) Sums(q Query) ([]DiskSum, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.collect()
	s := q.span(l.now())
	own := DiskSum{Sum: Sum{}}
	if err := l.addCurrent(own.Sum, s); err != nil {
		return nil, err
	}
	var all []DiskSum
	if l.disk != nil {
		own.Disk = l.disk.DiskID()
		ended := s
		ended.to = min(s.to, l.hour/s.hours)
		if err := l.addStored(own.Sum, ended, nil); err != nil {
			return nil, err
		}
		copies, err := l.copies()
		if err != nil {
			return nil, err
		}
		for _, c := range copies {
			sum := Sum{}
			if err := l.addStored(sum, s, c.prefix()); err != nil {
				return nil, err
			}
			all = append(all, DiskSum{Disk: c.disk, Taken: c.taken, Sum: sum.bounded(q.By)})
		}
	}
	own.Sum = own.Sum.bounded(q.By)
	return append(all, own), nil
}

// SinceStart adds up what this process has counted from the hour of from on. It leaves out the counts of earlier
// processes, and the copies of other ledgers.
func (l *Ledger) SinceStart(from time.Time) (*Counts, error) {
	if from.Before(l.began) {
		from = l.began
	}
	sums, err := l.Sums(Query{From: from, To: l.now().Add(time.Second), By: ByBucket})
	if err != nil {
		return nil, err
	}
	total := sums[len(sums)-1].Sum[0].total()
	l.mu.Lock()
	defer l.mu.Unlock()
	if hourOf(from) == hourOf(l.began) {
		for f, n := range l.loaded {
			total[f] -= min(n, total[f])
		}
	}
	return &total, nil
}

// addCurrent adds the current hour or day, if it is in the span. The current day is added up from its
// hours, because its record may or may not include a part of the current hour.
func (l *Ledger) addCurrent(sum Sum, s span) (err error) {
	if n := l.hour / s.hours; n < s.from || n >= s.to {
		return nil
	}
	current := l.current
	if s.kind == dayKey && l.disk != nil {
		if current, err = l.dayOf(l.hour, current); err != nil {
			return err
		}
	}
	sum.addPeriod(s.by, l.hour, current)
	return nil
}

// addStored adds the stored records of a span. prefix is that of a copy, or nil.
func (l *Ledger) addStored(sum Sum, s span, prefix []byte) error {
	return l.scan(prefix, s.kind, s.from, s.to, func(n int64, p period) { sum.addPeriod(s.by, n*s.hours, p) })
}

// bounded limits the number of prefixes.
func (s Sum) bounded(by Group) Sum {
	if by == ByPrefix {
		s[0] = s.period(0).largest(maxAccounts)
	}
	return s
}

// append encodes the sum.
func (s Sum) append(dst []byte) []byte {
	for at, p := range s {
		dst = wire.AppendText(binary.AppendVarint(dst, at), string(p.append(nil)))
	}
	return dst
}

func decodeSum(b []byte) (Sum, error) {
	s := Sum{}
	for d := wire.NewReader(b); len(d.Rest()) > 0; {
		at := d.Varint()
		p, err := decodePeriod(d.Bytes())
		if err != nil {
			return nil, err
		}
		s.period(at).addAll(p)
	}
	return s, nil
}

// Each calls each for every entry, in no particular order. at is the beginning of the hour or day,
// and zero for other groups.
func (s Sum) Each(each func(at time.Time, account Account, counts Counts)) {
	for seconds, p := range s {
		var at time.Time
		if seconds != 0 {
			at = time.Unix(seconds, 0).UTC()
		}
		for account, counts := range p {
			each(at, account, counts)
		}
	}
}
