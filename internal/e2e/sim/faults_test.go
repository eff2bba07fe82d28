package sim

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rookery/internal/lib/pause"
)

// strike is one occurrence of a fault.
type strike struct {
	*world
	host   *host // nil for a fault of S3
	random *rand.Rand
	lasts  time.Duration
	wait   func() // returns when the fault should end
}

type fault struct {
	name  string
	apply func(strike) error
}

var (
	s3Faults = []fault{
		{"S3 resets all connections", strike.resetS3},
		{"S3's connections fall silent", strike.silenceS3},
		{"S3 refuses all requests", strike.refuseRequests},
		{"S3 refuses connections", strike.refuseConnections},
	}
	hostFaults = []fault{
		{"a node crashes", strike.crash},
		{"a node drains and restarts", strike.restart},
		{"a node stops", strike.stop},
		{"a node is cut off", strike.cutOff},
		{"a node's messages are late", strike.lag},
		{"a node's connections are reset", strike.reset},
		{"a node's connections fall silent", strike.silence},
		{"a disk is full", strike.fillDisk},
		{"a node limps", strike.limp},
		{"a node has a wrong secret", strike.wrongSecret},
		{"a node has no route to S3", strike.loseRoute},
	}
)

// injectFaults begins faults until ctx ends, and then waits until all are over. A host has one fault at a time.
func (w *world) injectFaults(ctx context.Context, own *rand.Rand) {
	var striking sync.WaitGroup
	defer striking.Wait()
	ofHosts := hostFaults
	if !w.plan.hasLists {
		ofHosts = append(slices.Clip(ofHosts), fault{"a disk is slow", strike.slowDisk}, fault{"a disk hangs", strike.hangDisk})
	}
	for every := pick(own, 2*time.Second, 8*time.Second); pause.For(ctx, upTo(own, every)) == nil; {
		r := w.plan.random(own.Uint64())
		s := strike{world: w, random: r, lasts: upTo(r, pick(r, time.Second, 3*lease))}
		s.wait = func() { _ = pause.For(ctx, s.lasts) }
		f := pick(r, s3Faults...)
		if w.plan.weather == stormy && r.IntN(5) > 0 {
			s.host, f = pick(r, w.hosts...), pick(r, ofHosts...)
		} else if r.IntN(2) == 0 {
			continue
		}
		striking.Go(func() { s.run(f) })
	}
}

func (s strike) run(f fault) {
	where := s.s3Machine.Name
	if s.host != nil {
		if s.host.isStruck.Swap(true) {
			return
		}
		defer s.host.isStruck.Store(false)
		if where = s.host.Name; s.host.process.Load() == nil {
			f = fault{"a node joins", func(s strike) error { return s.host.start() }}
		}
	}
	s.log.count("fault: " + f.name)
	s.log.add("", "%s: %s", where, f.name)
	if err := f.apply(s); err != nil {
		s.fail(nil, "%s: %s: %v", where, f.name, err)
	}
	s.log.add("", "%s: the end of %q", where, f.name)
}

// noteOutage records that some node cannot read from S3 during the fault.
func (s strike) noteOutage() {
	until := time.Now().Add(s.lasts)
	for last := s.lastOutage.Load(); last == nil || last.Before(until); last = s.lastOutage.Load() {
		s.lastOutage.CompareAndSwap(last, &until)
	}
}

func (s strike) resetS3() error {
	s.network.Reset(s.s3Machine)
	return nil
}

func (s strike) silenceS3() error {
	s.noteOutage()
	s.network.Silence(s.s3Machine, s.lasts)
	s.wait()
	return nil
}

func (s strike) refuseRequests() error {
	s.noteOutage()
	s.isRefusing.Add(1)
	defer s.isRefusing.Add(-1)
	s.wait()
	return nil
}

func (s strike) refuseConnections() error {
	s.noteOutage()
	s.s3Machine.Halt()
	defer s.s3Machine.Boot()
	s.network.Reset(s.s3Machine)
	s.wait()
	return nil
}

// crash kills a node, which loses some of its unsynced data, and starts it again.
func (s strike) crash() error {
	s.host.Disk.Crash(s.random)
	err := s.host.end()
	s.wait()
	return errors.Join(err, s.host.start())
}

// restart lets a node leave the ring and hand over its objects, before it ends and starts again.
func (s strike) restart() error {
	p := s.host.process.Load()
	p.isDraining.Store(true)
	p.updateMembers()
	p.working.Go(func() { p.node.HandOver(p.life) })
	s.wait()
	_ = p.council.Release(p.life) // after a failure, purges wait until the lease has ended
	return errors.Join(s.host.end(), s.host.start())
}

func (s strike) stop() error {
	s.noteOutage()
	err := s.host.Gate.Stop()
	s.wait()
	return errors.Join(err, s.host.Gate.Resume())
}

// cutOff cuts the links between a node and some or all others. Its end heals all links.
func (s strike) cutOff() error {
	var others []string
	for _, h := range s.hosts {
		others = append(others, h.Name)
	}
	others = slices.DeleteFunc(others, func(name string) bool { return name == s.host.Name || s.random.IntN(4) == 0 })
	s.network.Split([]string{s.host.Name}, others)
	s.wait()
	s.network.Heal()
	return nil
}

func (s strike) lag() error {
	s.host.Lag.Store(int64(pick(s.random, 50*time.Millisecond, 2*time.Second)))
	s.wait()
	s.host.Lag.Store(0)
	return nil
}

func (s strike) limp() error {
	s.host.link.rate.Store(pick[int64](s.random, 50*kib, 500*kib))
	s.wait()
	s.host.link.rate.Store(0)
	return nil
}

func (s strike) wrongSecret() error {
	s.noteOutage()
	return s.during(&s.host.hasWrongSecret)
}

func (s strike) loseRoute() error {
	s.noteOutage()
	s.network.Split([]string{s.host.Name}, []string{s.s3Machine.Name})
	s.wait()
	s.network.Heal()
	return nil
}

func (s strike) reset() error {
	s.network.Reset(s.host.Machine)
	return nil
}

func (s strike) silence() error {
	s.noteOutage()
	s.network.Silence(s.host.Machine, s.lasts)
	s.wait()
	return nil
}

func (s strike) slowDisk() error {
	usual := s.host.Disk.Delay.Swap(int64(pick(s.random, 20*time.Millisecond, 500*time.Millisecond)))
	s.wait()
	s.host.Disk.Delay.Store(usual)
	return nil
}

func (s strike) hangDisk() error { return s.during(&s.host.Disk.IsHung) }

func (s strike) fillDisk() error { return s.during(&s.host.Disk.IsFull) }

// during sets a flag for as long as the fault lasts.
func (s strike) during(flag *atomic.Bool) error {
	flag.Store(true)
	s.wait()
	flag.Store(false)
	return nil
}
