package gateway_test

import (
	"strings"
	"testing"
	"time"

	"rookery/internal/auth"
	"rookery/internal/auth/limit"
	"rookery/internal/object"
	"rookery/internal/serve"
	"rookery/internal/testkit/gatewaytest"
)

// Each limit refuses exactly the excess requests, before the node is called, with an answer at
// which SDKs back off. Probes are never limited.
func TestRateLimits(t *testing.T) {
	two := limit.Rate{Requests: 1, Burst: 2}
	for name, set := range map[string]func(*serve.Policy){
		"total_requests":          func(p *serve.Policy) { p.Rates.Total = two },
		"address_requests":        func(p *serve.Policy) { p.Rates.PerAddress = two },
		"subject_requests":        func(p *serve.Policy) { p.Rates.PerSubject = two },
		"bucket_total_requests":   func(p *serve.Policy) { p.Routes[0].Rates.Total = two },
		"bucket_address_requests": func(p *serve.Policy) { p.Routes[0].Rates.PerAddress = two },
		"bucket_subject_requests": func(p *serve.Policy) { p.Routes[0].Rates.PerSubject = two },
		"total_bytes":             func(p *serve.Policy) { p.Rates.Total.Bytes = 750 },
		"address_bytes":           func(p *serve.Policy) { p.Rates.PerAddress.Bytes = 750 },
		"subject_bytes":           func(p *serve.Policy) { p.Rates.PerSubject.Bytes = 750 },
		"bucket_total_bytes":      func(p *serve.Policy) { p.Routes[0].Rates.Total.Bytes = 750 },
		"bucket_address_bytes":    func(p *serve.Policy) { p.Routes[0].Rates.PerAddress.Bytes = 750 },
		"bucket_subject_bytes":    func(p *serve.Policy) { p.Routes[0].Rates.PerSubject.Bytes = 750 },
	} {
		t.Run(name, func(t *testing.T) {
			now := gatewaytest.Clock
			f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
				o.Policy.Routes[0].Guard = auth.NewGuard(true, []auth.Scheme{gatewaytest.NameScheme{}}, nil)
				o.Now = func() time.Time { return now }
				set(&o.Policy)
			})
			f.Node.Hold(gatewaytest.Key("o"), "v", 500)
			get := func() gatewaytest.Response { return f.Do("GET", "/public/o", "X-Name", "ann") }
			for range 2 {
				if got := get(); got.Status != 200 {
					t.Fatalf("%d: %s", got.Status, got.Body)
				}
			}
			got := get()
			if got.Status != 429 || got.Header.Get("Retry-After") != "1" || !strings.Contains(string(got.Body), "<Code>SlowDown</Code>") {
				t.Errorf("%d %v: %s", got.Status, got.Header, got.Body)
			}
			if head := f.Do("HEAD", "/public/o", "X-Name", "ann"); head.Status != 429 || len(head.Body) != 0 {
				t.Errorf("HEAD: %d %s", head.Status, head.Body)
			}
			if n := len(f.Node.ReadRequests()); n != 2 {
				t.Errorf("the node was asked %d times, want 2", n)
			}
			if n := f.LimitHits(name); n != 2 {
				t.Errorf("%d refusals counted, want 2", n)
			}
			for _, probe := range []string{"/health", "/ready"} {
				if got := f.Do("GET", probe); got.Status != 200 {
					t.Errorf("%s: %d", probe, got.Status)
				}
			}
			now = now.Add(time.Second)
			if got := get(); got.Status != 200 {
				t.Errorf("a second later: %d %s", got.Status, got.Body)
			}
		})
	}
}

// Requests of one subject do not count against another subject, or against anonymous clients.
func TestSubjectsAreLimitedSeparately(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[0].Guard = auth.NewGuard(true, []auth.Scheme{gatewaytest.NameScheme{}}, nil)
		o.Policy.Rates.PerSubject = limit.Rate{Requests: 1}
	})
	f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	for _, c := range []struct {
		name string
		want int
	}{{"ann", 200}, {"ann", 429}, {"bob", 200}, {"", 200}, {"", 200}, {"mallory", 403}, {"ann", 429}} {
		var header []string
		if c.name != "" {
			header = []string{"X-Name", c.name}
		}
		if got := f.Do("GET", "/public/o", header...); got.Status != c.want {
			t.Errorf("%q: %d, want %d", c.name, got.Status, c.want)
		}
	}
}

// A reload with the same rates gives clients no new allowance. With changed rates the limits start anew.
func TestLimitsSurviveAReload(t *testing.T) {
	var policy serve.Policy
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Rates.Total = limit.Rate{Requests: 1}
		policy = o.Policy
	})
	f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	for i, want := range []int{200, 429, 429, 200} {
		if i == 2 {
			if err := f.Core.SetPolicy(policy); err != nil {
				t.Fatal(err)
			}
		}
		if i == 3 {
			policy.Rates.Total.Requests = 2
			if err := f.Core.SetPolicy(policy); err != nil {
				t.Fatal(err)
			}
		}
		if got := f.Do("GET", "/public/o"); got.Status != want {
			t.Errorf("request %d: %d, want %d", i, got.Status, want)
		}
	}
}

// A bucket's own limit refuses requests like the node's, and does not affect other buckets.
func TestRequestsOfABucketAreLimited(t *testing.T) {
	f := gatewaytest.Start(t, func(o *gatewaytest.Options) {
		o.Policy.Routes[0].MaxRequests = 1
		o.Policy.Routes = append(o.Policy.Routes, serve.Route{Bucket: "other"})
	})
	f.Node.Hold(gatewaytest.Key("o"), "v", 10)
	f.Node.Hold(object.Key{Bucket: "other", Name: "o"}, "v", 10)
	asked, release := make(chan struct{}), make(chan struct{})
	f.Node.Before = func(n int, _ *object.ReadRequest) {
		if n == 1 {
			close(asked)
			<-release
		}
	}
	first := make(chan int)
	go func() { first <- f.Do("GET", "/public/o").Status }()
	<-asked
	if got := f.Do("GET", "/public/o"); got.Status != 503 || got.Header.Get("Retry-After") == "" {
		t.Errorf("a second: %d %v", got.Status, got.Header)
	}
	if got := f.Do("GET", "/other/o"); got.Status != 200 {
		t.Errorf("another bucket: %d", got.Status)
	}
	close(release)
	if got := <-first; got != 200 {
		t.Errorf("the first: %d", got)
	}
	if got := f.Do("GET", "/public/o"); got.Status != 200 {
		t.Errorf("afterwards: %d", got.Status)
	}
	if n := f.LimitHits("bucket_concurrent_requests"); n != 1 {
		t.Errorf("%d refusals counted, want 1", n)
	}
}
