package entries

import (
	"encoding/binary"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/node/internal/timing"
)

// entryOf returns an info's entry in a list.
func entryOf(name string, info *object.Info) object.ListEntry {
	return object.ListEntry{Name: name, ETag: info.ETag, Size: info.Size, LastModified: info.LastModified}
}

// listed records a list that has the fixture's object, with the given changes to its entry.
func listed(changes ...func(*object.ListEntry)) step {
	return func(f *fixture) {
		e := entryOf(f.key.Name, f.info)
		for _, change := range changes {
			change(&e)
		}
		f.Listed.Add(&object.Listing{Bucket: f.key.Bucket, Entries: []object.ListEntry{e}})
	}
}

func otherETag(e *object.ListEntry)    { e.ETag = `"2"` }
func unquotedETag(e *object.ListEntry) { e.ETag = "1" }
func otherSize(e *object.ListEntry)    { e.Size++ }
func otherSecond(e *object.ListEntry)  { e.LastModified = e.LastModified.Add(time.Second) }
func sameSecond(e *object.ListEntry)   { e.LastModified = e.LastModified.Add(999 * time.Millisecond) }
func otherName(e *object.ListEntry)    { e.Name = "other" }

// collidingName renames an entry, so that it is of another key with the same slot.
func collidingName(e *object.ListEntry) {
	slotOf := func(key object.Key) uint16 {
		h := key.Hash()
		return binary.LittleEndian.Uint16(h[:]) % listedSlots
	}
	slot, n := slotOf(object.Key{Bucket: "b", Name: e.Name}), 0
	for slotOf(numbered(n)) != slot {
		n++
	}
	e.Name = numbered(n).Name
}

func TestWhenAListMayContradictAnotherNodesInfo(t *testing.T) {
	// The other node is asked after the steps of each rule.
	almost, spread := after(timing.ListSpread-1), after(timing.ListSpread)
	rules[bool]{
		"nothing does before the first list":                 {nil, false},
		"another ETag does":                                  {given{listed(otherETag)}, true},
		"another size does":                                  {given{listed(otherSize)}, true},
		"another time does":                                  {given{listed(otherSecond)}, true},
		"an equal entry does not":                            {given{listed()}, false},
		"the quotes of the ETag do not count":                {given{listed(unquotedETag)}, false},
		"fractions of a second do not count":                 {given{listed(sameSecond)}, false},
		"an entry of another key does not":                   {given{listed(otherName, otherETag)}, false},
		"it does until every node has applied the list":      {given{listed(otherETag), almost}, true},
		"it does not after that":                             {given{listed(otherETag), spread}, false},
		"a repeated entry restarts that period":              {given{listed(otherETag), almost, listed(otherETag), almost}, true},
		"later equal entries do not hide a contradiction":    {given{listed(otherETag), listed(), listed()}, true},
		"later equal entries do not prolong a contradiction": {given{listed(otherETag), almost, listed(), after(1)}, false},
		"a key in the same slot does not hide it":            {given{listed(otherETag), listed(collidingName)}, true},
	}.check(t, func(f *fixture) bool { return f.Listed.MayContradict(f.key, f.info, f.Now()) })
}

func TestWhenAListMayContradictAnotherNodes404(t *testing.T) {
	rules[bool]{
		"nothing does before the first list":            {nil, false},
		"it does until every node has applied the list": {given{listed(), after(timing.ListSpread - 1)}, true},
		"it does not after that":                        {given{listed(), after(timing.ListSpread)}, false},
		"an entry of another key does not":              {given{listed(otherName)}, false},
		"a key in the same slot does not hide it":       {given{listed(), listed(collidingName)}, true},
	}.check(t, func(f *fixture) bool { return f.Listed.MayHave(f.key, f.Now()) })
}

func TestAListContradictsASlowResponseToAnEarlierRequest(t *testing.T) {
	f := newFixture(t, after(time.Minute), listed(otherETag), after(time.Hour))
	expect(t, "an info is contradicted", f.Listed.MayContradict(f.key, f.info, start), true)
	expect(t, "a 404 is contradicted", f.Listed.MayHave(f.key, start), true)
}

func TestWhenAnEntryDiffersFromAnInfo(t *testing.T) {
	complete := infoOf(`"1"`, small)
	noETag, noTime := &object.Info{Size: small, LastModified: complete.LastModified}, &object.Info{Size: small, ETag: `"1"`}
	for name, rule := range map[string]struct {
		info   *object.Info
		change func(*object.ListEntry)
		want   bool
	}{
		"another ETag differs":                       {complete, otherETag, true},
		"another size differs":                       {complete, otherSize, true},
		"the size 0 differs":                         {complete, func(e *object.ListEntry) { e.Size = 0 }, true},
		"another time differs":                       {complete, otherSecond, true},
		"the quotes of the ETag do not count":        {complete, unquotedETag, false},
		"fractions of a second do not count":         {complete, sameSecond, false},
		"fields that the entry lacks do not count":   {complete, func(e *object.ListEntry) { *e = object.ListEntry{Size: -1} }, false},
		"an ETag that the info lacks does not count": {noETag, otherETag, false},
		"a time that the info lacks does not count":  {noTime, otherSecond, false},
	} {
		t.Run(name, func(t *testing.T) {
			e := entryOf("k", complete)
			rule.change(&e)
			expect(t, "differs", Differs(rule.info, &e), rule.want)
		})
	}
}
