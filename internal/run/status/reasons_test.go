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

// Each reason has a cure and a row in the manual, and the keys that it names exist.
func TestEveryReasonNamesItsCure(t *testing.T) {
	page := readDoc(t, "troubleshooting.md")
	rows := regexp.MustCompile("(?m)^\\| `([^`]{20,})` \\|.* [^|]{8,} \\|$").FindAllStringSubmatch(page, -1)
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
		for _, row := range rows {
			if strings.HasPrefix(text, row[1]) {
				found++
			}
		}
		if found != 1 {
			t.Errorf("docs/reference/troubleshooting.md has %d rows for %q", found, text)
		}
		for _, key := range regexp.MustCompile(`\b(node|cluster|cache|server)\.[a-z_]+`).FindAllString(text, -1) {
			if !strings.Contains(keys, "`"+key) {
				t.Errorf("%q names %s, which is no key", text, key)
			}
		}
	}
}
