package prefetch

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"rookery/internal/object"
)

// world is one bucket at an S3 that responds at once, with a cache and a planner.
type world struct {
	*planner
	t               *testing.T
	objects         []object.ListEntry
	sizes           map[path]int64
	cached, expired map[path]bool
	cachedRanges    map[string]int64 // how many of the first ranges of a table's file are cached
	refusal         func(list) error // nil if S3 allows all lists
	waits           int              // reads that needed S3
	lists           int              // of the planner
	gets, bytes     float64          // at S3, without the clients' lists
}

func newWorld(t *testing.T) *world {
	w := &world{t: t, sizes: map[path]int64{}, cached: map[path]bool{}, expired: map[path]bool{}}
	w.planner = newPlanner(2<<20, func(key object.Key, _ int64) bool { return !strings.Contains(key.Name, "hidden") })
	w.now = time.Hour
	return w
}

// put adds objects, and returns their names in the order of their numbers. Multiples of a step are no series.
func (w *world) put(format string, count, step int, e object.ListEntry) (names []string) {
	for i := range count {
		e.Name, e.Size = fmt.Sprintf(format, i*step), cmp.Or(e.Size, 1000)
		w.objects, names, w.sizes[pathOf("b", e.Name)] = append(w.objects, e), append(names, e.Name), e.Size
	}
	slices.SortFunc(w.objects, func(a, b object.ListEntry) int { return cmp.Compare(a.Name, b.Name) })
	return names
}

func (w *world) page(prefix, after string) (next string) {
	l := &object.Listing{Bucket: "b"}
	for _, e := range w.objects {
		if strings.HasPrefix(e.Name, prefix) && e.Name > after && len(l.Entries) < object.MaxListKeys {
			l.Entries = append(l.Entries, e)
		}
	}
	w.now += time.Millisecond
	w.names.add(l, w.now)
	if len(l.Entries) == object.MaxListKeys {
		return l.Entries[len(l.Entries)-1].Name
	}
	return ""
}

func (w *world) listAll() {
	for after := w.page("", ""); after != ""; {
		after = w.page("", after)
	}
}

// expireAll makes all objects cached and expired.
func (w *world) expireAll() {
	for at := range w.sizes {
		w.cached[at], w.expired[at] = true, true
	}
}

func (w *world) readAll(names []string) {
	for _, name := range names {
		w.readStart(name, math.MaxInt64)
	}
}

// readStart reads the first bytes of an object.
func (w *world) readStart(name string, bytes int64) {
	at := pathOf("b", name)
	r := report{span: span{Path: at, To: min(bytes, w.sizes[at]), Size: w.sizes[at]}}
	if w.expired[at] {
		r.Source, w.waits, w.gets = revalidated, w.waits+1, w.gets+1
	} else if !w.cached[at] {
		r.Source, w.waits, w.gets, w.bytes = fromS3, w.waits+1, w.gets+1, w.bytes+float64(r.To)
	}
	w.cached[at], w.expired[at] = true, false
	w.now, w.orders = w.now+5*time.Millisecond, orders{}
	w.read(&r)
	for _, s := range w.orders.guesses {
		if w.sizes[s.Path] == 0 {
			w.t.Errorf("%s is guessed, want only listed names", s.Path)
		}
		o := outcome{span: s}
		if w.expired[s.Path] {
			o.Requests, w.expired[s.Path] = 1, false
		} else if !w.cached[s.Path] {
			o.Requests, o.Bytes, w.cached[s.Path] = 1, s.Size, true
		}
		w.gets, w.bytes = w.gets+float64(o.Requests), w.bytes+float64(o.Bytes)
		w.ended(o)
	}
	for _, l := range w.orders.lists {
		w.gets, w.lists = w.gets+listPrice, w.lists+1
		if w.refusal != nil && w.refusal(l) != nil {
			w.listEnded(l, "", w.refusal(l))
		} else {
			w.listEnded(l, w.page(l.prefix.key().Name, l.after), nil)
		}
	}
}

func (w *world) want(what string, waits int, gets float64) {
	w.t.Helper()
	if w.waits > waits || w.gets > gets {
		w.t.Errorf("%s: %d waits at the price of %v GETs, want at most %d and %v", what, w.waits, w.gets, waits, gets)
	}
}

func TestReadersInOrder(t *testing.T) {
	for name, c := range map[string]struct {
		format       string
		count, step  int
		isListed     bool
		waits, lists int
	}{
		"a list":                      {format: "f/%07d", count: 200, step: 7, isListed: true, waits: 4},
		"twenty pages":                {format: "f/%07d", count: 20_000, step: 7, isListed: true, waits: 4},
		"more than the planner keeps": {format: "f/%0200d", count: 20_000, step: 7, isListed: true, waits: 300, lists: 20},
		"a folder for each object":    {format: "f/%07d/a", count: 200, step: 7, isListed: true, waits: 4},
		"listed, but read by number":  {format: "f/%d.ts", count: 200, step: 1, isListed: true, waits: 4},
		"segments":                    {format: "f/720p-%d.m4s", count: 200, step: 1, waits: 9, lists: 1},
		"many padded segments":        {format: "f/%05d.ts", count: 5000, step: 1, waits: 50, lists: 5},
		"the steps of an array":       {format: "f/c/%d/0/0", count: 100, step: 1, waits: 9, lists: 1},
		"a sorted manifest":           {format: "f/%07d", count: 200, step: 7, waits: 17, lists: 1},
	} {
		for _, state := range []string{"uncached", "expired"} {
			w := newWorld(t)
			names := w.put(c.format, c.count, c.step, object.ListEntry{})
			w.put("g/%d", 50, 1, object.ListEntry{}) // the next folder is not wanted
			if state == "expired" {
				w.expireAll()
			}
			if c.isListed {
				w.listAll()
			}
			w.readAll(names)
			w.want(name+", "+state, c.waits, float64(c.count)+listPrice*float64(c.lists))
			if w.names.bytes > w.names.maxBytes {
				t.Errorf("%s: the names have %d bytes, want at most %d", name, w.names.bytes, w.names.maxBytes)
			}
		}
	}
}

func TestSixteenReadersOfOneFolder(t *testing.T) {
	w := newWorld(t)
	names := w.put("f/%07d", 3200, 7, object.ListEntry{})
	w.listAll()
	for i := range names {
		w.readStart(names[i%16*200+i/16], math.MaxInt64)
	}
	w.want("in turn", 16*4, 3200)
}

func TestObjectsThatAreNotGuessed(t *testing.T) {
	for format, e := range map[string]object.ListEntry{
		"hidden/%d": {}, "ia/%d": {Class: "STANDARD_IA"}, "new/%d": {Class: "UNHEARD_OF"}, "large/%d": {Size: largestObject + 1},
		"tiered/%d": {Class: "INTELLIGENT_TIERING", Size: leastTiered},
	} {
		w := newWorld(t)
		names := w.put(format, 50, 1, e)
		w.listAll()
		w.readAll(names[:20])
		w.want(format, 20, 20)
	}
}

func TestOneRefusedListIsTheLast(t *testing.T) {
	for _, err := range []error{&object.OriginError{Status: 403}, errors.ErrUnsupported} {
		w := newWorld(t)
		w.refusal = func(list) error { return err }
		w.readAll(w.put("a/%d", 50, 1, object.ListEntry{}))
		w.readAll(w.put("b/%d", 50, 1, object.ListEntry{}))
		w.want(err.Error(), 100, 100+listPrice)
	}
}

func TestListsThatWereHeldBackDoNotDelayPrefetching(t *testing.T) {
	for format, step := range map[string]int{"f/%05d.ts": 1, "f/%07d/a": 7, "f/%07d": 7} {
		for _, isSecondPage := range []bool{false, true} {
			w := newWorld(t)
			names := w.put(format, 1900, step, object.ListEntry{})
			if isSecondPage {
				w.page("", "")
				w.readAll(names[:object.MaxListKeys])
				names = names[object.MaxListKeys:]
			}
			w.refusal = func(list) error { return object.ErrBusy }
			w.readAll(names[:200])
			busy := w.lists
			w.refusal, w.waits = nil, 0
			w.readAll(names[200:700])
			if busy == 0 || w.waits > 20 {
				t.Errorf("%s, second page %t: got %d waits after %d lists were held back, want at most 20 after at least one",
					format, isSecondPage, w.waits, busy)
			}
		}
	}
}

func TestShuffledReadsOfExpiredObjectsCauseNoList(t *testing.T) {
	for format, count := range map[string]int{"f/%d": 300, "large/%d": 20_000, "f/%d/only": 300} {
		w := newWorld(t)
		names := w.put(format, count, 7, object.ListEntry{})
		w.expireAll()
		rand.New(rand.NewPCG(1, 1)).Shuffle(count, func(i, k int) { names[i], names[k] = names[k], names[i] })
		w.readAll(names)
		if w.lists != 0 || w.gets != float64(count) {
			t.Errorf("%s: got %d lists at a price of %v GETs, want none and %d", format, w.lists, w.gets, count)
		}
	}
}

// With a lifetime shorter than the reader's pauses, each object expires again between its guess and its read.
func TestRevalidationsThatAreRepeatedUseUpTheCredit(t *testing.T) {
	const count = 5000
	w := newWorld(t)
	names := w.put("f/%07d", count, 7, object.ListEntry{})
	w.expireAll()
	w.listAll()
	for _, name := range names {
		w.expired[pathOf("b", name)] = true
		w.readStart(name, math.MaxInt64)
	}
	w.want("in order", count, maxCreditGets+1.1*count)
}

func TestWasteIsATenthWhateverClientsDo(t *testing.T) {
	for seed := range uint64(12) {
		w, random := newWorld(t), rand.New(rand.NewPCG(seed, 0))
		names := w.put("f/%05d", 30_000, 1, object.ListEntry{Size: smallObject << (seed % 3)})
		if seed%2 == 0 {
			w.listAll()
		}
		needed := map[string]int64{}
		for range 200 { // short runs, some of them again, and some of which read little
			from, bytes := 100*random.IntN(290), int64(object.BlockBytes<<(4*random.IntN(2)))
			for _, name := range names[from : from+random.IntN(8+4*int(seed))] {
				w.readStart(name, bytes)
				needed[name] = max(needed[name], min(bytes, w.sizes[pathOf("b", name)]))
			}
		}
		most := float64(maxCreditBytes)
		for _, bytes := range needed {
			most += 1.1 * float64(bytes)
		}
		w.want(fmt.Sprint("seed ", seed), len(needed), maxCreditGets+1.1*float64(len(needed)))
		if w.bytes > most {
			t.Errorf("seed %d: S3 has sent %.0f bytes, want at most %.0f", seed, w.bytes, most)
		}
	}
}

func TestOnlyConsecutiveRangesAreFollowed(t *testing.T) {
	const size, length = 500 << 20, 5 << 20
	for _, c := range []struct {
		stride int64
		isDear bool
		want   int64
	}{{length, false, size - 2*length}, {2 * length, false, 0}, {length, true, 0}} {
		w, guessed := newWorld(t), int64(0)
		for from := int64(0); from < size; from += c.stride {
			w.orders = orders{}
			w.read(&report{span: span{"b/k", from, from + length, size}, Source: fromShared, IsDear: c.isDear})
			for _, s := range w.orders.guesses {
				guessed += s.length()
				w.ended(outcome{span: s, Requests: 1, Bytes: s.length()})
			}
		}
		if guessed != c.want {
			t.Errorf("%+v: %d bytes are guessed", c, guessed)
		}
	}
}

func TestGuessesWaitForAReaderThatPauses(t *testing.T) {
	w := newWorld(t)
	names := w.put("f/%d", 9, 1, object.ListEntry{})
	w.listAll()
	w.objects = slices.Delete(w.objects, 5, 6) // a later list lacks f/5
	w.listAll()
	w.readAll(names[:leastRun])
	for _, want := range [][]path{{"b/f/4", "b/f/6", "b/f/7"}, nil} {
		w.now, w.orders = w.now+time.Minute, orders{}
		w.followAwaited()
		if !slices.Equal(w.orders.follow, want) {
			t.Errorf("%q are followed, want %q", w.orders.follow, want)
		}
	}
}
