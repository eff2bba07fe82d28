package manual

import (
	"slices"
	"testing"

	"rookery/internal/testkit"
)

const page = Text("# Page\n\n## One\n\nRun `rookery status` or `make`.\n\n" +
	"```sh\nrookery   purge --all \\\n  --soft   # a comment\n\nls\n```\n\n```yaml\na: b\n```\n\n### Part\n\n```sh\npwd\n```\n")

func TestCommands(t *testing.T) {
	one, err := page.Section("One")
	testkit.Must(t, err)
	if got := one.Commands(); !slices.Equal(got, []string{"rookery purge --all --soft", "ls"}) {
		t.Errorf("%q", got)
	}
	if got := one.Mentioned(); !slices.Equal(got, []string{"rookery status"}) {
		t.Errorf("%q", got)
	}
	if got := page.Commands(); len(got) != 3 {
		t.Errorf("%q", got)
	}
	if _, err := page.Section("Two"); err == nil {
		t.Error("there is a section Two")
	}
}
