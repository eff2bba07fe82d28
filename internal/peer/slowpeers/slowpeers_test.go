package slowpeers

import (
	"slices"
	"testing"
	"time"
)

const step = 250 * time.Millisecond

// sender describes the transfers from one node.
type sender struct {
	rate        float64 // MB/s of each transfer
	concurrent  int
	roundTrip   time.Duration
	isBlameless bool // it waits for S3 or for the client
}

type scene struct {
	Detector
	now time.Time
}

// run records the transfers of the nodes that are not passed over, and returns for how long each one was.
func (s *scene) run(lasts time.Duration, senders ...sender) []time.Duration {
	passedOver := make([]time.Duration, len(senders))
	for range lasts / step {
		s.now = s.now.Add(step)
		for i, from := range senders {
			p := s.Peer(string(rune('a' + i)))
			p.Connected("address", from.roundTrip)
			if p.IsPassedOver(s.now) {
				passedOver[i] += step
				continue
			}
			sample := Sample{Kind: Stream, Units: int64(from.rate * 1e6 * step.Seconds()), Elapsed: step}
			if !from.isBlameless {
				sample.Waited, sample.Share = step, step/time.Duration(max(from.concurrent, 1))
			}
			for n := 0; n < max(from.concurrent, 1) && from.rate > 0; n++ {
				s.Record(p, sample, s.now)
			}
		}
	}
	return passedOver
}

func newScene() *scene { return &scene{now: time.Unix(1e9, 0)} }

var fast, slow = sender{rate: 200}, sender{rate: 0.5}

func TestWhichNodesAreSlow(t *testing.T) {
	const far = 30 * time.Millisecond
	for name, c := range map[string]struct {
		senders []sender
		want    []string
	}{
		"one of two peers":          {[]sender{slow, fast}, []string{"a"}},
		"with many transfers":       {[]sender{{rate: 0.01, concurrent: 50}, fast}, []string{"a"}},
		"two of five":               {[]sender{slow, slow, fast, fast, fast}, []string{"a", "b"}},
		"at most a third":           {[]sender{slow, slow, fast, fast}, []string{"a"}},
		"among far peers":           {[]sender{{rate: 0.5, roundTrip: far}, {rate: 50, roundTrip: far}}, []string{"a"}},
		"no other peer":             {[]sender{slow}, nil},
		"an idle peer":              {[]sender{slow, {}}, nil},
		"all are slow":              {[]sender{slow, {rate: 2}}, nil},
		"most are slow":             {[]sender{slow, slow, slow, fast}, nil},
		"as fast as S3":             {[]sender{{rate: 20}, {rate: 2000}}, nil},
		"read by twelve nodes":      {append([]sender{{rate: 9}}, slices.Repeat([]sender{{rate: 110}}, 11)...), nil},
		"a tree beside idle links":  {append([]sender{{rate: 5}}, slices.Repeat([]sender{{rate: 900}}, 11)...), nil},
		"one of twelve":             {append([]sender{slow}, slices.Repeat([]sender{fast}, 11)...), []string{"a"}},
		"an unlucky transfer":       {append([]sender{{rate: 0.2}}, slices.Repeat([]sender{{rate: 10}}, 11)...), nil},
		"a stall among full links":  {[]sender{{rate: 0.005}, {rate: 2}, {rate: 5}}, nil},
		"busy":                      {[]sender{{rate: 1, concurrent: 100}, fast}, nil},
		"far away":                  {[]sender{{rate: 0.5, roundTrip: far}, fast}, nil},
		"waiting for S3 or clients": {[]sender{{rate: 0.5, isBlameless: true}, fast}, nil},
	} {
		s := newScene()
		s.SetMembers(1+len(c.senders), nil)
		s.run(5*time.Second, c.senders...)
		if got := s.Slow(s.now); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestASlowNodeIsTriedAgainLessAndLessOften(t *testing.T) {
	s := newScene()
	for _, most := range []time.Duration{6 * time.Second, time.Second} {
		if used := 5*time.Minute - s.run(5*time.Minute, slow, fast)[0]; used == 0 || used > most {
			t.Errorf("the node was used for %v of five minutes, want some time up to %v", used, most)
		}
	}
	s.run(longestBackOff+3*time.Second, fast, fast)
	if got := s.Slow(s.now); got != nil {
		t.Errorf("after its recovery: got %v, want no slow node", got)
	}
}

func TestShortOrCommonSlownessPassesNobodyOver(t *testing.T) {
	s := newScene()
	for range 10 {
		s.run(2*time.Second, slow, fast)
		s.run(3*time.Second, fast, fast)
	}
	s.Record(s.Peer("a"), Sample{Kind: Stream, Units: 1, Waited: time.Minute, Share: time.Minute, Elapsed: time.Minute}, s.now)
	s.run(time.Minute, slow, slow)
	if until := s.Peer("a").until.Load(); until != nil {
		t.Errorf("the node was passed over until %v, want never", until)
	}
}

func TestLateResponsesMakeANodeSlow(t *testing.T) {
	for took, want := range map[time.Duration]bool{100 * time.Millisecond: false, 400 * time.Millisecond: true} {
		s := newScene()
		for range 50 {
			s.Record(s.Peer("b"), Sample{Units: 1, Elapsed: time.Millisecond}, s.now)
			s.Record(s.Peer("a"), Sample{Units: 1, Waited: took, Share: took, Elapsed: took}, s.now)
		}
		if got := s.Peer("a").IsPassedOver(s.now); got != want {
			t.Errorf("hits of %v: got passed over %v, want %v", took, got, want)
		}
	}
}

func TestLossOnAllLinksPassesNobodyOver(t *testing.T) {
	s := newScene()
	for i := range 60 {
		s.now = s.now.Add(time.Second)
		for name, took := range map[string]time.Duration{"unlucky": time.Second, "lucky": time.Millisecond} {
			if i%3 == 0 {
				took = time.Second
			}
			s.Record(s.Peer(name), Sample{Kind: Response, Units: 1, Waited: took, Share: took, Elapsed: took}, s.now)
		}
		if got := s.Slow(s.now); got != nil {
			t.Fatalf("after %d s, %q are slow, want none", i, got)
		}
	}
}

func TestOnlyALongRoundTripMakesConcurrentWaitsCount(t *testing.T) {
	const took, concurrent = 200 * time.Millisecond, 64
	for _, kind := range []Kind{Response, Head} {
		for roundTrip, want := range map[time.Duration]bool{time.Millisecond: false, took / 2: false, took: true} {
			s := newScene()
			s.SetMembers(20, nil)
			p := s.Peer("a")
			for range 5 * time.Second / took * concurrent {
				if s.now = s.now.Add(took / concurrent); p.BeginPing(s.now) {
					p.EndPing(roundTrip, s.now)
				}
				s.Record(s.Peer("b"), Sample{Kind: kind, Units: 1, Elapsed: 5 * time.Millisecond}, s.now)
				s.Record(p, Sample{Kind: kind, Units: 1, Waited: took, Share: took / concurrent, Elapsed: took}, s.now)
			}
			if got := len(s.Slow(s.now)) > 0; got != want {
				t.Errorf("kind %d with a round trip of %v: got slow %v, want %v", kind, roundTrip, got, want)
			}
		}
	}
}

// The fault may be on the reader's side of the link. It ends at the worst moment: just after a failed trial.
func TestAHealthyNodeBehindABadLinkIsSkippedFor160sAtMost(t *testing.T) {
	for lasts, want := range map[time.Duration]time.Duration{0: 10 * time.Second, time.Hour: 160 * time.Second} {
		s := newScene()
		s.run(lasts, slow, fast)
		p := s.Peer("a")
		for p.IsPassedOver(s.now) {
			s.run(step, slow, fast)
		}
		for !p.IsPassedOver(s.now) {
			s.run(step, slow, fast)
		}
		if got := step + s.run(2*time.Hour, fast, fast)[0]; got != want {
			t.Errorf("after a fault of %v: got skipped for %v, want %v", lasts, got, want)
		}
	}
}
