package main

import (
	"os/exec"
	"strings"
	"testing"

	"rookery/internal/testkit"
	"rookery/internal/testkit/hubtest"
)

func TestServeAHubWithoutAFile(t *testing.T) {
	hub := hubtest.Start(t)
	files := hubtest.Files{"weights": hubtest.Large("weights", 1000)}
	public := "/open/tiny/resolve/" + hub.Commit("models/open/tiny", "v1", files) + "/weights"
	private := "/acme/tiny/resolve/" + hub.Commit("models/acme/tiny", "v1", files) + "/weights"
	hub.SetAccess("models/acme/tiny", hubtest.Private)
	for _, c := range []struct {
		args            []string
		variable        string
		repo            string
		public, private string
	}{
		{[]string{"hf://"}, hub.URL, "open/tiny@v1", "200 HIT", "401"},
		{[]string{"hf://acme/", "--endpoint", hub.URL}, "http://127.0.0.1:1", "hf://models/acme/tiny@v1", "404", "200 HIT"},
	} {
		asNewUser(t)
		t.Setenv("HF_TOKEN", hubtest.Token)
		t.Setenv("HF_ENDPOINT", c.variable)
		node := begin(t, append([]string{"serve", "--port", "0"}, c.args...)...)
		testkit.Until(t, "the hints", func() bool { node.mustRun(); return strings.Contains(node.stdout.String(), "Ctrl-C") })
		warm := exec.Command("sh", "-c", strings.Replace(node.printed(`(?m)^  (.* warm .*)$`), "OWNER/NAME", c.repo, 1))
		warm.Env = node.Cmd.Env
		if out, err := warm.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v: %s", warm.Args, err, out)
		}
		mirror := node.printed(`export HF_ENDPOINT=(\S+)`)
		if got := answered(t, "GET", mirror+public, ""); !strings.HasPrefix(got, c.public) {
			t.Errorf("%v: a public file gets %s", c.args, got)
		}
		if got := answered(t, "GET", mirror+private, ""); !strings.HasPrefix(got, c.private) {
			t.Errorf("%v: a private file gets %s", c.args, got)
		}
	}
}

func TestAMirrorDoesNotAskItself(t *testing.T) {
	for variable, want := range map[string]string{
		"": "https://huggingface.co", "http://127.0.0.1:8080/hf": "https://huggingface.co", "http://localhost:8081/hf/": "https://huggingface.co",
		"https://rookery.test/hf": "https://rookery.test/hf",
	} {
		l := &localNode{bucket: &bucketURL{isHub: true}}
		if l.useHubVariables(func(string) (string, bool) { return variable, true }); l.endpoint != want {
			t.Errorf("HF_ENDPOINT=%s gives %s", variable, l.endpoint)
		}
	}
}

func TestWrongArgumentsForAHub(t *testing.T) {
	for args, want := range map[string]string{
		"serve hf://a/b/c": "want hf://", "serve hf://datasets/": "want hf://", "serve hf://../x": "want hf://",
		"serve hf:// --region eu": "no --region", "serve hf:// --endpoint hub": "--endpoint or HF_ENDPOINT",
		"warm --bucket hf --repo a/b/c": "--repo: want", "warm --bucket hf --repo a/b@": "--repo: want",
		"warm --repo a/b": "--repo goes with --bucket", "warm --bucket hf --repo a/b --prefix x": "--repo goes with --bucket",
	} {
		if got := rookery(t, nil, strings.Fields(args)...); got.code != 2 || !strings.Contains(got.stderr, want) {
			t.Errorf("%s: %+v", args, got)
		}
	}
}

func TestTryShowsTheNamesOfAMirror(t *testing.T) {
	const file = `buckets: [{name: hf, huggingface: {endpoint: "http://127.0.0.1:1"},
		auth: {enabled: true, jwt: {algorithm: HS256, secret: "${JWT_SECRET}", claims: [{path: "/models/${sub}/**"}]}}}]`
	for subject, want := range map[string][]string{
		"acme":  {"307", "allowed", "models/acme/tiny/files/" + strings.Repeat("0", 40) + "/config.json"},
		"rival": {"403", "denied", "models/acme/tiny/refs/main"},
	} {
		got := tryWith(t, strings.ReplaceAll(file, "\t", " "), "--claims", `{"sub": "`+subject+`"}`, "/hf/acme/tiny/resolve/main/config.json")
		for _, text := range want {
			if !strings.Contains(got.stdout, text) {
				t.Errorf("%s: no %s in %+v", subject, text, got)
			}
		}
	}
}

func TestRepositoriesOfAHubsURL(t *testing.T) {
	for text, want := range map[string]string{
		"hf://": "", "hf://acme": "models/acme/*", "hf://acme/": "models/acme/*", "hf://acme/tiny": "models/acme/tiny",
		"hf://acme/tiny/": "models/acme/tiny", "hf://datasets/acme": "datasets/acme/*", "hf://datasets/acme/rows": "datasets/acme/rows",
	} {
		var u bucketURL
		if err := u.UnmarshalText([]byte(text)); err != nil || u.repos != want {
			t.Errorf("%s: %q, %v", text, u.repos, err)
		}
	}
}
