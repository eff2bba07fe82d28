package prefetch

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"rookery/internal/object"
)

// putHashed adds objects that form no series, with so many in each subfolder of f/, and returns their sorted names.
func (w *world) putHashed(count, perFolder int) (names []string) {
	for i := range count {
		name := fmt.Sprintf("f/%.6x/%.6x", sha256.Sum256(fmt.Append(nil, i/perFolder)), sha256.Sum256(fmt.Append(nil, i)))
		names, w.sizes[pathOf("b", name)] = append(names, name), 1000
	}
	slices.Sort(names)
	for _, name := range names {
		w.objects = append(w.objects, object.ListEntry{Name: name, Size: 1000})
	}
	return names
}

// interleave returns the reads of workers, of which a random one is the next to finish.
func interleave(seed uint64, workers ...[]string) (reads []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	for len(workers) > 0 {
		i := random.IntN(len(workers))
		reads, workers[i] = append(reads, workers[i][0]), workers[i][1:]
		workers = slices.DeleteFunc(workers, func(rest []string) bool { return len(rest) == 0 })
	}
	return reads
}

// inBatches returns the reads of four workers that take 8 names each, and then wait for each other.
func inBatches(seed uint64, names []string) (reads []string) {
	for round := range slices.Chunk(names, 4*8) {
		reads = append(reads, interleave(seed+uint64(len(reads)), slices.Collect(slices.Chunk(round, 8))...)...)
	}
	return reads
}

func every(step int, names []string) (some []string) {
	for chunk := range slices.Chunk(names, step) {
		some = append(some, chunk[0])
	}
	return some
}

func backwards(names []string) []string {
	names = slices.Clone(names)
	slices.Reverse(names)
	return names
}

func TestLoaders(t *testing.T) {
	type reader func(seed uint64, names []string) []string
	inOrder := func(_ uint64, names []string) []string { return names }
	descending := func(_ uint64, names []string) []string { return backwards(names) }
	descendingInBatches := func(seed uint64, names []string) []string { return inBatches(seed, backwards(names)) }
	rankInBatches := func(seed uint64, names []string) []string { return inBatches(seed, every(4, names)) }
	ranks := func(here, all int) reader {
		return func(seed uint64, names []string) []string {
			var workers [][]string
			for rank := range here {
				workers = append(workers, every(all, names[rank:]))
			}
			return interleave(seed, workers...)
		}
	}
	shards := func(count int) reader {
		return func(seed uint64, names []string) []string {
			return interleave(seed, slices.Collect(slices.Chunk(names, len(names)/count))...)
		}
	}
	for name, c := range map[string]struct {
		count, perFolder int
		reads            reader
	}{
		"four workers":                  {count: 400, reads: inBatches},
		"four workers, many pages":      {count: 2100, reads: inBatches},
		"four shards":                   {count: 800, reads: shards(4)},
		"four shards, many pages":       {count: 2400, reads: shards(4)},
		"eight shards":                  {count: 1600, reads: shards(8)},
		"every second name":             {count: 400, reads: ranks(1, 2)},
		"every seventh name":            {count: 2800, reads: ranks(1, 7)},
		"all four ranks":                {count: 800, reads: ranks(4, 4)},
		"two ranks of four":             {count: 800, reads: ranks(2, 4)},
		"four ranks of eight":           {count: 1600, reads: ranks(4, 8)},
		"a rank with four workers":      {count: 1600, reads: rankInBatches},
		"backwards":                     {count: 200, reads: descending},
		"backwards with four workers":   {count: 400, reads: descendingInBatches},
		"folders of one":                {count: 400, perFolder: 1, reads: inOrder},
		"folders of five":               {count: 400, perFolder: 5, reads: inOrder},
		"folders of twenty":             {count: 400, perFolder: 20, reads: inOrder},
		"small folders, four workers":   {count: 400, perFolder: 10, reads: inBatches},
		"small folders, a rank of four": {count: 1600, perFolder: 5, reads: ranks(1, 4)},
	} {
		for seed := range uint64(4) {
			w, isListed := newWorld(t), seed%2 == 0
			reads := c.reads(seed, w.putHashed(c.count, cmp.Or(c.perFolder, c.count)))
			if isListed {
				w.listAll()
			}
			w.readAll(reads)
			w.want(fmt.Sprintf("%s, seed %d", name, seed), len(reads)/4, 1.1*float64(len(reads))+2*listPrice)
		}
	}
}

func TestWorkersAtTheStartOfAListThatWasNotKept(t *testing.T) {
	w := newWorld(t)
	names := w.putHashed(30_000, 1300)
	w.listAll()
	if w.names.get(pathOf("b", names[0])) != nil {
		t.Fatal("the first name is kept, want a longer list")
	}
	w.readAll(inBatches(1, names[:400]))
	w.want("four workers", 100, 400+maxCreditGets) // the guesses beyond the last read are wasted
}

// The reads of a pool of workers end in nearly their order, in which every small stride repeats.
func TestWorkersThatStopEarlyLeaveFewGuesses(t *testing.T) {
	for seed := range uint64(4) {
		w, random := newWorld(t), rand.New(rand.NewPCG(seed, 0))
		reads := w.putHashed(3000, 3000)[:2000]
		w.listAll()
		for i := range len(reads) - 3 {
			other := i + random.IntN(4)
			reads[i], reads[other] = reads[other], reads[i]
		}
		w.readAll(reads)
		w.want(fmt.Sprint("seed ", seed), len(reads)/20, float64(len(reads)+2*maxRun))
	}
}

func TestStridesOfNumbers(t *testing.T) {
	for _, format := range []string{"f/%d.jpg", "f/%020d.json"} {
		for _, pick := range []func([]string) []string{backwards, func(n []string) []string { return every(4, n) }} {
			w := newWorld(t)
			reads := pick(w.put(format, 400, 1, object.ListEntry{}))
			w.listAll()
			w.readAll(reads)
			w.want(format+" from "+reads[0], strideRun, 1.05*float64(len(reads)))
		}
	}
}

func TestShuffledReadersPayNextToNothing(t *testing.T) {
	for _, c := range []struct{ count, perFolder, reads int }{
		{1000, 1000, 300}, {20_000, 20_000, 5000}, {5000, 5, 2000}, {5000, 100, 2000},
	} {
		for seed := range uint64(2) {
			w := newWorld(t)
			names := w.putHashed(c.count, c.perFolder)
			if seed%2 == 0 {
				w.listAll()
			}
			rand.New(rand.NewPCG(seed, 1)).Shuffle(c.count, func(i, k int) { names[i], names[k] = names[k], names[i] })
			w.readAll(names[:c.reads])
			w.want(fmt.Sprintf("%+v, seed %d", c, seed), c.reads, 1.02*float64(c.reads))
			if w.lists != 0 {
				t.Errorf("%+v, seed %d: got %d lists, want none", c, seed, w.lists)
			}
		}
	}
}

func TestLargeNeighboursOfSmallFilesAreNotGuessed(t *testing.T) {
	for seed := range uint64(4) {
		w, random := newWorld(t), rand.New(rand.NewPCG(seed, 0))
		names := w.put("f/%03d/a.json", 200, 1, object.ListEntry{})
		for _, name := range names {
			if random.IntN(2) == 0 {
				w.put(name+"-%d.mp4", 1, 1, object.ListEntry{Size: 8 << 20})
			}
		}
		if seed%2 == 0 {
			w.listAll()
		}
		w.readAll(names)
		w.want(fmt.Sprint("seed ", seed), len(names)/4, 200+2*listPrice)
		if want := 200 * 1000.0; w.bytes > want {
			t.Errorf("seed %d: S3 sends %v bytes, want only the %v that are read", seed, w.bytes, want)
		}
	}
}

func TestAPolicyMayAllowOnlyTheListsOfLowerFolders(t *testing.T) {
	w := newWorld(t)
	w.refusal = func(l list) error {
		if l.prefix == "b/f/" {
			return &object.OriginError{Status: 403}
		}
		return nil
	}
	w.readAll(w.putHashed(100, 2))
	w.readAll(w.put("g/%07d", 200, 7, object.ListEntry{}))
	w.want("small folders, then a large one", 100+17, 300+2*listPrice)
}

func TestSmallObjectsOfIntelligentTieringAreGuessed(t *testing.T) {
	w := newWorld(t)
	names := w.put("f/%d", 50, 1, object.ListEntry{Class: "INTELLIGENT_TIERING", Size: leastTiered - 1})
	w.listAll()
	w.readAll(names)
	w.want("in order", leastRun, 50)
}

// An engine reads the footer, and then the same columns of each row group in ranges of up to 8 MiB.
func TestAScanOfColumnsWastesAtMostATenth(t *testing.T) {
	const groups = 4
	for _, columns := range []int64{9 << 20, 16 << 20, 27 << 20, 50 << 20, 90 << 20, 300 << 20} {
		w, size := newWorld(t), groups*2*columns
		var wasted, used int64
		w.read(&report{span: span{"b/k", size - 48<<10, size, size}, Source: fromS3})
		for start := int64(4); start < size; start += 2 * columns {
			end := start + columns
			for from := start; from < end; from += leastPart {
				w.orders = orders{}
				w.read(&report{span: span{"b/k", from, min(from+leastPart, end), size}, Source: fromShared})
				for _, s := range w.orders.guesses {
					unread := max(0, s.To-max(s.From, end))
					wasted, used = wasted+unread, used+s.length()-unread
					w.ended(outcome{span: s, Requests: 1, Bytes: s.length()})
				}
			}
		}
		if wasted > groups*columns/10 {
			t.Errorf("columns of %d bytes: %d bytes are wasted, want at most %d", columns, wasted, groups*columns/10)
		}
		if columns == 300<<20 && used < groups*columns/2 {
			t.Errorf("%d bytes of long columns are fetched ahead, want at least half", used)
		}
	}
}

// readTable reads the footer of a file with so many ranges of 8 MiB, and then the ranges with the given numbers. It
// returns the guessed bytes.
func (w *world) readTable(client, name string, length int64, ranges ...int64) (guessed int64) {
	at, size := pathOf("b", name), 4+length*leastPart+20_000
	w.read(&report{span: span{at, size - 64<<10, size, size}, Source: fromS3, Client: client})
	for _, n := range ranges {
		w.now, w.orders = w.now+50*time.Millisecond, orders{}
		r := report{span: span{at, 4 + n*leastPart, 4 + (n+1)*leastPart, size}, Source: fromShared, Client: client}
		if n < w.cachedRanges[name] {
			r.Source = fromCache
		}
		w.read(&r)
		for _, s := range w.orders.guesses {
			guessed += s.length()
			w.ended(outcome{span: s, Requests: 1, Bytes: s.length()})
		}
	}
	return guessed
}

func TestOnlyTheNextFileOfAReaderOfWholeFilesIsFetchedAheadDespiteItsFooter(t *testing.T) {
	var all, half []int64
	for n := range int64(20) {
		if all = append(all, n); n%4 < 2 {
			half = append(half, n)
		}
	}
	type file struct {
		client, name string
		ranges       []int64
	}
	whole, start := file{"a", "t/0", all}, file{"a", "t/9", all[:3]}
	for name, c := range map[string]struct {
		before      []file
		pause       time.Duration
		last        file
		least, most int64 // ranges that are guessed in the last file
	}{
		"a whole file after a whole one":   {before: []file{whole}, last: file{"a", "t/9", all}, least: 16, most: 18},
		"first rows after a whole file":    {before: []file{whole}, last: start, least: 1, most: 4},
		"columns after a whole file":       {before: []file{whole}, last: file{"a", "t/9", half}, most: 2},
		"later columns after a whole file": {before: []file{whole}, last: file{"a", "t/9", all[1:5]}},
		"first rows for the second time":   {before: []file{whole, {"a", "t/1", all[:3]}}, last: start},
		"after first rows":                 {before: []file{{"a", "t/0", all[:10]}}, last: start},
		"after half of the columns":        {before: []file{{"a", "t/0", half}}, last: start},
		"after another client":             {before: []file{{"b", "t/0", all}}, last: start},
		"after another folder":             {before: []file{{"a", "u/0", all}}, last: start},
		"after a pause":                    {before: []file{whole}, pause: recent + time.Second, last: start},
	} {
		w := newWorld(t)
		for _, f := range c.before {
			w.readTable(f.client, f.name, 20, f.ranges...)
		}
		w.now += c.pause
		if got := w.readTable(c.last.client, c.last.name, 20, c.last.ranges...); got < c.least*leastPart || got > c.most*leastPart {
			t.Errorf("%s: %.1f ranges are guessed, want %d to %d", name, float64(got)/leastPart, c.least, c.most)
		}
	}
}

func TestAReaderOfWholeFilesThatStopsEarlyWastesAtMostAQuarter(t *testing.T) {
	var all []int64
	for n := range int64(40) {
		all = append(all, n)
	}
	for _, c := range []struct{ whole, cached int64 }{{3, 0}, {5, 0}, {10, 0}, {20, 0}, {10, 10}, {20, 20}, {20, 17}} {
		for first := int64(1); first <= 12; first++ {
			w := newWorld(t)
			w.cachedRanges = map[string]int64{"t/0": c.cached}
			w.readTable("a", "t/0", c.whole, all[:c.whole]...)
			w.readTable("a", "t/1", 40, all[:first]...)
			s := w.trailOf(pathOf("b", "t/1")).stream
			if wasted, most := s.ahead-s.to, (c.whole-c.cached+first)*leastPart/4; wasted > most {
				t.Errorf("%d ranges after a file with %+v: %d bytes are wasted, want at most %d", first, c, wasted, most)
			}
		}
	}
}
