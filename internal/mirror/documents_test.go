package mirror_test

import (
	"encoding/json"
	"testing"
	"time"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/testkit"
)

const allRefs = repo + "/refs/:all"

func TestADocumentIsAlwaysCachedWhole(t *testing.T) {
	type rule struct {
		req  object.ReadRequest
		body string
		err  error
	}
	forRules(t, map[string]rule{
		"for a HEAD":            {object.ReadRequest{HeadOnly: true}, "", nil},
		"for a range":           {object.ReadRequest{Range: object.ParseRange("bytes=2-4")}, "_id", nil},
		"for a range beyond it": {object.ReadRequest{Range: object.ParseRange("bytes=9999-")}, "", object.ErrUnsatisfiableRange},
	}, func(t *testing.T, s *site, r rule) {
		r.req.Key = key(document(s.commit(model), "info"))
		got, err := s.try(r.req)
		expectError(t, err, r.err)
		expect(t, "the body", string(got.body), r.body)
		expect(t, "it is cached", s.cache.has(r.req.Key.Name), true)
	})
}

func TestAClientWaitsForASlowRefreshOfADocument(t *testing.T) {
	type rule struct {
		subject string
		wait    time.Duration
	}
	forRules(t, map[string]rule{
		"for two seconds at most":              {"info", 2 * time.Second},
		"until its end, if there is a verdict": {"info?securityStatus=true", 5 * time.Second},
	}, func(t *testing.T, s *site, r rule) {
		name := document(s.commit(model), r.subject)
		before := s.read(name)
		s.delay(anyRequest, 5*time.Second)
		elapse(refresh)
		began := time.Now()
		expect(t, "the document", string(s.read(name).body), string(before.body))
		expect(t, "the wait", time.Since(began).Round(time.Second), r.wait)
	})
}

func TestADocumentThatWasCachedForAYearIsRefreshedAsUsual(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		name := document(s.commit(model), "info")
		s.read(name)
		s.cache.setField(name, "Cache-Control", hubname.AtCommit)
		expect(t, "the Hub is asked at once", s.asksHub(func() { s.read(name) }), false)
		elapse(refresh + time.Second)
		expect(t, "the Hub is asked later", s.asksHub(func() { s.read(name) }), true)
	})
}

func TestAListOfBranchesHasTheAnnouncedCommitsOfMainAndOfTheFirstThree(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		want := map[string]string{}
		for _, branch := range []string{"a", "b", "c", "d", "main"} {
			want[branch] = s.hub.Commit(repo, branch, model)
			s.read(repo + "/refs/" + branch)
			if newest := s.hub.Commit(repo, branch, retrained); branch == "d" {
				want[branch] = newest
			}
		}
		var refs struct {
			Branches []struct{ Name, TargetCommit string }
		}
		testkit.Must(t, json.Unmarshal(s.read(allRefs).body, &refs))
		expect(t, "branches", len(refs.Branches), len(want))
		for _, b := range refs.Branches {
			expect(t, b.Name, b.TargetCommit, want[b.Name])
		}
	})
}

func TestACachedListOfBranchesFollowsARename(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.use(model)
		s.read(allRefs)
		s.hub.Rename(repo, otherRepo)
		elapse(refresh)
		expect(t, "the new id", s.read(allRefs).refusal().MovedTo, "o/n")
	})
}
