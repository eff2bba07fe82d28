package purge

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"rookery/internal/object"
)

// The generators draw from few names, some of them not UTF-8, so that most purges cover
// some object.
var (
	someBucket = rapid.SampledFrom([]string{"a", "ab", "\xff"})
	someName   = rapid.StringOfN(rapid.SampledFrom([]rune{'a', 'b', '/', 0}), 1, 5, -1)
	someTag    = rapid.SampledFrom([]string{"a", "b", "c"})
	someBytes  = rapid.SampledFrom([]string{"", "\xff", "\xff\xfe", "\x00"})
)

func name(t *rapid.T) string { return someBytes.Draw(t, "bytes") + someName.Draw(t, "name") }

func scope(t *rapid.T) Scope {
	s := Scope{Kind: rapid.SampledFrom([]Kind{Object, Object, Prefix, Prefix, Prefix, Tag, Tag, Bucket, All}).Draw(t, "kind")}
	if s.Kind != All {
		s.Bucket = someBucket.Draw(t, "bucket")
	}
	switch s.Kind {
	case Object, Prefix:
		s.Name = name(t)
	case Tag:
		s.Name = someTag.Draw(t, "tag")
	}
	return s
}

// model compares a State with its whole history.
type model struct {
	state   *State
	council [16]byte
	applied uint64
	log     history
}

func (m *model) next(t *rapid.T) uint64 { return m.applied + rapid.Uint64Range(1, 3).Draw(t, "step") }

func (m *model) apply(t *rapid.T) {
	o := order(rapid.Bool().Draw(t, "soft"), rapid.SliceOfN(rapid.Custom(scope), 1, 3).Draw(t, "scopes")...)
	if err := o.Check(); err != nil {
		t.Fatal(err)
	}
	m.applied = m.next(t)
	m.state.Apply(m.applied, o)
	m.log = append(m.log, record{number: m.applied, order: o})
}

func (m *model) pass(t *rapid.T) {
	m.applied = m.next(t)
	m.state.Pass(m.applied)
}

func (m *model) merged(t *rapid.T) {
	m.applied = m.next(t)
	bucket := someBucket.Draw(t, "bucket")
	upTo := rapid.Uint64Range(0, m.applied+2).Draw(t, "mark")
	m.state.MergeMarks(m.applied, bucket, upTo)
	m.log = append(m.log, record{number: m.applied, bucket: bucket, upTo: min(upTo, m.applied)})
}

var someWriter = rapid.SampledFrom([]string{"n1/a", "n2/b"})

func (m *model) loseWriters(t *rapid.T) {
	m.applied = m.next(t)
	bucket, writers := someBucket.Draw(t, "bucket"), rapid.SliceOfN(someWriter, 1, 2).Draw(t, "writers")
	m.state.MergeMarks(m.applied, bucket, ConfirmAll, writers...)
	m.log = append(m.log, record{number: m.applied, bucket: bucket, upTo: m.applied, writers: writers})
}

// settle settles a writer's marks in each bucket in which it has no later one.
func (m *model) settle(t *rapid.T) {
	writer, upTo := someWriter.Draw(t, "writer"), m.applied-rapid.Uint64Range(0, m.applied).Draw(t, "lag")
	canSettle, hasSettled, hasLater := m.state.CanSettle(writer, upTo), false, map[string]bool{}
	m.state.Settle(writer, upTo)
	for i, e := range slices.Backward(m.log) {
		if !slices.Contains(e.writers, writer) {
			continue
		}
		hasLater[e.bucket] = hasLater[e.bucket] || e.upTo > upTo
		if !hasLater[e.bucket] {
			m.log[i].writers, hasSettled = slices.DeleteFunc(e.writers, func(w string) bool { return w == writer }), true
		}
	}
	if canSettle != hasSettled {
		t.Errorf("CanSettle(%s, %d) = %t, want %t", writer, upTo, canSettle, hasSettled)
	}
}

// again repeats entries that were applied, as when the log is read after a restart.
func (m *model) again(t *rapid.T) {
	old := rapid.Uint64Range(0, m.applied).Draw(t, "old")
	m.state.Apply(old, order(false, Scope{Kind: All}))
	m.state.MergeMarks(old, "a", old)
	m.state.Pass(old)
}

// restart replaces the state by one that is restored from its snapshot.
func (m *model) restart(t *rapid.T) {
	snapshot := m.state.AppendSnapshot(nil)
	m.state = NewState()
	m.state.Join(m.council)
	if err := m.state.Restore(snapshot); err != nil {
		t.Fatal(err)
	}
}

func (m *model) join(t *rapid.T) {
	if rapid.IntRange(0, 9).Draw(t, "rarely") > 0 {
		return
	}
	m.council[0]++
	m.state.Join(m.council)
	m.applied, m.log = 0, nil
}

// check compares one validity and one mark with the history.
func (m *model) check(t *rapid.T) {
	key := object.Key{Bucket: someBucket.Draw(t, "bucket"), Name: name(t), Version: rapid.SampledFrom([]string{"", "v"}).Draw(t, "version")}
	tags := rapid.SliceOfN(someTag, 0, 2).Draw(t, "tags")
	hard, soft, merged := m.log.over(key, tags)
	index := object.PurgeIndex{Council: m.council, Applied: rapid.Uint64Range(0, m.applied+1).Draw(t, "purge index")}
	if rapid.IntRange(0, 9).Draw(t, "stranger") == 0 {
		index.Council[1] = 1
	}
	got := m.state.Judge(key, tagged(tags...), index)
	if want := expected(index, m.council, hard, soft, merged); got != want && (want != Suspect || got != Dead || index.Applied >= hard) {
		t.Errorf("%v %q at index %d: validity %d, want %d (hard %d, soft %d, merged %d)",
			key, tags, index.Applied, got, want, hard, soft, merged)
	}
	unsettled := m.log.unsettled(key.Bucket)
	got = m.state.JudgeInOutage(key, tagged(tags...), index)
	if want := expected(index, m.council, hard, soft, unsettled); got != want && (want != Suspect || got != Dead || index.Applied >= hard) {
		t.Errorf("%v %q at index %d in an outage: validity %d, want %d (hard %d, soft %d, unsettled %d)",
			key, tags, index.Applied, got, want, hard, soft, unsettled)
	}
	mark := m.state.PurgeMark(key, tagged(tags...))
	if mark.Council != m.council || mark.Applied != hard && (hard > merged || mark.Applied > hard) {
		t.Errorf("%v %q: mark %v, want %d (merged %d)", key, tags, mark, hard, merged)
	}
	if m.state.PurgeIndex() != (object.PurgeIndex{Council: m.council, Applied: m.applied}) {
		t.Errorf("purge index %v, want %d", m.state.PurgeIndex(), m.applied)
	}
}

// expected returns the validity that follows from the history. Below a merged mark it is Suspect,
// but the state may still have the mark and return Dead.
func expected(index object.PurgeIndex, council [16]byte, hard, soft, merged uint64) Validity {
	n := index.Applied
	switch {
	case index.Council != council:
		return Suspect
	case n < hard && hard > merged:
		return Dead
	case n < merged:
		return Suspect
	case n < soft:
		return Stale
	}
	return Alive
}

// TestMarksAgreeWithTheHistory compares the marks, which keep only the newest numbers of each
// scope, with the list of all purges.
func TestMarksAgreeWithTheHistory(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &model{state: NewState()}
		t.Repeat(map[string]func(*rapid.T){
			"purge": m.apply, "purge more": m.apply, "tick": m.pass, "trim": m.merged, "log again": m.again,
			"restart": m.restart, "join": m.join, "": m.check, "check": m.check,
			"lose writers": m.loseWriters, "settle": m.settle,
		})
	})
}

// TestEveryPrefixOfAName purges every prefix of a name, the whole name included, and checks
// which names it covers.
func TestEveryPrefixOfAName(t *testing.T) {
	const name = "a\x00b/\xffc/"
	for n := 1; n <= len(name); n++ {
		s := joined()
		s.Apply(5, order(false, Scope{Prefix, "b", name[:n]}, Scope{Prefix, "b", "zz"}, Scope{Prefix, "b", name[:n] + "more"}))
		for at := 1; at <= len(name); at++ {
			want := Alive
			if at >= n {
				want = Dead
			}
			if got := s.Judge(keyOf("b", name[:at]), nil, indexAt(4)); got != want {
				t.Errorf("prefix of %d bytes, name of %d: validity %d", n, at, got)
			}
		}
		if got := s.Judge(keyOf("c", name), nil, indexAt(4)); got != Alive {
			t.Errorf("another bucket: validity %d", got)
		}
	}
}

func TestMarkCounts(t *testing.T) {
	s := joined()
	for n := range uint64(10) {
		s.Apply(10+n, order(true, Scope{Object, "a", fmt.Sprint(n)}, Scope{Tag, "a", "t"}))
	}
	s.Apply(20, order(false, Scope{Prefix, "a", "p"}, Scope{Tag, "a", "t"}, Scope{Bucket, "a", ""}, Scope{Kind: All}, Scope{Tag, "b", "t"}))
	s.Apply(21, order(true, Scope{Object, "a", "0"})) // raises an existing mark
	if a, b, c, all := s.CountMarks("a"), s.CountMarks("b"), s.CountMarks("c"), s.CountAllMarks(); a != 12 || b != 1 || c != 0 || all != 13 {
		t.Errorf("marks: a %d, b %d, c %d, all %d", a, b, c, all)
	}
	if a, b, c := s.Oldest("a"), s.Oldest("b"), s.Oldest("c"); a != 11 || b != 20 || c != 0 {
		t.Errorf("oldest: a %d, b %d, c %d", a, b, c)
	}
	if got := s.Buckets(); len(got) != 2 || got[0] != "a" || got[1] != "b" {
		t.Errorf("buckets %q", got)
	}
	for keep, want := range map[int]uint64{12: 0, 13: 0, 11: 11, 4: 18, 3: 19, 2: 20, 1: 20, 0: 21} {
		if got := s.MarkToKeep("a", keep); got != want {
			t.Errorf("to keep %d: mark %d, want %d", keep, got, want)
		}
	}
	s.MergeMarks(30, "a", s.MarkToKeep("a", 4))
	if n := s.CountMarks("a"); n != 4 || s.Oldest("a") != 19 {
		t.Errorf("%d marks after the merge, the oldest %d", n, s.Oldest("a"))
	}
	if s.MarkToKeep("nowhere", 0) != 0 {
		t.Error("MarkToKeep returned a mark for a bucket without marks")
	}
}
