package status

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func readDoc(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile("../../../docs/reference/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// entry matches the start of an entry of the page on troubleshooting: the alerts and messages of one fault, and then advice.
var entry = regexp.MustCompile("(?m)^(?:- )?((?:`[^`]+`(?:, | and )?)+):? .{20,}$")

// documentedMessages returns the beginnings of messages that have an entry.
func documentedMessages(page string) (messages []string) {
	for _, found := range entry.FindAllStringSubmatch(page, -1) {
		for _, span := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(found[1], -1) {
			if len(span[1]) >= 20 {
				messages = append(messages, span[1])
			}
		}
	}
	return messages
}

// Each reason has a cure and an entry in the manual, and the keys that it names exist.
func TestEveryReasonNamesItsCure(t *testing.T) {
	messages := documentedMessages(readDoc(t, "troubleshooting.md"))
	keys, verb := readDoc(t, "configuration.md"), regexp.MustCompile(`%[sd]`)
	for r := range reasonCount {
		var args []any
		for _, v := range verb.FindAllString(reasons[r].state+reasons[r].cure, -1) {
			args = append(args, map[string]any{"%s": "NAME", "%d": 3}[v])
		}
		text := r.text(args...)
		if state, cure, _ := strings.Cut(text, " To do: "); state == "" || cure == "" || strings.Contains(text, "%") {
			t.Errorf("reason %d has no cure: %q", r, text)
		}
		found := 0
		for _, message := range messages {
			if strings.HasPrefix(text, message) {
				found++
			}
		}
		if found != 1 {
			t.Errorf("docs/reference/troubleshooting.md has %d entries for %q", found, text)
		}
		for _, key := range regexp.MustCompile(`\b(node|cluster|cache|server)\.[a-z_]+`).FindAllString(text, -1) {
			if !strings.Contains(keys, "`"+key) {
				t.Errorf("%q names %s, which is no key", text, key)
			}
		}
	}
}
