package mirror_test

import (
	"testing"

	"rookery/internal/object"
	"rookery/internal/testkit"
)

func TestACachedDocumentOutlivesItsCommitAndItsName(t *testing.T) {
	type rule struct {
		subject string
		change  func(s *site, commit string)
		isKept  bool
	}
	rename := func(s *site, _ string) { s.hub.Rename(repo, otherRepo) }
	forRules(t, map[string]rule{
		"a forgotten commit keeps it":       {"info", func(s *site, commit string) { s.hub.Forget(repo, commit) }, true},
		"a rename keeps it":                 {"info", rename, true},
		"a rename ends one with parameters": {"info?securityStatus=true", rename, false},
	}, func(t *testing.T, s *site, r rule) {
		commit := s.commit(model)
		s.read(document(commit, r.subject))
		r.change(s, commit)
		elapse(refresh)
		expect(t, "it is kept", s.read(document(commit, r.subject)).refusal().Status == 0, r.isKept)
	})
}

func TestMissingBytesOfAFileComeFromItsHome(t *testing.T) {
	type rule struct {
		change func(s *site, home string)
		want   int64 // bytes from the CDN
	}
	forRules(t, map[string]rule{
		"if that has the range":        {func(s *site, home string) { s.cache.evict(home, 20) }, 0},
		"unless that lacks one byte":   {func(s *site, home string) { s.cache.evict(home, 19) }, 10},
		"unless the node has no lease": {func(s *site, _ string) { s.host.Purges.Revoke() }, 10},
	}, func(t *testing.T, s *site, r rule) {
		home := file(s.commit(model), "model.bin")
		f := object.Fetch{Key: key(file(s.commit(model), "model.bin")), From: 10, To: 20, IfMatch: s.read(home).Info.ETag}
		r.change(s, home)
		fetch := func() {
			got, err := s.cache.fetchBody(t.Context(), f)
			testkit.Must(t, err, weights.Pattern.Check(got.body, 10))
			expect(t, "the length", len(got.body), 10)
		}
		expect(t, "fetched bytes", s.fetched(fetch), r.want)
	})
}

func TestTheBytesOfABranchAreThoseOfTheCommitThatItHasAnnounced(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first := s.commit(model)
		etag := s.expectBranch(first).Info.ETag
		s.commit(retrained)
		got, err := s.cache.fetchBody(t.Context(), object.Fetch{Key: key(mainBranch), From: 2, To: 6, IfMatch: etag})
		testkit.Must(t, err)
		expect(t, "the range", string(got.body), first[2:6])
		_, err = s.cache.fetchBody(t.Context(), object.Fetch{Key: key(mainBranch), IfMatch: `"other"`})
		expectError(t, err, object.ErrGone)
	})
}
