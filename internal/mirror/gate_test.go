package mirror_test

import (
	"testing"
	"time"

	"rookery/internal/object/hubname"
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

		s.hub.Intercept(nil)
		s.use(model)
	})
}
