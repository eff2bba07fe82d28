package mirror_test

import (
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestARangeBeyondALocalObjectGetsAllOfIt(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		commit := s.commit(model)
		got, err := s.cache.fetchBody(t.Context(), object.Fetch{Key: key(mainBranch), From: 100, To: 200})
		testkit.Must(t, err)
		expect(t, "the body", string(got.body), commit)
	})
}

// Otherwise the cache would renew the former object, and lose the history.
func TestTheETagOfABranchChangesWithItsHistory(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first := s.use(model)
		etag := s.expectBranch(first).Info.ETag
		elapse(refresh)
		expect(t, "the ETag after a refresh", s.expectBranch(first).Info.ETag, etag)
		s.announce(retrained)
		s.outage()
		expect(t, "the ETag is the same after a fallback", s.expectBranch(first).Info.ETag == etag, false)
	})
}
