package mirror_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rookery/internal/mirror"
	"rookery/internal/object/hubname"
	"rookery/internal/testkit/hubtest"
)

const historyField = "X-Hub-History"

func TestAHistoryHasEightCommitsAndKeepsTheOneThatLoads(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		loads := s.use(model)
		for i := range 9 {
			s.announce(with(model, "model.bin", hubtest.Large(fmt.Sprint("unread ", i), largeBytes)))
		}
		s.outage()
		expect(t, "commits in the history", len(strings.Fields(s.expectBranch(loads).Info.Get(historyField))), 8)
	})
}

func TestACommitLeavesTheHistoryThirtyDaysAfterItWasReplaced(t *testing.T) {
	forRules(t, map[string]time.Duration{
		"just before, the branch goes back to it": hubname.WhileFailing - time.Minute,
		"from then on it does not":                hubname.WhileFailing,
	}, func(_ *testing.T, s *site, age time.Duration) {
		want, newest := s.use(model), s.announce(retrained)
		s.outage()
		s.cache.setField(mainBranch, historyField, fmt.Sprintf("o/m@%s@0 o/m@%s@%d", newest, want, time.Now().Add(-age).Unix()))
		if age == hubname.WhileFailing {
			want = newest
		}
		s.expectBranch(want)
	})
}

func TestABranchWithoutAHistoryBeginsOneWithItsCachedCommit(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		first := s.use(model)
		s.cache.setField(mainBranch, historyField, "")
		s.announce(retrained)
		s.outage()
		s.expectBranch(first)
	})
}

func TestAHistoryIsInTheCacheAndSurvivesAReload(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		first := s.use(model)
		s.announce(retrained)
		s.configure(mirror.Options{})
		s.outage()
		s.expectBranch(first)
	})
}
