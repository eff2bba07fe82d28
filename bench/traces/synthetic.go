package traces

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"time"

	"rookery/bench/s3sim"
)

// synthetic returns generated traces. They imitate the sizes, the order and the concurrency of the tools' requests. No
// tool has sent them.
func synthetic() []*Trace {
	return []*Trace{
		generate("boto3-checkpoint", boto3),
		generate("delta-read", delta),
		generate("duckdb-count", duckDB(func(file) []request { return nil })),
		generate("duckdb-scan", duckDB(func(f file) []request {
			return []request{f.get(4, 333_000), f.get(333_000, f.size-footerBytes)}
		})),
		generate("duckdb-selective", duckDB(func(f file) []request {
			return []request{f.get(f.size*28/100, f.size*30/100), f.get(f.size*49/100, f.size*49/100+62_000)}
		})),
		generate("lance-take", lance),
		generate("polars-selective", polars),
		generate("s5cmd-small-files", s5cmd),
		generate("zarr-random", zarr),
	}
}

// footerBytes is how much of a Parquet file's end a tool reads first.
const footerBytes = 16 << 10

// boto3 downloads one large object in parts of 8 MiB.
func boto3(g *generator) {
	model := file{"model.safetensors", 200_000_000}
	g.inOrder(model.head())
	var parts [][]request
	for from := int64(0); from < model.size; from += 8 << 20 {
		part := model.get(from, from+8<<20)
		part.ifMatch = true
		parts = append(parts, []request{part})
	}
	g.inParallel(10, parts)
}

// delta reads a Delta table's log twice, and then a column of each of its small files.
func delta(g *generator) {
	g.inOrder(notFound(http.MethodGet, "events/_delta_log/_last_checkpoint"), list("events/_delta_log/"))
	commits := g.files("events/_delta_log/%020d.json", 30, 690, 710)
	g.inParallel(10, each(commits, func(f file) []request { return []request{f.whole()} }))
	g.inParallel(30, each(commits, func(f file) []request { return []request{f.whole()} }))
	g.inParallel(6, each(g.files("events/part-%05d.parquet", 30, 39_000, 39_400), func(f file) []request {
		return []request{f.head(), f.tail(footerBytes), f.get(f.size-11_000, f.size-700)}
	}))
}

func (g *generator) parquetFiles() []file {
	return g.files("lineitem/part-%03d.parquet", 60, 4_686_000, 4_689_000)
}

// duckDB reads the footer of each Parquet file, and then its columns.
func duckDB(columns func(file) []request) func(*generator) {
	return func(g *generator) {
		files := g.parquetFiles()
		g.inOrder(list("lineitem/"), files[0].tail(footerBytes), list("lineitem/"))
		tasks := each(files, func(f file) []request { return append([]request{f.tail(footerBytes)}, columns(f)...) })
		tasks[0] = tasks[0][1:]
		g.inParallel(4, tasks)
	}
}

// polars samples the footers of some Parquet files, and then reads two columns of each file in one range.
func polars(g *generator) {
	files := g.parquetFiles()
	g.inOrder(list("lineitem/"))
	g.inParallel(10, each(files[:15], func(f file) []request { return []request{f.head(), f.tail(64 << 10)} }))
	g.inParallel(6, each(files, func(f file) []request {
		return []request{f.head(), f.tail(footerBytes), f.get(f.size*28/100, f.size*49/100+62_000)}
	}))
}

// lance reads the ends of four files, and then 25 times four random vectors.
func lance(g *generator) {
	const vectorBytes, vectors = 3072, 15_000
	g.inOrder(list("emb.lance/_versions/"), file{"emb.lance/_versions/1.manifest", 540}.whole())
	files := g.files("emb.lance/data/%d.lance", 4, 46_200_000, 46_201_000)
	g.inParallel(4, each(files, func(f file) []request { return []request{f.tail(64 << 10)} }))
	for range 25 {
		g.inParallel(4, each(files, func(file) []request {
			from := g.random.Int64N(vectors) * vectorBytes
			return []request{files[g.random.IntN(len(files))].get(from, from+vectorBytes)}
		}))
	}
}

// s5cmd copies small files. It requests the first 50 MiB of each.
func s5cmd(g *generator) {
	g.inOrder(list("small/"))
	files := g.files("small/%04d.jpg", 500, 10_000, 50_000)
	g.inParallel(8, each(files, func(f file) []request { return []request{f.get(0, 50<<20)} }))
}

// zarr looks for the metadata of two versions of its format. Then it reads random chunks, each after its shard's index.
func zarr(g *generator) {
	const chunkBytes, chunks, indexBytes = 64 << 10, 256, 4100
	metadata := file{"cube.zarr/zarr.json", 1000}
	g.inParallel(3, [][]request{
		{notFound(http.MethodHead, "cube.zarr/.zarray"), list("cube.zarr/.zarray/")},
		{notFound(http.MethodHead, "cube.zarr/.zattrs"), list("cube.zarr/.zattrs/")},
		{metadata.head(), metadata.whole()},
	})
	for range 40 {
		shard := file{fmt.Sprint("cube.zarr/c/", g.random.IntN(8)), chunks*chunkBytes + indexBytes}
		from := g.random.Int64N(chunks) * chunkBytes
		g.inOrder(shard.ranged(fmt.Sprint("bytes=-", indexBytes)), shard.get(from, from+chunkBytes))
	}
}

// generator gives requests the times that they would have in a recording.
type generator struct {
	Trace
	random *rand.Rand
	now    time.Duration // the end of all requests so far
}

func generate(name string, tool func(*generator)) *Trace {
	g := &generator{
		Trace:  Trace{name: name, link: s3sim.Link{FirstByte: 100 * time.Millisecond, PerSecond: 25e6}},
		random: rand.New(rand.NewPCG(1, 1)),
	}
	tool(g)
	slices.SortStableFunc(g.requests, func(a, b request) int { return cmp.Compare(a.start, b.start) })
	return &g.Trace
}

// inParallel gives each task to the first free worker, which sends its requests in order. The tool computes for 1 to
// 15 ms before each request.
func (g *generator) inParallel(workers int, tasks [][]request) {
	free := slices.Repeat([]time.Duration{g.now}, workers)
	for _, task := range tasks {
		worker := slices.Index(free, slices.Min(free))
		for _, r := range task {
			r.start = free[worker] + time.Duration(1+g.random.IntN(15))*time.Millisecond
			r.end = r.start + g.link.FirstByte
			if r.method == http.MethodGet && r.exists() {
				from, to, _, _ := r.span() // the generated ranges are valid
				r.end += g.link.Transfer(to - from)
			}
			free[worker] = r.end
			g.requests = append(g.requests, r)
		}
	}
	g.now = slices.Max(free)
}

func (g *generator) inOrder(requests ...request) { g.inParallel(1, [][]request{requests}) }

// files returns numbered files with random sizes.
func (g *generator) files(form string, count int, least, most int64) []file {
	all := make([]file, count)
	for i := range all {
		all[i] = file{fmt.Sprintf(form, i), least + g.random.Int64N(most-least)}
	}
	return all
}

// each returns a task for each file.
func each(files []file, task func(file) []request) (tasks [][]request) {
	for _, f := range files {
		tasks = append(tasks, task(f))
	}
	return tasks
}

// file is an object of a generated trace.
type file struct {
	key  string
	size int64
}

func (f file) head() request {
	return request{method: http.MethodHead, key: f.key, status: http.StatusOK, size: f.size}
}

func (f file) whole() request {
	return request{method: http.MethodGet, key: f.key, status: http.StatusOK, size: f.size}
}

func (f file) ranged(byteRange string) request {
	return request{
		method: http.MethodGet, key: f.key, byteRange: byteRange,
		status: http.StatusPartialContent, size: f.size,
	}
}

func (f file) get(from, to int64) request { return f.ranged(fmt.Sprintf("bytes=%d-%d", from, to-1)) }

func (f file) tail(bytes int64) request { return f.get(f.size-bytes, f.size) }

func notFound(method, key string) request {
	return request{method: method, key: key, status: http.StatusNotFound, size: missing}
}

func list(prefix string) request {
	return request{method: methodList, key: "list-type=2&prefix=" + url.QueryEscape(prefix), status: http.StatusOK}
}
