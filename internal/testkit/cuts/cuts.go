// Package cuts checks that a half-written configuration gives a stranger no more than the whole file does.
package cuts

import (
	"reflect"
	"strings"
	"testing"

	"rookery/internal/config"
)

// Check cuts a configuration after every line. Each cut must be refused, or have the listeners of the whole file, and
// no public bucket that the whole file does not have with the same settings. It returns the whole configuration.
func Check(t testing.TB, name, text string) *config.Config {
	t.Helper()
	whole, _, err := config.Parse(name, []byte(text), anyVariable)
	if err != nil {
		t.Fatalf("the whole file is refused: %v", err)
	}
	head, lines := "", 0
	for line := range strings.Lines(text) {
		head, lines = head+line, lines+1
		cut, _, err := config.Parse(name, []byte(head), anyVariable)
		if err != nil {
			continue
		}
		if !reflect.DeepEqual(cut.Server, whole.Server) || !reflect.DeepEqual(cut.Admin, whole.Admin) {
			t.Errorf("%s, cut after line %d: got other listeners, want those of the whole file", name, lines)
		}
		for _, b := range cut.Buckets {
			if IsPublic(&b) && !reflect.DeepEqual(&b, whole.Bucket(b.Name)) {
				t.Errorf("%s, cut after line %d: got a public %s, want it as in the whole file", name, lines, b.Name)
			}
		}
	}
	return whole
}

// IsPublic reports whether a bucket admits clients without credentials.
func IsPublic(b *config.Bucket) bool { return !b.Auth.Enabled || b.Auth.Public }

// anyVariable gives each variable a value that suits it.
func anyVariable(name string) (string, bool) {
	switch name {
	case "BUCKET", "AWS_REGION":
		return "name-1", true
	case "REDIS_URL":
		return "", false
	case "GOSSIP_KEY":
		return "MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=", true
	case "POD_NAME", "ZONE":
		return "rookery-0", true
	}
	return "a-value-of-32-characters-or-more-for-" + name, true
}
