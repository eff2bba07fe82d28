package clients

import (
	"strings"
	"testing"

	"rookery/internal/testkit"
)

// The script for boto3 reads the names from a file, which must list all of them.
func TestTheScriptHasAllNames(t *testing.T) {
	text := testkit.ReadFile(t, "testdata/names.txt")
	if want := strings.Join(names, "\n") + "\n"; string(text) != want {
		t.Errorf("testdata/names.txt has\n%s\nwant\n%s", text, want)
	}
}
