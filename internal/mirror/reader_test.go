package mirror_test

import (
	"sync"
	"testing"

	"rookery/internal/mirror"
	"rookery/internal/object"
	"rookery/internal/purge"
	"rookery/internal/testkit"
)

func TestAHeadOfALargeFileFetchesNothingAndClaimsNoHome(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first, second := s.commit(model), s.commit(model)
		r, err := s.try(object.ReadRequest{Key: key(file(first, "model.bin")), HeadOnly: true})
		testkit.Must(t, err)
		expect(t, "the size", r.Info.Size, largeBytes)
		expect(t, "fetched bytes", s.hub.CDNBytes(), 0)
		s.download(second)
		expect(t, "the second commit is the home", s.cache.has(file(second, "model.bin")), true)
	})
}

func TestConcurrentReadersOfOneHashAgreeOnItsHome(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		var homes [2]string
		var readers sync.WaitGroup
		for i, commit := range []string{s.commit(model), s.commit(model)} {
			readers.Go(func() { homes[i] = mirror.Warmer{Reader: s.Reader}.Home(t.Context(), key(file(commit, "model.bin"))) })
		}
		readers.Wait()
		expect(t, "the second reader's home", homes[1], homes[0])
	})
}

func TestAHomeThatLacksBytesIsUsedOnlyIfItCanBeCompleted(t *testing.T) {
	type rule struct {
		left               int
		isForgotten, stays bool
	}
	forRules(t, map[string]rule{
		"a whole home needs no commit at the Hub": {largeBytes, true, true},
		"a home whose commit exists is completed": {100, false, true},
		"a home whose commit is gone is replaced": {100, true, false},
	}, func(t *testing.T, s *site, r rule) {
		first, second := s.commit(model), s.commit(model)
		s.download(first)
		s.cache.evict(file(first, "model.bin"), r.left)
		if r.isForgotten {
			s.hub.Forget(repo, first)
		}
		s.download(second)
		expect(t, "the first commit has the bytes", s.cache.has(file(first, "model.bin")), r.stays)
		expect(t, "the second commit has the bytes", s.cache.has(file(second, "model.bin")), !r.stays)
	})
}

func TestAReaderLeavesARememberedHomeThatTheHubNowRefuses(t *testing.T) {
	forRules(t, map[string]object.Range{
		"for the whole file": {},
		"for a range":        {Kind: object.FromTo, First: 0, Last: largeBytes - 1},
	}, func(t *testing.T, s *site, part object.Range) {
		first, second := s.commit(model), s.commit(model)
		s.download(first)
		s.download(second)
		s.hub.Forget(repo, first)
		s.purge(purge.Object, file(first, "model.bin"))
		r, err := s.try(object.ReadRequest{Key: key(file(second, "model.bin")), Range: part})
		testkit.Must(t, err, weights.Pattern.Check(r.body, 0))
		expect(t, "the length", len(r.body), largeBytes)
	})
}

func TestAFileOfAnotherReserveThanItsHomesGetsACopyWithoutAFetch(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first, second := s.commit(model), s.commit(model)
		s.configure(mirror.Options{Reserves: []string{file(second, "*")}})
		s.download(first)
		expect(t, "fetched bytes", s.fetched(func() { s.download(second) }), 0)
		expect(t, "the reserve has a copy", s.cache.has(file(second, "model.bin")), true)
	})
}

func TestABranchWhoseCommitIsPurgedIsResolvedAgain(t *testing.T) {
	forRules(t, map[string]string{"by its files": "/files/", "by its documents": "/api/"}, func(_ *testing.T, s *site, folder string) {
		first := s.use(model)
		second := s.commit(retrained)
		s.expectBranch(first)
		s.purge(purge.Prefix, repo+folder+first+"/")
		s.expectBranch(second)
	})
}
