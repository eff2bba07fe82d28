package mirror_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"

	"rookery/internal/mirror"
	"rookery/internal/object"
	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
)

func (s *site) warmer() mirror.Warmer { return mirror.Warmer{Reader: s.Reader} }

// list returns the names on a page, with blanks between them. It wants all files except those named *.md.
func (s *site) list(prefix, token string) (names, next string, err error) {
	objects, next, err := s.warmer().List(s.t.Context(), prefix, token, func(path string) bool { return !strings.HasSuffix(path, ".md") })
	var all []string
	for _, o := range objects {
		all = append(all, o.Name)
	}
	return strings.Join(all, " "), next, err
}

func TestAListForWarmingHasWhatADownloadNeeds(t *testing.T) {
	commit := hubtest.CommitID(repo, 0)
	documents := document(commit, "info") + " " + firstPage(commit) + " "
	both := file(commit, "config.json") + " " + file(commit, "model.bin")
	atDev := strings.ReplaceAll(documents+both, commit, hubtest.CommitID(repo, 1))
	type rule struct{ prefix, want string }
	forRules(t, map[string]rule{
		"a repository stands for its main branch":   {repo + "/", mainBranch + " " + documents + both},
		"a prefix may name a branch":                {repo + "/refs/dev", repo + "/refs/dev " + atDev},
		"a prefix may name a commit and some paths": {file(commit, "mod"), documents + file(commit, "model.bin")},
	}, func(t *testing.T, s *site, r rule) {
		s.commit(with(model, "README.md", config))
		s.hub.Commit(repo, "dev", retrained)
		names, next, err := s.list(r.prefix, "")
		testkit.Must(t, err)
		expect(t, "the names", names, r.want)
		expect(t, "the token", next, "")
		expect(t, "the list of branches and the access are cached", s.cache.has(allRefs) && s.cache.has(repo+"/refs/:access"), true)
	})
}

func TestAllPagesOfAListAreOfOneCommit(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hub.PageSize = 1
		first := s.commit(model)
		_, token, err := s.list(repo+"/", "")
		testkit.Must(t, err)
		s.announce(retrained)
		names, next, err := s.list(repo+"/", token)
		testkit.Must(t, err)
		expect(t, "the names", names, token+" "+file(first, "model.bin"))
		expect(t, "the token", next, "")
	})
}

func TestAListOfARenamedRepositoryHasItsPresentNames(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		commit := s.commit(hubtest.Files{"a": config})
		s.hub.Rename(repo, otherRepo)
		names, _, err := s.list(repo+"/", "")
		testkit.Must(t, err)
		former := strings.Join([]string{mainBranch, document(commit, "info"), firstPage(commit), file(commit, "a")}, " ")
		expect(t, "the names", names, strings.ReplaceAll(former, repo, otherRepo))
	})
}

func TestAListFailsWithAStatus(t *testing.T) {
	type rule struct {
		prefix string
		refs   int // the Hub's status for the list of branches
		want   int // 0 for no error
	}
	forRules(t, map[string]rule{
		"for several repositories":                 {"models/o/", http.StatusBadGateway, http.StatusBadRequest},
		"for a prefix of documents":                {repo + "/api/", http.StatusBadGateway, http.StatusBadRequest},
		"for a repository that the Hub refuses":    {otherRepo + "/", http.StatusBadGateway, http.StatusNotFound},
		"if the Hub limits the requests":           {repo + "/", http.StatusTooManyRequests, http.StatusTooManyRequests},
		"but not if the Hub lacks optional routes": {repo + "/", http.StatusNotFound, 0},
	}, func(t *testing.T, s *site, r rule) {
		s.commit(model)
		s.hub.Intercept(func(w http.ResponseWriter, req hubtest.Request) bool {
			isForRefs := about("/refs")(req)
			if isForRefs {
				w.WriteHeader(r.refs)
			}
			return isForRefs
		})
		_, _, err := s.list(r.prefix, "")
		refused, ok := errors.AsType[*object.OriginError](err)
		if isWanted := ok && refused.Status == r.want || err == nil && r.want == 0; !isWanted {
			t.Errorf("got the error %v, want the status %d", err, r.want)
		}
	})
}

func TestWarmingFindsTheBytesOfAFileAtItsHome(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first, second := s.commit(model), s.commit(model)
		s.download(first)
		home, shared, small := file(first, "model.bin"), key(file(second, "model.bin")), file(second, "config.json")
		expect(t, "the home of a large file", s.warmer().Home(t.Context(), shared), home)
		expect(t, "the home of a small file", s.warmer().Home(t.Context(), key(small)), small)
		expect(t, "the large file is elsewhere", s.warmer().IsElsewhere(shared, 0), true)
		expect(t, "its home is elsewhere", s.warmer().IsElsewhere(key(home), 0), false)
		s.cache.evict(home, largeBytes-1)
		expect(t, "an evicted extent is elsewhere", s.warmer().IsElsewhere(shared, 0), false)
	})
}
