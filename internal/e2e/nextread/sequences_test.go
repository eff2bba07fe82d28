package nextread

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"rookery/admin"
	"rookery/internal/lib/pattern"
	"rookery/internal/testkit"
	"rookery/internal/testkit/s3test"
	"rookery/internal/testkit/web"
)

var (
	clients = []admin.ClientKind{admin.WithChecksums, admin.WithoutChecksums}
	// sizes are those of an empty object, one block, several blocks in the hot set, and several chunks.
	sizes = []int64{0, 1000, 1000, 200 << 10, 200 << 10, 1<<20 + 100<<10}
	// controls are the values of Cache-Control at S3.
	controls = []string{
		"max-age=20", "max-age=20", "max-age=20, stale-while-revalidate=30", "max-age=20, must-revalidate", "", "no-cache", "no-store",
	}
)

// sequence is a series of random steps with one object.
type sequence struct {
	*world
	random *rand.Rand
	object pattern.Object
	meta   s3test.Meta
	steps  []string
}

func pick[T any](random *rand.Rand, all []T) T { return all[random.IntN(len(all))] }

func newSequence(w *world, seed uint64) *sequence {
	random := rand.New(rand.NewPCG(seed, 1))
	s := &sequence{world: w, random: random, meta: s3test.Meta{Header: http.Header{"Surrogate-Key": {"tag"}}}}
	bucket := pick(random, []string{"unchosen", "bounded", "chosen", "chosen"})
	s.object = pattern.Object{Bucket: bucket, Key: fmt.Sprintf("%d/k", seed), Size: pick(random, sizes)}
	s.meta.NoETag = seed%8 == 7
	if control := pick(random, controls); control != "" {
		s.meta.Header.Set("Cache-Control", control)
	}
	if random.IntN(6) > 0 {
		s.write()
	}
	return s
}

func (s *sequence) path() string { return s.object.Bucket + "/" + s.object.Key }

func (s *sequence) note(format string, values ...any) {
	s.steps = append(s.steps, fmt.Sprintf(format, values...))
}

// write stores a new version directly at S3.
func (s *sequence) write() {
	s.object.Version = strconv.Itoa(len(s.steps))
	s.s3.Put(s.object, s.meta)
	s.note("write")
}

// step changes the cache, the time or S3.
func (s *sequence) step() {
	node, client := s.random.IntN(len(nodeIPs)), pick(s.random, clients)
	switch kind := s.random.IntN(14); {
	case kind < 3:
		s.note("HEAD by %s", client)
		s.read(node, client, http.MethodHead, s.path())
	case kind < 6:
		bytes := pick(s.random, []string{"bytes=0-9", "bytes=-10", "bytes=0-", "bytes=70000-140000"})
		s.note("%s by %s", bytes, client)
		s.read(node, client, http.MethodGet, s.path(), web.Header("Range", bytes))
	case kind < 7:
		s.note("list by %s", client)
		s.read(node, client, http.MethodGet, s.object.Bucket+"?list-type=2&prefix="+s.object.Key).RequireStatus(http.StatusOK)
	case kind < 9:
		scope := pick(s.random, []string{`"key": "` + s.object.Key + `"`, `"prefix": "` + s.object.Key + `"`, `"tags": ["tag"]`})
		body := fmt.Sprintf(`{"bucket": %q, %s, "soft": %t}`, s.object.Bucket, scope, s.random.IntN(2) == 0)
		s.note("purge %s", body)
		s.purge(node, body)
	case kind < 12:
		wait := pick(s.random, []time.Duration{3 * time.Second, 21 * time.Second})
		s.note("wait %v", wait)
		time.Sleep(wait)
	case kind < 13:
		s.write()
	default:
		s.note("delete")
		s.s3.Delete(s.object.Bucket, s.object.Key)
	}
}

// check compares the explanation and the folder with a read, and returns its X-Cache and status.
func (s *sequence) check(client admin.ClientKind) string {
	node := s.random.IntN(len(nodeIPs))
	var folder admin.Folder
	if s.random.IntN(3) == 0 { // not always, because its list ends a replaced version
		s.note("folder")
		s.admin(node, http.MethodGet, "objects?cached=true&bucket="+s.object.Bucket+"&prefix="+s.object.Key).RequireJSON(&folder)
	}
	v := s.explain(node, s.object.Bucket, s.object.Key)
	for _, o := range folder.Objects {
		if o.Cached == nil || *o.Cached != v.Cached {
			s.t.Errorf("%s after %q: the folder has %+v, but the explanation %+v", s.path(), s.steps, o, v)
		}
	}
	if with, without := v.NextReads[0], v.NextReads[1]; with.XCache != without.XCache && with.Text == without.Text {
		s.t.Errorf("%s after %q: got %+v, want texts that tell the predictions apart", s.path(), s.steps, v.NextReads)
	}
	s.s3.Forget()
	response := s.read(node, client, http.MethodGet, s.path())
	next := v.NextReads[slices.IndexFunc(v.NextReads, func(r admin.NextRead) bool { return r.Client == client })]
	got, want := fmt.Sprint(response.Header.Get("X-Cache"), " ", response.Status), fmt.Sprint(next.XCache, " ", next.Status)
	if got != want {
		s.t.Errorf("%+v with %+v after %q: a read by %s got %s, want %s; %s", s.object, s.meta, s.steps, client, got, want, v.Text)
	}
	if requests := s.s3.Requests(); next.XCache == "HIT" && len(requests) > 0 {
		s.t.Errorf("%s after %q: S3 got %v for a predicted hit, want no requests", s.path(), s.steps, requests)
	}
	s.note("GET by %s", client)
	return got
}

func TestTheNextReadIsAsPredicted(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	inWorld(t, func(w *world) {
		seen := map[string]int{}
		for seed := range uint64(100) {
			s := newSequence(w, seed)
			for range 8 {
				for range s.random.IntN(4) {
					s.step()
				}
				client := pick(s.random, clients)
				seen[string(client)+" "+s.check(client)]++
			}
		}
		for _, client := range clients {
			for outcome := range strings.SplitSeq("HIT 200,MISS 200,STALE 200,REVALIDATED 200,BYPASS 200,HIT 404,MISS 404", ",") {
				if seen[string(client)+" "+outcome] == 0 {
					w.t.Errorf("no read by %s got %s; the sequences had %v", client, outcome, seen)
				}
			}
		}
	})
}
