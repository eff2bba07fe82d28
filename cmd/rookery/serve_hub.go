package main

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"strings"

	"rookery/internal/cli/terminal"
	"rookery/internal/config"
	"rookery/internal/object/hubname"
)

const (
	hubScheme = "hf://"
	// hubBucket is the name of the bucket of serve hf://.
	hubBucket = "hf"
	// mostHubDiskBytes replaces mostDiskBytes, which is less than many models.
	mostHubDiskBytes = 500 << 30
)

// parseHub parses what follows hf://: nothing for all repositories, or [KIND/]OWNER/NAME, or [KIND/]OWNER for all of
// an owner.
func (u *bucketURL) parseHub(text string) error {
	u.name, u.isHub = hubBucket, true
	if text == "" {
		return nil
	}
	repo, ok := hubname.ParseRepo(strings.TrimSuffix(text, "/"))
	if !ok {
		return fmt.Errorf("want hf://, hf://OWNER, hf://OWNER/NAME or hf://datasets/OWNER/NAME, not %q", hubScheme+text)
	}
	if u.repos = repo.String(); !strings.Contains(repo.ID, "/") {
		u.repos += "/*"
	}
	return nil
}

// useHubVariables applies the variables of Hugging Face's tools. The token is only for named repositories, because
// every client of the node can read what it can.
func (l *localNode) useHubVariables(getenv config.Getenv) {
	if endpoint, _ := getenv("HF_ENDPOINT"); l.endpoint == "" && !isLocalMirror(endpoint) {
		l.endpoint = endpoint
	}
	l.endpoint = cmp.Or(l.endpoint, config.DefaultHub)
	if token, _ := getenv("HF_TOKEN"); l.bucket.repos != "" && !l.anonymous {
		l.hubToken = strings.TrimSpace(token)
	}
}

// isLocalMirror reports whether an endpoint is one that serve hf:// prints. The node would ask itself.
func isLocalMirror(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && (u.Hostname() == "127.0.0.1" || u.Hostname() == "localhost") &&
		strings.Trim(u.Path, "/") == hubBucket
}

// hubKeys returns the keys of the bucket in localConfig.
func (l *localNode) hubKeys() string {
	text := "    huggingface:\n      refresh: 1m\n"
	for key, isSet := range map[string]bool{
		`endpoint: "${ENDPOINT}"`: l.endpoint != "", `repos: "${REPOS}"`: l.bucket.repos != "",
		`token: "${HF_TOKEN}"`: l.hubToken != "",
	} {
		if isSet {
			text += "      " + key + "\n"
		}
	}
	return text
}

// printHubHints prints where the mirror serves, and how to use it.
func (l *localNode) printHubHints(w io.Writer) {
	mirror := fmt.Sprintf("http://127.0.0.1:%d/%s", l.port, hubBucket)
	access := "without a token, so only what is public"
	if l.hubToken != "" {
		access = "with your HF_TOKEN"
	}
	var out strings.Builder
	terminal.Fprintf(&out, "Serving %s at %s\n", cmp.Or(l.bucket.repos, "all repositories"), mirror)
	terminal.Fprintf(&out, "  from   %s, %s\n", l.endpoint, access)
	l.printAudience(&out)
	terminal.Fprintf(&out, "Use it with huggingface_hub, transformers and datasets:\n  export HF_ENDPOINT=%s\n", mirror)
	program, flags := shellWord(programName()), l.adminFlags()
	terminal.Fprintf(&out, "Load a repository ahead of its clients:\n  %s warm --bucket %s --repo OWNER/NAME %s\n",
		program, hubBucket, flags)
	terminal.Fprintf(&out, "See what the cache holds:\n  %s status %s\n", program, flags)
	l.printEnd(w, &out)
}
