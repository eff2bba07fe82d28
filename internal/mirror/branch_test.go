package mirror_test

import (
	"sync/atomic"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
	"rookery/internal/testkit/hubtest"
)

func (r result) freshFor() time.Duration { return object.Freshness{}.Lifetime(&r.Info).Fresh }

func (s *site) fallbacks() uint64 {
	return s.count("rookery_hub_fallbacks_total", `reason="former_commit"`)
}

func TestTheFirstCommitOfABranchCostsOneRequest(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		expect(t, "the lifetime", s.expectBranch(s.commit(model)).freshFor(), refresh)
		expect(t, "requests", len(s.hub.Requests()), 1)
	})
}

func TestANewCommitIsAnnouncedIfTheHubSendsWhatItNeeds(t *testing.T) {
	type rule struct {
		next        hubtest.Files
		fails       func(hubtest.Request) bool // may be nil
		isAnnounced bool
		freshFor    time.Duration
	}
	configured := hubtest.Files{"config.json": newConfig, "model.bin": weights}
	forRules(t, map[string]rule{
		"one that loads is fresh as usual":        {configured, forCDN, true, refresh},
		"one that lacks a file is checked sooner": {retrained, nil, true, 10 * time.Second},
		"not without the first byte of that file": {retrained, forCDN, false, 10 * time.Second},
		"not without its tree":                    {configured, about("/tree/"), false, 10 * time.Second},
		"not without a changed small file":        {configured, about("config.json"), false, 10 * time.Second},
	}, func(t *testing.T, s *site, r rule) {
		want, next := s.use(model), s.commit(r.next)
		if r.fails != nil {
			s.fail(r.fails)
		}
		elapse(refresh)
		if r.isAnnounced {
			want = next
		}
		expect(t, "the lifetime", s.expectBranch(want).freshFor(), r.freshFor)
		expect(t, "a fallback is counted", s.fallbacks() == 1, !r.isAnnounced)
		s.hub.Intercept(nil)
		elapse(refresh)
		s.expectBranch(next)
	})
}

func TestABranchGoesBackToTheNewestCommitThatLoads(t *testing.T) {
	forRules(t, map[string]func(*site){
		"if the Hub fails":      func(s *site) { s.fail(anyRequest) },
		"if only the CDN fails": func(s *site) { s.fail(forCDN) },
	}, func(t *testing.T, s *site, spoil func(*site)) {
		s.use(model)
		loads := s.use(hubtest.Files{"config.json": newConfig, "model.bin": weights})
		s.announce(retrained)
		spoil(s)
		elapse(10 * time.Second)
		expect(t, "the lifetime", s.expectBranch(loads).freshFor(), 5*time.Minute)
		expect(t, "the Hub is asked for the files", s.asksHub(func() { s.download(loads) }), false)
	})
}

func TestABranchDoesNotGoBack(t *testing.T) {
	forRules(t, map[string]func(s *site, former, newest string){
		"once the newest commit is downloaded": func(s *site, _, newest string) { s.download(newest) },
		"to a purged commit":                   func(s *site, former, _ string) { s.purge(purge.Prefix, document(former, "")) },
		"without a lease":                      func(s *site, _, _ string) { s.host.Purges.Revoke() },
		"after 30 days without the Hub":        func(s *site, _, _ string) { s.cache.age(mainBranch, hubname.WhileFailing) },
	}, func(_ *testing.T, s *site, change func(*site, string, string)) {
		former, newest := s.use(model), s.announce(retrained)
		change(s, former, newest)
		s.outage()
		s.expectBranch(newest)
	})
}

func TestASingleFailureStartsNoFallback(t *testing.T) {
	forRules(t, map[string]func(hubtest.Request) bool{
		"of the API": hubtest.Request.IsForAPI,
		"of the CDN": forCDN,
	}, func(t *testing.T, s *site, some func(hubtest.Request) bool) {
		s.use(model)
		newest := s.announce(retrained)
		var requests atomic.Int64
		s.fail(func(r hubtest.Request) bool { return some(r) && requests.Add(1) == 1 })
		elapse(refresh)
		s.expectBranch(newest)
		expect(t, "the failed request and its repetition", requests.Load(), 2)
	})
}

func TestACommitThatIsDownloadedIsFreshAsUsualAgain(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.use(model)
		newest := s.use(retrained)
		elapse(10 * time.Second)
		expect(t, "the lifetime", s.expectBranch(newest).freshFor(), refresh)
	})
}

func TestABranchThatTheHubRefusesIsRefused(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hub.Forget(repo, s.use(model))
		elapse(refresh)
		expect(t, "the refusal", s.read(mainBranch).refusal().Code, hubname.RevisionNotFound)
	})
}

func TestARenameIsARedirectAndTheNewIDGetsTheBytes(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		commit := s.use(model)
		s.hub.Rename(repo, otherRepo)
		elapse(refresh)
		expect(t, "the new id", s.read(mainBranch).refusal().MovedTo, "o/n")
		s.outage()
		expect(t, "the new id without the Hub", s.read(mainBranch).refusal().MovedTo, "o/n")
		for path, f := range model {
			s.expectFile(otherRepo+"/files/"+commit+"/"+path, f)
		}
	})
}

func TestANameThatStopsRedirectingNeverGoesBackToTheFormerRepository(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		s.use(model)
		s.hub.Rename(repo, otherRepo)
		elapse(refresh)
		s.read(mainBranch)
		s.commit(retrained) // it has the id of the former repository's commit
		reused := s.announce(retrained)
		s.outage()
		s.expectBranch(reused)
	})
}
