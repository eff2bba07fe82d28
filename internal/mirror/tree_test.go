package mirror_test

import (
	"bytes"
	"testing"

	"rookery/internal/mirror"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
)

func TestTheFirstPageOfATreeSaysNothingAboutOtherFiles(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		s.hub.PageSize = 1
		commit := s.commit(model)
		s.read(firstPage(commit))
		s.download(commit, "model.bin")
	})
}

func TestATreeSaysThatAFileIsMissing(t *testing.T) {
	type rule struct {
		change  func(s *site, commit string)
		asksHub bool
	}
	forRules(t, map[string]rule{
		"if all its pages are cached":     {func(*site, string) {}, false},
		"unless a page has lost bytes":    {func(s *site, commit string) { s.cache.evict(firstPage(commit), 1) }, true},
		"unless the file is purged later": {func(s *site, commit string) { s.purge(purge.Object, file(commit, "none")) }, true},
		"unless a page is purged after it was parsed": {func(s *site, commit string) {
			s.read(file(commit, "other"))
			s.purge(purge.Object, firstPage(commit))
		}, true},
		"unless it is too large": {func(s *site, commit string) {
			s.cache.edit(firstPage(commit), func(o *cached) {
				o.body = append(o.body, bytes.Repeat([]byte(" "), 4<<20)...)
				o.info.Size = int64(len(o.body))
			})
		}, true},
		"unless the node has no lease": {func(s *site, _ string) { s.host.Purges.Revoke() }, true},
		"if the bucket needs no lease": {func(s *site, _ string) {
			s.host.Purges.Revoke()
			s.configure(mirror.Options{NeedsNoLease: true})
		}, false},
	}, func(t *testing.T, s *site, r rule) {
		s.hub.PageSize = 1
		commit := s.commit(model)
		s.readTree(commit)
		r.change(s, commit)
		read := func() { expect(t, "the refusal", s.read(file(commit, "none")).refusal().Code, hubname.EntryNotFound) }
		expect(t, "the Hub is asked", s.asksHub(read), r.asksHub)
	})
}
