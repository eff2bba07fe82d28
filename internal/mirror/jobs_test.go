package mirror_test

import (
	"testing"
	"time"
)

func TestASlowPreparationGoesOnWithoutItsClientsAndRunsOnce(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first, next := s.use(model), s.commit(model)
		tree := about("/tree/" + next)
		s.delay(tree, 20*time.Second)
		elapse(refresh)
		for range 2 {
			began := time.Now()
			s.expectBranch(first)
			expect(t, "the client's wait", time.Since(began).Round(time.Second), 3*time.Second)
			elapse(10 * time.Second)
		}
		s.expectBranch(next)
		expect(t, "requests for the tree", s.hub.Count(tree), 1)
	})
}

func TestNoWorkRunsAfterTheHostHasStopped(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		s.download(s.commit(model))
		s.stop()
		s.download(s.commit(retrained))
		s.expectChecks(0, 0)
	})
}
