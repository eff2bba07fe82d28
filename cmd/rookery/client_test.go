package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rookery/admin"
	"rookery/internal/testkit"
)

func TestUnreachable(t *testing.T) {
	address := "http://" + testkit.RefusingAddress(t)
	for _, command := range []string{"status", "ring public:a", "purge --all", "drain", "forget a", "council new", "council new --yes"} {
		r := rookery(t, nil, append(strings.Fields(command), "--admin", address)...)
		if r.code != exitFailed || r.stdout != "" || !strings.Contains(r.stderr, "no answer from the admin port at "+address) ||
			!strings.Contains(r.stderr, "connection refused") {
			t.Errorf("%s: %+v", command, r)
		}
	}
}

func TestRefusedTokens(t *testing.T) {
	open := node(t, nil)
	closed := node(t, func(o *admin.Options) { o.Token = "" })
	cases := []struct {
		name, admin, token, stderr string
	}{
		{"no token", open["ROOKERY_ADMIN"], "", "requires the node's admin token"},
		{"wrong token", open["ROOKERY_ADMIN"], "x", "refused the token"},
		{"none configured", closed["ROOKERY_ADMIN"], token, "set admin.token"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			for _, command := range []string{
				"status", "ring public:a", "purge --all", "drain", "forget a", "council new", "council new --yes",
			} {
				r := rookery(t, map[string]string{"ROOKERY_ADMIN": c.admin, "ROOKERY_TOKEN": c.token}, strings.Fields(command)...)
				if r.code != exitFailed || r.stdout != "" || !strings.Contains(r.stderr, c.stderr) || strings.Count(r.stderr, "\n") != 1 {
					t.Errorf("%s: %+v", command, r)
				}
			}
		})
	}
}

func TestFlagsOverrideTheEnvironment(t *testing.T) {
	env := node(t, nil)
	flags := []string{"ring", "public:a", "--admin", env["ROOKERY_ADMIN"] + "/", "--token", token}
	r := rookery(t, map[string]string{"ROOKERY_ADMIN": "http://127.0.0.1:1", "ROOKERY_TOKEN": "x"}, flags...)
	if r.code != exitDone {
		t.Errorf("%+v", r)
	}
}

func TestTokenFile(t *testing.T) {
	admin := node(t, nil)["ROOKERY_ADMIN"]
	file := writeConfig(t, "\ufeff"+token+" \r\n")
	for name, c := range map[string]struct {
		env    map[string]string
		flags  string
		code   int
		stderr string
	}{
		"a flag":                    {nil, "--token-file " + file, exitDone, ""},
		"a variable":                {map[string]string{"ROOKERY_TOKEN_FILE": file}, "", exitDone, ""},
		"a flag, and a wrong token": {map[string]string{"ROOKERY_TOKEN": "x"}, "--token-file " + file, exitDone, ""},
		"a token, and a wrong file": {map[string]string{"ROOKERY_TOKEN_FILE": "/no/such/file"}, "--token " + token, exitDone, ""},
		"both flags":                {nil, "--token x --token-file " + file, exitUsage, "can't be used together"},
		"both variables": {
			map[string]string{"ROOKERY_TOKEN": "x", "ROOKERY_TOKEN_FILE": file}, "", exitUsage, "set one of them",
		},
		"a missing file": {
			nil, "--token-file /no/such/file", exitFailed, "--token-file or ROOKERY_TOKEN_FILE: open /no/such/file",
		},
		"an empty file":              {nil, "--token-file " + writeConfig(t, "\n"), exitFailed, "is empty"},
		"the file of a wrong secret": {nil, "--token-file " + writeConfig(t, "x"), exitFailed, "refused the token"},
	} {
		r := rookery(t, c.env, append([]string{"ring", "public:a", "--admin", admin}, strings.Fields(c.flags)...)...)
		if r.code != c.code || !strings.Contains(r.stderr, c.stderr) {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

// If another server answers, the command says so and does not follow redirects, which would send the
// token elsewhere.
func TestAnswersOfOtherServers(t *testing.T) {
	target := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("a redirect was followed")
	}))
	t.Cleanup(target.Close)
	cases := []struct {
		name   string
		answer http.HandlerFunc
	}{
		{"clients' port", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/xml")
			w.WriteHeader(404)
			fmt.Fprint(w, "<Error><Code>NoSuchBucket</Code></Error>")
		}},
		{"web page", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>hello</html>") }},
		{"redirect", func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, target.URL, http.StatusTemporaryRedirect)
		}},
		{"cut short", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"key":`) }},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			srv := httptest.NewServer(c.answer)
			t.Cleanup(srv.Close)
			r := rookery(t, map[string]string{"ROOKERY_ADMIN": srv.URL, "ROOKERY_TOKEN": token}, "ring", "public:a")
			if r.code != exitFailed || !strings.Contains(r.stderr, "does not answer like a rookery admin API") {
				t.Errorf("%+v", r)
			}
		})
	}
}

func TestBlanksAroundTheTokenDoNotMatter(t *testing.T) {
	env := node(t, func(o *admin.Options) { o.Council = done() })
	token := env["ROOKERY_TOKEN"]
	for text, want := range map[string]string{token + "\n": "", " " + token + "\r\n": "", token + "\nmore": "several lines"} {
		env["ROOKERY_TOKEN"] = text
		r := rookery(t, env, "purge", "--all")
		if (r.code == exitDone) != (want == "") || !strings.Contains(r.stderr, want) || strings.Contains(r.stderr, token+"\n") {
			t.Errorf("%q: got %+v, want the error %q", text, r, want)
		}
	}
}
