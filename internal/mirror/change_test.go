package mirror_test

import (
	"fmt"
	"maps"
	"testing"

	"rookery/internal/testkit/hubtest"
)

// with returns some files and one more.
func with(files hubtest.Files, path string, f hubtest.File) hubtest.Files {
	more := maps.Clone(files)
	more[path] = f
	return more
}

// An outage shows whether a commit loads, because the branch otherwise goes back.
func TestACommitLoadsUnlessItLacksAFileThatClientsWillRead(t *testing.T) {
	type rule struct {
		read  []string // of the first commit; nil for all files
		next  hubtest.Files
		loads bool
	}
	first, usual := with(model, "README.md", hubtest.File{Text: "Hello"}), []string{"config.json", "model.bin"}
	withoutWeights := hubtest.Files{"config.json": config, "README.md": first["README.md"]}
	withoutConfig := hubtest.Files{"model.bin": weights, "README.md": first["README.md"]}
	forRules(t, map[string]rule{
		"an unchanged file is not lacking":            {usual, first, true},
		"a moved file is not lacking":                 {usual, with(withoutWeights, "moved.bin", weights), true},
		"a changed file that was read is needed":      {usual, with(first, "model.bin", otherWeights), false},
		"a changed file that nobody read is not":      {usual[:1], with(first, "model.bin", otherWeights), true},
		"a new file with a read extension is needed":  {usual, with(first, "more.bin", otherWeights), false},
		"a new file with another extension is not":    {usual, with(first, "model.onnx", otherWeights), true},
		"a reader of all files needs each new one":    {nil, with(first, "model.onnx", otherWeights), false},
		"a reader of a removed file needs a new one":  {usual, with(withoutConfig, "model.onnx", otherWeights), false},
		"a reader of removed weights needs some":      {usual, withoutWeights, false},
		"removed weights that nobody read are no gap": {usual[:1], withoutWeights, true},
	}, func(_ *testing.T, s *site, r rule) {
		want, next := s.use(first, r.read...), s.announce(r.next)
		s.outage()
		if r.loads {
			want = next
		}
		s.expectBranch(want)
	})
}

func TestDocumentsAndSmallFilesAreFetchedBeforeACommitIsAnnounced(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		first := s.use(with(model, "unread.txt", hubtest.File{Text: "1"}), "config.json", "model.bin")
		s.read(document(first, "info?blobs=true"))
		next := s.announce(hubtest.Files{
			"config.json": newConfig, "model.bin": otherWeights, "unread.txt": {Text: "2"}, "new.txt": {Text: "3"},
		})
		for rule, r := range map[string]struct {
			name string
			want bool
		}{
			"its tree":                             {firstPage(next), true},
			"the former commit's tree":             {firstPage(first), true},
			"its description":                      {document(next, "info"), true},
			"the sizes, if clients read them":      {document(next, "info?blobs=true"), true},
			"a changed small file that was read":   {file(next, "config.json"), true},
			"a new small file":                     {file(next, "new.txt"), true},
			"no changed file that nobody has read": {file(next, "unread.txt"), false},
			"no large file":                        {file(next, "model.bin"), false},
		} {
			expect(t, rule, s.cache.has(r.name), r.want)
		}
	})
}

func TestAtMostAHundredSmallFilesAreFetchedForACommit(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.use(model)
		many := maps.Clone(model)
		for i := range 105 {
			many[fmt.Sprint(i, ".txt")] = hubtest.File{Text: fmt.Sprint(i)}
		}
		next, fetched := s.announce(many), 0
		for path := range many {
			if s.cache.has(file(next, path)) {
				fetched++
			}
		}
		expect(t, "fetched files", fetched, 100)
	})
}

func TestARefusalOfTheFormerTreeHoldsNoCommitBack(t *testing.T) {
	withSite(t, func(_ *testing.T, s *site) {
		s.hub.Forget(repo, s.use(model))
		s.announce(retrained)
	})
}
