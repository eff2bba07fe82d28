package mirror_test

import (
	"testing"

	"rookery/internal/mirror"
	"rookery/internal/purge"
	"rookery/internal/testkit/hubtest"
)

func TestALaterCommitSharesALargeFileUnderAnyPath(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.download(s.commit(model))
		second := s.commit(hubtest.Files{"model.bin": weights, "copy.bin": weights})
		expect(t, "fetched bytes", s.fetched(func() { s.download(second) }), 0)
		expect(t, "the commit has its own copy", s.cache.has(file(second, "model.bin")), false)
	})
}

func TestRepositoriesDoNotShareEqualFiles(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.download(s.commit(model))
		other := otherRepo + "/files/" + s.hub.Commit(otherRepo, "main", model) + "/model.bin"
		expect(t, "fetched bytes", s.fetched(func() { s.expectFile(other, weights) }), largeBytes)
	})
}

func TestAFileSharesNoBytesFromBeforeItsPurge(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first, second := s.commit(model), s.commit(model)
		s.download(first)
		s.download(second)
		s.purge(purge.Object, file(second, "model.bin"))
		expect(t, "fetched bytes", s.fetched(func() { s.download(second) }), largeBytes)
	})
}

func TestAWrongMemoCostsAFetchAndGivesNoWrongBytes(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first, second := s.commit(model), s.commit(retrained)
		s.download(first)
		_ = s.host.PutMemo(t.Context(), key(repo+"/hashes/"+otherWeights.ID()), file(first, "model.bin"))
		expect(t, "fetched bytes", s.fetched(func() { s.download(second) }), largeBytes)
	})
}

func TestAReserveKeepsTheMemosOfRepositoriesThatItMayMatch(t *testing.T) {
	const memo = repo + "/hashes/abc"
	for rule, r := range map[string]struct {
		pattern, name string
		want          bool
	}{
		"a pattern within the repository":     {repo + "/files/*/model.bin", memo, true},
		"a pattern for several repositories":  {"models/*.bin", memo, true},
		"not a pattern of another repository": {otherRepo + "/*", memo, false},
		"not an object that is no memo":       {repo + "/*", mainBranch, false},
		"not a name outside of a repository":  {"*", "a/b/c/hashes/abc", false},
	} {
		expect(t, rule, mirror.KeepsMemo(r.pattern, r.name), r.want)
	}
}
