package mirror_test

import (
	"fmt"
	"testing"
	"time"

	"rookery/internal/mirror"
)

// expectChecks lets all queued checks run, and compares the counts of their outcomes so far.
func (s *site) expectChecks(matches, mismatches uint64) {
	s.t.Helper()
	elapse(5 * time.Second)
	expect(s.t, "matches", s.count("rookery_hub_hash_checks_total", `outcome="match"`), matches)
	expect(s.t, "mismatches", s.count("rookery_hub_hash_checks_total", `outcome="mismatch"`), mismatches)
}

func TestALargeFileIsCheckedOnceAfterEachFetch(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		commit := s.commit(model)
		s.download(commit)
		s.expectChecks(1, 0)
		elapse(time.Minute)
		s.download(commit)
		s.expectChecks(1, 0)
		s.cache.evict(file(commit, "model.bin"), 0)
		s.download(commit)
		s.expectChecks(2, 0)
	})
}

func TestAFileWithAnotherHashIsPurged(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		commit := s.commit(model)
		s.download(commit, "config.json")
		s.hub.SendInstead(weights, otherWeights)
		s.read(file(commit, "model.bin"))
		s.expectChecks(0, 1)
		expect(t, "the wrong file is cached", s.cache.has(file(commit, "model.bin")), false)
		expect(t, "the other file is cached", s.cache.has(file(commit, "config.json")), true)
	})
}

func TestAFileThatLacksBytesIsNotChecked(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		commit := s.commit(model)
		s.download(commit)
		s.cache.evict(file(commit, "model.bin"), largeBytes-1)
		s.expectChecks(0, 0)
	})
}

func TestAMemoLeavesACheckToAnotherNode(t *testing.T) {
	type rule struct {
		state  string
		age    time.Duration
		checks uint64
	}
	forRules(t, map[string]rule{
		"if that check has passed":      {"done", 2 * time.Hour, 0},
		"if it is running":              {"running", time.Minute, 0},
		"unless it has run for an hour": {"running", time.Hour, 1},
		"unless it has failed":          {"failed", time.Minute, 1},
	}, func(t *testing.T, s *site, r rule) {
		name := file(s.commit(model), "model.bin")
		s.read(name)
		s.expectChecks(1, 0)
		memo := key(name)
		memo.Version = "checked"
		_ = s.host.PutMemo(t.Context(), memo, fmt.Sprint(time.Now().Add(-r.age).UnixNano(), " ", r.state))
		s.configure(mirror.Options{})
		s.read(name)
		s.expectChecks(1+r.checks, 0)
	})
}
