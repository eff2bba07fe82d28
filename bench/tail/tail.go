// Package tail measures how much of S3's slowest responses reaches the clients, and what hedging them costs. One
// request in fifty is a straggler by chance: either its header or the second half of its body comes 2 s late.
//
// Eight clients read new objects of 256 KiB, straight and through three nodes with and without s3.hedge. "Engines" send
// a read again after 200 ms, through the next node, as databases do.
package tail

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"rookery/bench/harness"
	"rookery/bench/rounds"
	"rookery/internal/testkit/nodes"
)

const (
	clients, objectBytes = 8, 256 << 10
	stragglers, lateBy   = 0.02, 2 * time.Second
	again                = 200 * time.Millisecond
	unmeasured           = 120 // reads from which the nodes learn the usual times
)

var content = bytes.Repeat([]byte("01234567"), objectBytes/8)

type options struct {
	binary string
	reads  int
}

// Command returns the benchmark as a subcommand.
func Command() harness.Command {
	const summary = "Read from an S3 with stragglers, straight and with hedging"
	return harness.New("tail", summary, func(set *flag.FlagSet, o *options) {
		harness.BinaryFlag(set, &o.binary)
		set.IntVar(&o.reads, "reads", 1200, "reads in each row")
	}, run)
}

// store is an S3 that takes 20 to 40 ms, apart from its stragglers. Safe for concurrent use.
type store struct {
	pausesBodies atomic.Bool
	gets         atomic.Int64
	mu           sync.Mutex
	random       *rand.Rand
}

func (s *store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.gets.Add(1)
	s.mu.Lock()
	wait, isLate := time.Duration(20+s.random.IntN(21))*time.Millisecond, s.random.Float64() < stragglers
	s.mu.Unlock()
	body := &pausingReader{ReadSeeker: bytes.NewReader(content), pause: func() {}}
	if isLate && s.pausesBodies.Load() {
		body.pause = sync.OnceFunc(func() { _ = nodes.Pause(r.Context(), lateBy) }) // the sender may leave
	} else if isLate {
		wait = lateBy
	}
	if nodes.Pause(r.Context(), wait) == nil {
		w.Header().Set("ETag", `"1"`)
		w.Header().Set("Content-Type", "application/octet-stream")
		http.ServeContent(w, r, "", time.Unix(1e9, 0), body)
	}
}

// pausingReader calls pause before each read in the second half of an object.
type pausingReader struct {
	io.ReadSeeker
	pause func()
}

func (p *pausingReader) Read(to []byte) (int, error) {
	if at, _ := p.Seek(0, io.SeekCurrent); at >= objectBytes/2 { // a bytes.Reader does not fail
		p.pause()
	}
	return p.ReadSeeker.Read(to)
}

// row is one measurement.
type row struct {
	way, bucket string
	from        []string // the addresses
	repeats     bool     // the clients are engines
}

func run(ctx context.Context, o options) (err error) {
	s := &store{random: rand.New(rand.NewPCG(1, 2))}
	server, err := nodes.Serve("127.0.0.1:0", s)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close()) }()
	const bucket = `
  - name: %[1]s
    s3: {bucket: %[1]s, region: us-east-1, endpoint: %[2]q, anonymous: true, path_style: true, hedge: {enabled: %[3]t}}
    auth: {enabled: false}`
	buckets := fmt.Sprintf(bucket, "plain", server.URL, false) + fmt.Sprintf(bucket, "hedged", server.URL, true)
	settings := nodes.Options{Program: o.binary, Nodes: 3, Buckets: buckets + "\n", MemoryMiB: 256, DiskMiB: 2048}
	return nodes.Use(ctx, settings, func(all []*nodes.Process) error {
		straight, through := []string{server.Address}, []string{all[0].Client, all[1].Client, all[2].Client}
		return s.compare(ctx, o, []row{
			{way: "straight", bucket: "plain", from: straight},
			{way: "nodes with s3.hedge", bucket: "hedged", from: through},
			{way: "engines, straight", bucket: "plain", from: straight, repeats: true},
			{way: "engines, default nodes", bucket: "plain", from: through, repeats: true},
		})
	})
}

// compare prints the rows for each kind of straggler. Each row through nodes follows the straight one of its clients.
func (s *store) compare(ctx context.Context, o options, rows []row) (err error) {
	fmt.Printf("%-8s %-24s %16s %14s\n", "late", "way", "99th percentile", "GETs per read")
	for _, late := range []string{"headers", "bodies"} {
		s.pausesBodies.Store(late == "bodies")
		var straight time.Duration
		for i, r := range rows {
			prefix := fmt.Sprint(late, i)
			if _, err := r.measure(ctx, prefix+"-first", unmeasured); err != nil {
				return err
			}
			s.gets.Store(0)
			p99, failed := r.measure(ctx, prefix, o.reads)
			if failed != nil {
				return failed
			}
			gets := float64(s.gets.Load()) / float64(o.reads)
			fmt.Printf("%-8s %-24s %13d ms %14.3f\n", late, r.way, p99.Milliseconds(), gets)
			if i%2 == 0 {
				straight = p99
			} else if p99 > straight*3/2 {
				err = harness.ErrMissed
			}
		}
	}
	return err
}

// measure reads new objects, and returns the 99th percentile of their times.
func (r *row) measure(ctx context.Context, prefix string, reads int) (time.Duration, error) {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2 * clients}}
	defer client.CloseIdleConnections()
	times := make([]time.Duration, reads)
	err := rounds.Clients(clients, reads, func(n int) error {
		began := time.Now()
		defer func() { times[n] = time.Since(began) }()
		return r.read(ctx, client, "/"+r.bucket+"/"+prefix+"/"+strconv.Itoa(n), n)
	})
	slices.Sort(times)
	return times[reads*99/100], err
}

func (r *row) read(ctx context.Context, client *http.Client, path string, n int) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 2)
	send := func(n int) { ended <- get(ctx, client, "http://"+r.from[n%len(r.from)]+path) }
	go send(n)
	if r.repeats {
		defer time.AfterFunc(again, func() { send(n + 1) }).Stop()
	}
	return <-ended
}

func get(ctx context.Context, client *http.Client, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && !bytes.Equal(body, content) {
		return fmt.Errorf("%s: %s with wrong bytes", url, response.Status)
	}
	return err
}
