package compat

import (
	"encoding/json"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// statement is a line of the changelog's upgrade steps, and the refusal that asks for it.
type statement struct {
	// refusal matches a message of `rookery check`, including the line that the message proposes.
	refusal *regexp.Regexp
	// key may use the groups of refusal.
	key   string
	value any
}

// statements has a row for each new refusal of files that the previous release accepts. Some file of the part
// "configuration" must cause it, so add one to testdata/more.yaml if the release's manual gives none.
var statements = []statement{
	{
		regexp.MustCompile(`(buckets\[\d+\]): state the bucket's freshness: add .*profile: strict.*ttl: 1h`),
		"$1.cache.freshness.default", "1h",
	},
	{
		regexp.MustCompile(`(buckets\[\d+\]): a replica may lag.* add .*stale_if_error: 1h`),
		"$1.cache.freshness.stale_if_error", "1h",
	},
	{
		regexp.MustCompile(`(buckets\[\d+\]\.auth): say who may read the bucket: add "auth: \{enabled: false\}"`),
		"$1.enabled", false,
	},
}

// addStatements follows the upgrade steps: it adds the lines to a file that one run of `rookery check` has asked for
// in output. It returns their rows, and leaves the file alone if there are none. Any goroutine may call it.
func addStatements(t *testing.T, file, output string) (added []statement) {
	var content map[string]any
	if err := yaml.Unmarshal([]byte(read(t, file)), &content); err != nil {
		t.Errorf("%s: %v", file, err)
		return nil
	}
	for _, s := range statements {
		for _, refusal := range s.refusal.FindAllString(output, -1) {
			setKey(content, s.refusal.ReplaceAllString(refusal, s.key), s.value)
			added = append(added, s)
		}
	}
	if len(added) == 0 {
		return nil
	}
	text, err := json.Marshal(content)
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err != nil {
		t.Errorf("%s: %v", file, err)
	}
	return added
}

// setKey sets a key such as buckets[0].auth.enabled, and creates the sections that are missing.
func setKey(section map[string]any, key string, value any) {
	name, rest, isNested := strings.Cut(key, ".")
	if !isNested {
		section[name] = value
		return
	}
	if list, index, isItem := strings.Cut(strings.TrimSuffix(name, "]"), "["); isItem {
		i, _ := strconv.Atoi(index)
		setKey(section[list].([]any)[i].(map[string]any), rest, value)
		return
	}
	if section[name] == nil {
		section[name] = map[string]any{}
	}
	setKey(section[name].(map[string]any), rest, value)
}

// followUpgradeSteps changes the file of a node, which today's build must refuse, into one that both builds accept.
func (l *lab) followUpgradeSteps(n *node) {
	n.t.Helper()
	code, _, output := l.today.check(n.t, n.file)
	if code == 0 || len(addStatements(n.t, n.file, output)) == 0 {
		n.t.Fatalf("%s: exit code %d, want a refusal that names a line: %s", n.name, code, output)
	}
	for _, b := range l.both() {
		if code, _, output := b.check(n.t, n.file); code != 0 {
			n.t.Fatalf("%s, %s, refuses the file after the upgrade steps: %s", n.name, b.name, output)
		}
	}
}
