package harm

import (
	"fmt"
	"net/http"
	"time"

	"github.com/zeebo/xxh3"

	"rookery/internal/lib/pattern"
)

// team is a number of clients that share one job.
type team struct {
	name    string
	clients int
	// work returns the operation of the team's nth call, which begins at a time of the run.
	work func(n int, at time.Duration) operation
	// pace is the least time between the starts of a client's calls, and between the MiBs that it reads. It bounds the
	// processor time of a world whose responses are fast.
	pace time.Duration
	// hedgesAfter is the time after which a client sends a late request a second time; 0 for never.
	hedgesAfter time.Duration
	// arrivals replace clients and pace. At each of these times a new client makes one call, however the others fare.
	arrivals []time.Duration

	attempts      int           // of each call; 0 for maxAttempts
	retriesAtOnce bool          // without a backoff
	givesUpAfter  time.Duration // without a response; 0 for readTimeout
	goesStraight  bool          // to the store, also while the other teams use nodes

	user string // its access key at the store, if it has one of its own
	// warms makes the nodes prewarm the team's objects, with as many requests at once as it has clients. Only the
	// straight run has the clients.
	warms bool
}

// kind is a kind of client.
type kind struct {
	name string
	// teams returns the teams, without a pace. They spread new objects over a number of folders.
	teams func(folders int) []team
	// pieces is about how many calls, or MiBs of a large object, the teams can finish in a second at a store without
	// limits. It sets the time that a store takes, and thereby the processor time of a world.
	pieces    int
	bandwidth int64 // of each response of the store; 0 for no limit
	isInWaves bool  // at every store, because nearly all calls are hits

	hasOptionalWork bool // the clients set off prefetching or parallel parts
}

// kinds are the kinds of clients. A feature that sends requests of its own needs a row whose clients set it off.
var kinds = []kind{
	{name: "one-reader", pieces: 20, hasOptionalWork: true, teams: readers(1, loader{lists: true}.work)},
	{name: "eight-workers", pieces: 40, hasOptionalWork: true, teams: readers(8, loader{lists: true}.work)},
	{name: "shuffled", pieces: 40, teams: readers(8, loader{lists: true, order: shuffled}.work)},
	{name: "manifest", pieces: 40, hasOptionalWork: true, teams: readers(4, loader{}.work)},
	{name: "small-folders", pieces: 20, hasOptionalWork: true, teams: readers(1, loader{subfolderObjects: 5}.work)},
	{name: "every-fourth", pieces: 20, hasOptionalWork: true, teams: readers(1, loader{lists: true, order: everyFourth}.work)},
	{name: "backwards", pieces: 20, hasOptionalWork: true, teams: readers(1, loader{lists: true, order: backwards}.work)},
	{name: "crowd", pieces: 800, teams: func(folders int) []team { return []team{crowd(400, folders)} }},
	{name: "herd", pieces: 800, isInWaves: true, teams: readers(400, newest)},
	{name: "parquet", pieces: 32, teams: readers(8, parquet)},
	{name: "downloads", pieces: 4, bandwidth: 2 * mib, hasOptionalWork: true, teams: readers(2, large)},
	{name: "uploaders", pieces: 400, teams: func(folders int) []team { return []team{uploaders(200, folders)} }},
	{name: "mixed", pieces: 320, teams: func(folders int) []team { return []team{crowd(120, folders), uploaders(40, folders)} }},
}

// These kinds are the first ones that a store meets.
var (
	someReaders = kind{name: "some-readers", pieces: 160, teams: func(int) []team { return []team{crowd(16, 1)} }}
	someWriters = kind{name: "some-writers", pieces: 160, teams: func(int) []team { return []team{uploaders(16, 1)} }}
	smallCrowd  = kind{name: "small-crowd", pieces: 96, teams: func(int) []team { return []team{crowd(48, 1)} }}
	warming     = kind{name: "warm", pieces: 228, hasOptionalWork: true, teams: func(int) []team { return []team{warmers()} }}
)

// rereading are the kinds whose objects are cached, so that only confirmations reach the store.
var rereading = []kind{{name: "working-set", pieces: 160, teams: readers(16, workingSet(40))}, hotObject}

var hotObject = kind{name: "hot-object", pieces: 160, teams: readers(16, workingSet(1))}

// firstTeam is the prefix of the names that the kinds of clients use.
const firstTeam = "a/"

const (
	smallBytes = kib
	// wave is the pace of a crowd whose calls are fast. All its clients then call at the same time.
	wave = 2 * time.Second

	secondClients, secondPace = 2, 400 * time.Millisecond
)

func readers(clients int, work func(int, time.Duration) operation) func(int) []team {
	return func(int) []team { return []team{{name: "readers", clients: clients, work: work}} }
}

// crowd reads objects that nobody has read before, in no order.
func crowd(clients, folders int) team {
	return team{name: "readers", clients: clients, work: func(n int, _ time.Duration) operation {
		return get(scattered(firstTeam+"new", folders, n))
	}}
}

func uploaders(clients, folders int) team {
	return team{name: "writers", clients: clients, work: func(n int, _ time.Duration) operation {
		return put(scattered(firstTeam+"up", folders, n))
	}}
}

// secondTeam reads steadily in a folder of its own.
func secondTeam() team {
	return team{name: "second team", clients: secondClients, pace: secondPace, work: func(n int, _ time.Duration) operation {
		return get(scattered("b/", 1, n))
	}}
}

func get(o pattern.Object) operation {
	return operation{method: http.MethodGet, object: o, length: o.Size}
}

func put(o pattern.Object) operation { return operation{method: http.MethodPut, object: o} }

// scattered returns the nth of some small objects whose names have no order.
func scattered(prefix string, folders, n int) pattern.Object {
	return objectOf(fmt.Sprintf("%s%d/%016x", prefix, n%folders, xxh3.HashString(fmt.Sprint(n))), smallBytes)
}

// newest reads one object, and another one in each wave.
func newest(_ int, at time.Duration) operation {
	return get(scattered(firstTeam+"news", 1, int(at/wave)))
}

// workingSet reads the same few objects again and again.
func workingSet(objects int) func(int, time.Duration) operation {
	return func(n int, _ time.Duration) operation { return get(scattered(firstTeam+"set", 1, n%objects)) }
}

// parquet reads the footer of each file of a table, and then one column of each of its four row groups.
func parquet(n int, _ time.Duration) operation {
	const groups, groupBytes, footerBytes = 4, 2 * mib, 16 * kib
	op := get(objectOf(fmt.Sprintf("%stable/part-%05d.parquet", firstTeam, n/(groups+1)), groups*groupBytes+footerBytes))
	op.from, op.length = groups*groupBytes, footerBytes
	if group := int64(n%(groups+1)) - 1; group >= 0 {
		op.from, op.length = group*groupBytes+300_000, 20_000+10_000*group
	}
	return op
}

// large reads objects that a node fetches in parallel parts.
func large(n int, _ time.Duration) operation {
	return get(objectOf(scattered(firstTeam+"large", 1, n).Key, 24*mib))
}
