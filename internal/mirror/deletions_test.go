package mirror_test

import (
	"testing"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/testkit/hubtest"
)

// changing are the kinds of objects that the Hub is asked for again.
var changing = map[string]string{"a branch": mainBranch, "a document": document(hubtest.CommitID(repo, 0), "info")}

func TestADocumentOutlivesItsCommitAndTheHubIsSeldomAsked(t *testing.T) {
	forRules(t, map[string]string{"a document": changing["a document"]}, func(t *testing.T, s *site, name string) {
		s.commit(model)
		before := s.read(name)
		s.commit(retrained)
		s.hub.Forget(repo, hubtest.CommitID(repo, 0))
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
	forRules(t, changing, func(t *testing.T, s *site, name string) {
		s.commit(model)
		s.read(name)
		s.hub.Delete(repo)
		elapse(refresh)
		expect(t, "the refusal", s.read(name).refusal().Code, hubname.RepoNotFound)
	})
}
