package faults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rookery/internal/testkit"
	"rookery/internal/testkit/history"
	"rookery/internal/testkit/readers"
	"rookery/internal/testkit/soak"
)

// soakBuckets leave the breakers and timeouts at their defaults. "written" and "confirmed" show the objects of "purged".
var soakBuckets = `
  - name: still
    s3: {bucket: still, endpoint: %[1]q, anonymous: true}
    auth: {enabled: false}
    cache: {reserves: [{match: "*1*", size: 200MiB, idle: 1m}]}
  - name: purged
    s3: {bucket: purged, endpoint: %[1]q, anonymous: true}
    auth: {enabled: false}
    cache: {freshness: {default: 24h, negative: 1h}, lists: 1m, reserves: [{match: "*", size: 32MiB}]}
    anonymous_lists: true
    events: true
    compress: {enabled: true}
    images: {enabled: true, presets: {h: {flip: h}, v: {flip: v}}}
  - name: written
    writes: true
    s3: {bucket: purged, endpoint: %[1]q, anonymous: true}
    auth: ` + writerAuth + `
    cache: {on_write: true}
  - name: confirmed
    s3: {bucket: purged, endpoint: %[1]q, anonymous: true}
    auth: ` + readers.Auth(writerSigner) + `
    cache: {ttl: 0s}
`

// TestSoak keeps three nodes under a mixed load and injects faults. It reads these environment variables:
//   - ROOKERY_SOAK: the program to test
//   - ROOKERY_SOAK_DURATION: how long the load lasts; an hour by default
//   - ROOKERY_SOAK_REPORT: the directory for the report, the plots and the nodes' logs
//   - ROOKERY_SOAK_SEED: the seed for the order of requests
//   - ROOKERY_SOAK_DISKS: 2 gives each node two disks
func TestSoak(t *testing.T) {
	testkit.Env(t, "ROOKERY_SOAK", "soak")
	if why := whyNoNamespaces(t); why != "" {
		t.Fatalf("no network namespaces here: %s", why)
	}
	lasts, err := time.ParseDuration(cmp.Or(os.Getenv("ROOKERY_SOAK_DURATION"), "1h"))
	if err != nil || lasts < shortestPeriod {
		t.Fatalf("the duration must be at least %v: %v, %v", shortestPeriod, lasts, err)
	}
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	dir := cmp.Or(os.Getenv("ROOKERY_SOAK_REPORT"), filepath.Join(os.TempDir(), "rookery-soak"))
	program, err := filepath.Abs(os.Getenv("ROOKERY_SOAK"))
	if err = errors.Join(err, os.MkdirAll(dir, 0o755), clearLeftovers(ctx)); err != nil {
		t.Fatal(err)
	}
	c, err := newCluster(ctx, options{
		program: program, lease: "5s", buckets: soakBuckets, volumes: true, twoDisks: os.Getenv("ROOKERY_SOAK_DISKS") == "2",
	})
	defer func() {
		if err := errors.Join(c.copyLogs(dir), c.close(false)); err != nil {
			t.Error(err)
		}
		t.Logf("the report, the plots and the logs are in %s", dir)
	}()
	testkit.Must(t, err)
	s := newSoaking(c, seedOf(t, "ROOKERY_SOAK_SEED"), lasts)
	fmt.Printf("seed %d; the nodes' logs are in %s\n", s.seed, c.dir)
	if err := s.soak(ctx); err != nil {
		s.violate(&s.results.Problems, err.Error())
	}
	fmt.Printf("\n%s\n", s.results.Report())
	if err := s.results.Save(dir); err != nil {
		t.Error(err)
	}
	for _, v := range s.results.Judge() {
		if !v.Met {
			t.Error(v)
		}
	}
}

func (c *cluster) copyLogs(dir string) error {
	var errs []error
	for _, m := range c.machines {
		if text, err := os.ReadFile(m.logFile); !errors.Is(err, os.ErrNotExist) {
			errs = append(errs, err, os.WriteFile(filepath.Join(dir, m.name+".log"), text, 0o644))
		}
	}
	return errors.Join(errs...)
}

// soaking is the state of one run of TestSoak.
type soaking struct {
	*purging
	still                  stillObjects
	plain, texts, pictures []*purgeShelf // the parts of shelves
	began                  time.Time
	compressed, unchanged  atomic.Int64 // answers to requests for a compressed form

	resultsMu    sync.Mutex // guards all below
	results      soak.Run
	acknowledged []acknowledgement
	confirmed    history.Confirmed
	reported     map[string]bool // the violations of the history that are in results
	printed      int             // violations in this minute
	fromS3       int64           // bytes
}

func newSoaking(c *cluster, seed uint64, lasts time.Duration) *soaking {
	// An overwrite may cut off the body of an object with several chunks, so those that change have only one.
	s := &soaking{plain: newPurgeShelves(1000 << 10), reported: map[string]bool{}}
	s.texts, s.pictures = newRenderedShelves("texts/", renderText), newRenderedShelves("pictures/", renderPicture)
	s.purging = newPurging(c, seed, slices.Concat(s.plain, s.texts, s.pictures))
	s.still = newStillObjects(c.s3)
	s.results = soak.Run{Duration: lasts, Seed: seed, Survivor: nodeName(survivor), DiskLimit: diskBytes}
	for _, name := range loadNames {
		s.results.Loads = append(s.results.Loads, &soak.Load{Name: name})
	}
	for i := range s.clients {
		s.clients[i] = newMeteredClient()
		c.balancer.backends[i].client = s.clients[i]
	}
	return s
}

func (s *soaking) now() time.Duration { return time.Since(s.began) }

// random returns the generator of one goroutine.
func (s *soaking) random(stream int) *rand.Rand {
	return rand.New(rand.NewPCG(s.seed, uint64(stream)+1))
}

// soak fills the caches, applies load and faults, and completes the results.
func (s *soaking) soak(ctx context.Context) error {
	if err := s.still.warm(ctx, s.balancer); err != nil {
		return err
	}
	s.s3.Forget()
	s.began = time.Now()
	cpuBefore := ownCPU()
	following, stopFollowing := context.WithCancel(ctx)
	defer stopFollowing()
	var followers, load sync.WaitGroup
	all := s.startFollowers(following, &followers)
	working, stopWorking := context.WithTimeout(ctx, s.results.Duration)
	defer stopWorking()
	for i, next := range s.sources() {
		load.Go(func() { pace(ctx, working, s.random(i), next) })
	}
	for _, m := range s.machines[:members] {
		load.Go(func() { s.sample(working, m) })
	}
	load.Go(func() { s.showProgress(working) })
	err := s.injectFaults(ctx)
	if err != nil {
		stopWorking()
	}
	load.Wait()
	cores := (ownCPU() - cpuBefore).Seconds() / s.now().Seconds()
	// The wait for interrupted writes also lets the last events arrive.
	err = errors.Join(err, s.interrupted(ctx))
	stopFollowing()
	followers.Wait()
	if err == nil {
		err = s.readLast(ctx)
	}
	s.conclude(all, cores)
	return err
}

// readLast reads each changing object through each node, when the purges of interrupted writes bind too.
func (s *soaking) readLast(ctx context.Context) error {
	r := s.random(0)
	for _, shelf := range s.shelves {
		for _, m := range s.machines[:members] {
			s.readShelf(ctx, r, m, shelf)
		}
	}
	return s.settled(ctx, members)
}

// conclude makes the last checks, when nothing runs any more.
func (s *soaking) conclude(followers []*follower, cores float64) {
	s.checkHistory()
	s.countS3()
	events := 0
	for _, f := range followers {
		events += f.events
		for _, text := range f.missing(s.acknowledged) {
			s.violate(&s.results.Missing, text)
		}
	}
	for _, repeated := range s.writes.repeated() {
		s.violate(&s.results.Problems, "S3 got a write "+repeated)
	}
	if s.compressed.Load() <= s.unchanged.Load() {
		s.violate(&s.results.Problems, "most texts were not compressed")
	}
	s.results.Remarks = append(s.results.Remarks,
		fmt.Sprintf("S3 sent %.1f GB.", float64(s.fromS3)/1e9),
		fmt.Sprintf("%d streams got %d events; %d writes were acknowledged.", len(followers), events, len(s.acknowledged)),
		fmt.Sprintf("%d confirmed reads were checked, %d of them the first after a change.", s.confirmed.Checked, s.confirmed.Changed),
		fmt.Sprintf("%d texts were compressed, and %d sent as they are.", s.compressed.Load(), s.unchanged.Load()),
		fmt.Sprintf("The clients and S3 used %.2f cores.", cores))
}
