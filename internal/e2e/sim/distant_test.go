package sim

import (
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"rookery/internal/testkit"
)

// This file has fixed schedules in which nodes are far from the others.

// roundTrip is the time for a message to a distant node and back.
const roundTrip = 200 * time.Millisecond

// cachedFiles returns so many new files for each node, which has cached them. The owners take turns.
func (w *world) cachedFiles(owners []*process, count int, size int64) (files []*file) {
	for range count {
		for _, p := range owners {
			files = append(files, w.filesOf(p, 1, size)...)
			w.readAll(p, files[len(files)-1])
		}
	}
	return files
}

// crowd lets clients of a node read each file once, and returns how long each read took. A client pauses after a read.
func (w *world) crowd(p *process, clients int, method string, files []*file, pause time.Duration) []time.Duration {
	var all sync.WaitGroup
	took := make([]time.Duration, len(files))
	for client := range clients {
		all.Go(func() {
			time.Sleep(pause * time.Duration(client) / time.Duration(clients))
			for i := client; i < len(files); i += clients {
				began := time.Now()
				w.read(p, read{file: files[i], method: method, form: whole})
				took[i] = time.Since(began)
				time.Sleep(pause)
			}
		})
	}
	all.Wait()
	return took
}

func TestADistantNodeIsPassedOverAtAnyLoad(t *testing.T) {
	testkit.Slow(t)
	for _, method := range cases(http.MethodGet, http.MethodHead) {
		for _, clients := range cases(15, 1, 63) {
			reads := map[int]int{1: 60, 15: 480, 63: 1800}[clients]
			t.Run(fmt.Sprint(method, " by ", clients), func(t *testing.T) {
				inTrio(t, func(w *world, nodes []*process) {
					reader, far := nodes[0], nodes[2]
					files := w.cachedFiles(nodes[1:], reads/2, 1000)
					w.readAll(reader, w.cachedFiles(nodes[1:], 1, 1000)...)
					far.Distance.Store(int64(roundTrip / 2))
					took := w.crowd(reader, clients, method, files, roundTrip)
					if got := reader.sick.Slow(); !slices.Equal(got, []string{far.Name}) {
						t.Errorf("got the slow nodes %v, want %s", got, far.Name)
					}
					if got := slices.Max(took[reads*9/10:]); got >= roundTrip {
						t.Errorf("one of the last reads took %v, want less than %v", got, roundTrip)
					}
				})
			})
		}
	}
}

func TestBusyOrEquallyDistantNodesAreNotPassedOver(t *testing.T) {
	for name, c := range map[string]struct {
		method string
		change func(nodes []*process)
	}{
		"all are near":          {http.MethodHead, func([]*process) {}},
		"all are distant":       {http.MethodGet, func(n []*process) { n[0].Distance.Store(int64(roundTrip / 2)) }},
		"all are distant, HEAD": {http.MethodHead, func(n []*process) { n[0].Distance.Store(int64(roundTrip / 2)) }},
		"one is as near as S3":  {http.MethodGet, func(n []*process) { n[2].Distance.Store(int64(roundTrip / 4)) }},
		"one has a long queue":  {http.MethodGet, func(n []*process) { n[2].link.rate.Store(60 * kib) }},
	} {
		t.Run(name, func(t *testing.T) {
			inTrio(t, func(w *world, nodes []*process) {
				files := w.cachedFiles(nodes[1:], 400, 1000)
				w.readAll(nodes[0], files[:2]...)
				c.change(nodes)
				w.crowd(nodes[0], 33, c.method, files, roundTrip/2)
				if got := requestsFor(files); got != len(files) || len(nodes[0].sick.Slow()) > 0 {
					t.Errorf("got %d requests at S3 and the slow nodes %v, want %d and none", got, nodes[0].sick.Slow(), len(files))
				}
			})
		})
	}
}
