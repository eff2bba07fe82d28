package mirror_test

import (
	"testing"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
	"rookery/internal/testkit/hubtest"
)

// changing are the kinds of objects that the Hub is asked for again.
var changing = map[string]string{"a branch": mainBranch, "a document": document(hubtest.CommitID(repo, 0), "info")}

func TestACachedObjectOutlivesItsRepositoryAndTheHubIsSeldomAsked(t *testing.T) {
	forRules(t, changing, func(t *testing.T, s *site, name string) {
		s.commit(model)
		before := s.read(name)
		s.hub.Delete(repo)
		read := func() {
			r := s.read(name)
			expect(t, "the outcome", r.Outcome, object.Stale)
			expect(t, "the body", string(r.body), string(before.body))
		}
		for range 2 {
			elapse(refresh)
			expect(t, "the first read asks the Hub", s.asksHub(read), true)
			expect(t, "the second read asks the Hub", s.asksHub(read), false)
		}
		expect(t, "counted fallbacks", s.count("rookery_hub_fallbacks_total", `reason="deleted"`), 2)
	})
}

func TestADeletedRepositoryIsRefused(t *testing.T) {
	for rule, end := range map[string]func(*site, string){
		"after stale-if-error": func(s *site, name string) {
			s.cache.age(name, object.Freshness{}.Lifetime(s.host.Info(s.t.Context(), key(name))).StaleIfError)
		},
		"after a purge": func(s *site, _ string) { s.purge(purge.Prefix, repo+"/") },
	} {
		t.Run(rule, func(t *testing.T) {
			forRules(t, changing, func(t *testing.T, s *site, name string) {
				s.commit(model)
				s.read(name)
				s.hub.Delete(repo)
				elapse(refresh)
				end(s, name)
				expect(t, "the refusal", s.read(name).refusal().Code, hubname.RepoNotFound)
			})
		})
	}
}
