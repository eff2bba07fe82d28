package mirror_test

import (
	"testing"
	"time"

	"rookery/internal/object/hubname"
	"rookery/internal/purge"
)

func TestARefusedRepositoryStaysRefusedWhileTheHubFails(t *testing.T) {
	forRules(t, map[string]func(commit string) string{
		"noticed at a branch":      func(string) string { return mainBranch },
		"noticed at a description": func(commit string) string { return document(commit, "info") },
		"noticed at a file":        func(commit string) string { return file(commit, "model.bin") },
		"noticed at a tree":        firstPage,
	}, func(t *testing.T, s *site, first func(string) string) {
		commit := s.use(model)
		all := []string{mainBranch, document(commit, "info"), firstPage(commit), file(commit, "model.bin")}
		for _, name := range all {
			s.read(name)
		}
		s.hub.Delete(repo)
		elapse(refresh)
		expect(t, "the first refusal", s.read(first(commit)).refusal().Code, hubname.RepoNotFound)
		elapse(time.Second)
		s.outage()
		for _, name := range all {
			expect(t, name, s.read(name).refusal().Code, hubname.RepoNotFound)
		}
		s.delay(about("/auth-check"), 2*time.Second) // longer than a read waits for the check
		for _, name := range all {
			elapse(refresh)
			expect(t, name+" at a slow Hub", s.read(name).refusal().Code, hubname.RepoNotFound)
		}

		s.hub.Intercept(nil)
		s.use(model)
	})
}

// A node may remember for some seconds that a repository is open. The purge makes it ask the Hub all the same.
func TestARefusalMakesARepositorysFilesStale(t *testing.T) {
	forRules(t, map[string]func(commit string) string{
		"noticed at a branch":      func(string) string { return mainBranch },
		"noticed at a description": func(commit string) string { return document(commit, "info") },
	}, func(t *testing.T, s *site, first func(string) string) {
		commit := s.use(model)
		s.read(first(commit))
		weights := key(file(commit, "model.bin"))
		stored, _ := s.cache.get(weights)
		expect(t, "the file before the refusal", s.cache.purges.Judge(weights, nil, stored.info.PurgeIndex), purge.Alive)

		s.hub.Delete(repo)
		elapse(refresh)
		expect(t, "the refusal", s.read(first(commit)).refusal().Code, hubname.RepoNotFound)
		elapse(time.Second)
		expect(t, "the file after the refusal", s.cache.purges.Judge(weights, nil, stored.info.PurgeIndex), purge.Stale)
	})
}
