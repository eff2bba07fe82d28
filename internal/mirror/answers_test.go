package mirror_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"rookery/internal/object"
	"rookery/internal/object/hubname"
	"rookery/internal/purge"
	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
)

func TestACachedTreeAnswersForItsFoldersAndPaths(t *testing.T) {
	type rule struct {
		subject, paths string
		asksHub        bool
	}
	forRules(t, map[string]rule{
		"the root has its own entries":           {"tree", "a d", false},
		"a folder has its own entries":           {"tree/d", "d/b d/e", false},
		"a recursive list has all below it":      {"tree/d?recursive=true", "d/b d/e d/e/c", false},
		"a limit that all entries meet is fine":  {"tree?limit=2", "a d", false},
		"each existing path has one entry":       {"paths-info?paths=d%2Fb&paths=none&paths=d%2F&paths=d", "d/b d", false},
		"missing paths have nothing to expand":   {"paths-info?expand=true&paths=none", "", false},
		"only the Hub has pages":                 {"tree?limit=1", "a d", true},
		"only the Hub expands a folder":          {"tree?expand=true", "a d", true},
		"only the Hub expands an existing entry": {"paths-info?expand=true&paths=a", "a", true},
	}, func(t *testing.T, s *site, r rule) {
		commit := s.commit(hubtest.Files{"a": config, "d/b": config, "d/e/c": config})
		s.readTree(commit)
		var entries []struct{ Path string }
		read := func() { testkit.Must(t, json.Unmarshal(s.read(document(commit, r.subject)).body, &entries)) }
		expect(t, "the Hub is asked", s.asksHub(read), r.asksHub)
		var paths []string
		for _, e := range entries {
			paths = append(paths, e.Path)
		}
		expect(t, "the paths", strings.Join(paths, " "), r.paths)
	})
}

func TestACachedTreeRefusesAMissingFolder(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		commit := s.commit(model)
		s.readTree(commit)
		s.fail(anyRequest)
		expect(t, "the refusal", s.read(document(commit, "tree/none")).refusal().Code, hubname.EntryNotFound)
	})
}

func TestACommitWithACachedTreeNeedsNoHubForKnownBytes(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first, second := s.commit(model), s.commit(model)
		s.download(first)
		s.readTree(second)
		expect(t, "the Hub is asked", s.asksHub(func() { s.download(second) }), false)
		expect(t, "the commit has its own copy of the small file", s.cache.has(file(second, "config.json")), true)
	})
}

func TestThePlainDescriptionStandsInWhileTheHubFails(t *testing.T) {
	type rule struct {
		query    string
		change   func(s *site, name string) // may be nil
		isServed bool
	}
	forRules(t, map[string]rule{
		"for properties that it has":   {"expand=sha&expand=siblings", nil, true},
		"for an optional property":     {"expand=gguf", nil, true},
		"not for a property it lacks":  {"expand=downloads", nil, false},
		"not for other parameters":     {"blobs=true&expand=sha", nil, false},
		"not for a purged description": {"expand=sha", func(s *site, name string) { s.purge(purge.Object, name) }, false},
		"not without a lease":          {"expand=sha", func(s *site, _ string) { s.host.Purges.Revoke() }, false},
	}, func(t *testing.T, s *site, r rule) {
		commit := s.commit(model)
		plain, name := s.read(document(commit, "info")), document(commit, "info?"+r.query)
		s.outage()
		if r.change != nil {
			r.change(s, name)
		}
		got, err := s.try(object.ReadRequest{Key: key(name)})
		if expect(t, "it is served", err == nil, r.isServed); err == nil {
			expect(t, "the description", string(got.body), string(plain.body))
		}
	})
}

func TestReadsForARequestHaveItsPriority(t *testing.T) {
	names := map[string]func(commit string) string{
		"a branch that has moved": func(string) string { return mainBranch },
		"a file that has moved":   func(commit string) string { return file(commit, "config.json") },
	}
	forRules(t, names, func(t *testing.T, s *site, name func(string) string) {
		commit := s.commit(model)
		s.hub.Rename(repo, otherRepo)
		s.read(mainBranch)
		s.cache.kinds = nil
		_, err := s.Origin.Head(t.Context(), key(name(commit)), object.Attempt{Priority: object.NewPriority(object.KindBackground)})
		testkit.Must(t, err)
		if got := slices.Compact(s.cache.kinds); !slices.Equal(got, []object.RequestKind{object.KindBackground}) {
			t.Errorf("the cache got reads of the kinds %v, want only background reads", got)
		}
	})
}

func TestAKnownRenameRedirectsFilesWithoutTheHub(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		commit := s.commit(model)
		s.hub.Rename(repo, otherRepo)
		s.read(mainBranch)
		s.fail(anyRequest)
		expect(t, "the new id", s.read(file(commit, "config.json")).refusal().MovedTo, "o/n")
	})
}
