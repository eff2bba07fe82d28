package hub

import (
	"encoding/json"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/prewarm"
	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
	"rookery/internal/testkit/web"
)

// warm runs a task of prewarming to its end. keys are those of its request, besides the bucket.
func (w *world) warm(keys string) prewarm.Task {
	w.T.Helper()
	var started admin.PrewarmTask
	w.Admin("POST", "/admin/cache/prewarm", web.Body(`{"bucket": "hf", `+keys+`}`)).RequireStatus(202).RequireJSON(&started)
	task := started.Task
	testkit.Until(w.T, "the end of the task", func() bool {
		w.Admin("GET", "/admin/cache/prewarm/"+task.ID).RequireStatus(200).RequireJSON(&task)
		return task.State.Ended()
	})
	return task
}

func TestPrewarmingARepository(t *testing.T) {
	w := start(t, open)
	w.hub.PageSize = 3
	// the branch, the description, three pages and six files
	if task := w.warm(`"prefix": "models/acme/tiny/"`); task.State != prewarm.Complete || task.Failed != 0 || task.Listed.Objects != 11 {
		t.Fatalf("%+v", task)
	}
	w.asksHub(0, func() {
		w.Get(api + "/revision/main").RequireStatus(200)
		w.Get(api + "/tree/COMMIT?recursive=True&expand=False").RequireStatus(200)
		for path, f := range tiny {
			wantRange(w.Get(resolve+"COMMIT/"+escaped(path)).RequireStatus(200), f, 0, f.Open().Size())
		}
	})
	w.hub.Alias("models/former", "models/acme/tiny")
	if task := w.warm(`"prefix": "models/-/former/"`); task.Failed != 0 || task.Listed.Objects != 11 {
		t.Errorf("a former id: %+v", task)
	}
	commit := w.hub.Commit("models/acme/tiny", "refs/pr/1", hubtest.Files{"a": {Text: "a"}, "b": {Text: "b"}})
	for prefix, want := range map[string]int64{"refs/refs/pr/1": 5, "refs/" + commit: 4, "files/" + commit + "/b": 3} {
		if task := w.warm(`"prefix": "models/acme/tiny/` + prefix + `"`); task.Failed != 0 || task.Listed.Objects != want {
			t.Errorf("%s: %+v", prefix, task)
		}
	}
}

func TestPrewarmingSomeFiles(t *testing.T) {
	w := start(t, open)
	for filter, want := range map[string]int64{
		`"include": ["*.json", "sub/"]`: 3, `"exclude": ["*.bin", "empt?"]`: 4, `"include": ["sub/*"], "exclude": ["*.txt"]`: 1,
		`"include": ["[!cs]*"]`: 3, `"include": []`: 6,
	} {
		if got := w.warm(`"prefix": "models/acme/tiny/", `+filter).Listed.Objects - 3; got != want {
			t.Errorf("%s selects %d files, want %d", filter, got, want)
		}
	}
	for _, keys := range []string{
		`"include": ["["]`, `"exclude": [""]`, `"include": ["a"], "keys": ["a"]`, `"include": ["a"], "manifest": "a"`,
	} {
		w.Admin("POST", "/admin/cache/prewarm", web.Body(`{"bucket": "hf", `+keys+`}`)).RequireStatus(400)
	}
}

func TestPrewarmingReportsRefusals(t *testing.T) {
	w := start(t, open)
	w.hub.SetAccess("models/acme/tiny", hubtest.Gated)
	if task := w.warm(`"prefix": "models/acme/tiny"`); int(task.Failed) != len(tiny) {
		t.Errorf("a gated repository: %+v", task)
	}
	for prefix, reason := range map[string]string{
		"models/acme/none/": "RepoNotFound", "models/acme/": "one repository", "m": "one repository",
	} {
		if task := w.warm(`"prefix": "` + prefix + `"`); task.State != prewarm.Failed || !strings.Contains(task.Reason, reason) {
			t.Errorf("%s: %+v", prefix, task)
		}
	}
}

func TestAPurgeOfARepositoryEndsWhatTheHubHasWithdrawn(t *testing.T) {
	w := start(t, open)
	w.mayRead("acme/tiny", w.commit)
	w.hub.SetAccess("models/acme/tiny", hubtest.Private)
	w.mayRead("acme/tiny", w.commit)
	w.Admin("POST", "/admin/cache/purge", web.Body(`{"bucket": "hf", "prefix": "models/acme/tiny/", "wait": "1m"}`)).RequireStatus(200)
	for _, got := range w.readRepo("acme/tiny", w.commit) {
		got.RequireStatus(401).FirstHeaderIs("X-Error-Code", "RepoNotFound")
	}
}

func TestAPurgeWarnsOfPrefixesThatAreNoRepositorys(t *testing.T) {
	w := start(t, open)
	for prefix, meant := range map[string]string{
		"acme/tiny/": "models/acme/tiny/", "models/gpt2/": "models/-/gpt2/", "gpt2": "models/-/gpt2/", "/hf/acme/tiny/*": "models/acme/tiny/",
		"models/acme/tiny/": "", "datasets/": "", "models/acme/tiny/api/c/tree/a%2Fb?recursive=true": "",
	} {
		var result struct{ Warnings []string }
		got := w.Admin("POST", "/admin/cache/purge", web.Body(`{"bucket": "hf", "prefix": "`+prefix+`", "wait": "1m"}`)).RequireStatus(200)
		testkit.Must(t, json.Unmarshal(got.Body, &result))
		if all := strings.Join(result.Warnings, ""); (all == "") != (meant == "") || !strings.Contains(all, meant) {
			t.Errorf("%s: %q", prefix, all)
		}
	}
}

func TestAMirrorHasMetricsAndSavesNoMoney(t *testing.T) {
	w := start(t, open)
	w.Get(weights).RequireStatus(200)
	w.Get(weights).RequireStatus(200).FirstHeaderIs("X-Cache", "HIT")
	testkit.Until(t, "a hit in the metrics", func() bool {
		return strings.Contains(w.Admin("GET", "/metrics").Text(), `outcome="hit",code="2xx"} 1`)
	})
	if got := w.Admin("GET", "/admin/savings").RequireStatus(200).Text(); strings.Contains(got, `"hf"`) {
		t.Errorf("the savings have the mirror: %s", got)
	}
}

func TestThePredictionWarnsWhileThereIsAMirror(t *testing.T) {
	w := start(t, open)
	warns := func() bool {
		return strings.Contains(w.Admin("GET", "/admin/savings/what-if").RequireStatus(200).Text(), "a mirror of Hugging Face")
	}
	if !warns() {
		t.Error("no warning with a mirror")
	}
	w.reload(`{name: b, s3: {bucket: b, region: us-east-1, endpoint: HUB, access_key: a, secret_key: b}, auth: {enabled: false}}`)
	if warns() {
		t.Error("a warning without a mirror")
	}
}
